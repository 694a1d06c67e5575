/**
 * The text of a program that lies in a file beside its module: docs/internals/programs.md.
 * This code runs only from source and in the build. In a bundle the texts stand in its place (node/src/base/build/embed-programs.ts).
 */
// oxlint-disable aether/purity -- To read a program is part of loading its module. No bundle does it.
import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";

/** Call it with `import.meta.url` and a literal path, so that the build finds the file. The text has no comments, and ends with a line break. */
export function embed(moduleUrl: string, path: string): string {
  const file = new URL(path, moduleUrl);
  return `${prepare(file, readFileSync(file, "utf8")).trim()}\n`;
}

function prepare(file: URL, source: string): string {
  if (file.pathname.endsWith(".ts")) return prepareTypeScript(file, source);
  if (file.pathname.endsWith(".lua")) return source.replaceAll(/^ *--(?: .*)?\n/gm, "");
  return source
    .replaceAll(/^ *#(?: .*)?\n/gm, "")
    .replaceAll(/^## /gm, "# ")
    .replaceAll(/^ *\. (\.\.?\/\S+\.sh)\n/gm, (_, included: string) => embed(file.href, included));
}

function prepareTypeScript(file: URL, source: string): string {
  const code = stripTypes(source).replaceAll(/^ *(?:\/\*\*(?:(?!\*\/)[^])*\*\/|\/\/.*)? *\n/gm, "");
  if (/^(?:import|export)\b|\bimport\(/m.test(code))
    throw new Error(`${file.pathname} runs alone, so it can import and export only types; use process.getBuiltinModule`);
  return code;
}

/** Node warns that the function is experimental. That line would begin the error output of every command that runs from source. */
function stripTypes(source: string): string {
  // oxlint-disable-next-line typescript/unbound-method -- It is only put back.
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
