/** The last changes to what esbuild has written. */

/** esbuild escapes all but comments and regular expressions. One wide character there makes V8 keep the whole source at two bytes each. */
export const ascii = (source: string): string =>
  source.replaceAll(/[\u0080-\uFFFF]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * A daemon has no whitespace, and would be one line, which Node prints whole with an uncaught error. This breaks the line before the path of
 * each module, so the line of a stack frame leads to its source: a module's functions stand at the end of the line before its path.
 */
export const daemonText = (source: string): string => ascii(source).replaceAll(/(=__(?:esm|commonJS)\(\{)"/g, '$1\n"');
