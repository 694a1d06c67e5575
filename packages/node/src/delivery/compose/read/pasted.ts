/** Names what a web page or a word processor has done to a file. The characters look like the right ones, so a parser's error is no help. */

export interface Cause {
  readonly message: string;
  readonly remedy: string;
}

const oddSpace = String.raw`[\u00A0\u2000-\u200B\u202F\u2060\u3000\uFEFF]`;

const spaces: Cause = {
  message: "this line has a no-break or invisible space",
  remedy: "replace its no-break spaces with plain ones",
};
const quotes: Cause = { message: "this line has typographic quotes", remedy: `replace them with " or '` };
const dash: Cause = { message: "this line has a dash or bullet in place of a hyphen", remedy: "replace it with -" };

/** No Compose file has such a line. */
const certainCauses: readonly (readonly [RegExp, Cause])[] = [
  [/^\s*<(?:!doctype html|html)\b/i, { message: "this is a web page", remedy: "download the file itself: on GitHub, with Raw" }],
  [/^```/, { message: "this is Markdown", remedy: "remove the lines with ```" }],
  [new RegExp(`^[ -]*(?:[\\w.-]+: *)?${oddSpace}`), spaces],
];

/** These may be part of a text, so they count only at the error. */
const likelyCauses: typeof certainCauses = [
  [/^ *\t\s*[^\s#]/, { message: "this line is indented with a tab", remedy: "YAML allows only spaces there" }],
  [/^ *[–—•] /, dash],
  [/^[^#]*[“”„‘]/, quotes],
];

/** For a text that is no YAML. A cause further down than the parser came is none. */
export function explainSyntaxError(text: string, errorLine: number): (Cause & { readonly line: number }) | undefined {
  // A parser may report the line where a value begins, and the cause is in the next.
  const lines = text.split("\n").slice(0, errorLine + 1);
  const findIn = (causes: typeof certainCauses, firstLine: number) =>
    causes.flatMap(([pattern, cause]) => {
      const line = 1 + lines.findIndex((each, at) => at + 1 >= firstLine && pattern.test(each));
      return line === 0 ? [] : [{ ...cause, line }];
    });
  return [...findIn(certainCauses, 1), ...findIn(likelyCauses, errorLine)][0];
}

const swallowedSyntax = new RegExp(`^(?:-|[\\w.-]+:)?${oddSpace}|${oddSpace}$`);
/** Texts that Compose hands on as they are, so that any character may be meant. */
const freeText = /^version$|(?:^|\.)x-|\.(?:environment|args)\.|\.labels\b|\.content$/;

/**
 * For a key, or a value without quotes, that is valid YAML only because the character counts as a letter. `isCertain`: nobody can have
 * meant it.
 */
export function explainScalar(text: string, key: string): (Cause & { readonly isCertain: boolean }) | undefined {
  const isCertain = !freeText.test(key);
  if (swallowedSyntax.test(text)) return { ...spaces, isCertain };
  if (/^[“”„‘’]/.test(text)) return { ...quotes, isCertain };
  if (/^[–—•] /.test(text) && isCertain) return { ...dash, isCertain };
  const isCommand = /\.(?:command|entrypoint|test)$/.test(key);
  if (isCommand && new RegExp(oddSpace).test(text)) return { ...spaces, isCertain: false };
  return (isCommand ? /[“„‘]/ : /^[\w.-]+=[“”„‘]/).test(text) ? { ...quotes, isCertain: false } : undefined;
}
