/**
 * TOML as people save it. Any line ends and no-break spaces between words are read, because only one thing can be meant; where the text is
 * not TOML, the fault is named by its cause and not by what the parser expected. No message repeats a value: it may be a secret.
 */
import { parse, TomlError } from "smol-toml";
import { plainLines } from "../../kernel/text/decode-text.ts";
import type { Position } from "./positions.ts";

/** `text` is what was parsed: the places in it are those in the file. */
export type TomlParsed =
  | { readonly tree: Record<string, unknown>; readonly text: string }
  | { readonly fault: Position & { readonly message: string; readonly expected: string } };

/** Strings and comments, whole, or one character outside of them. An escaped quote opens no string: each would be searched to the end. */
const pieces = /(?<!\\)"""(?:\\[^]|[^\\])*?"""|'''[^]*?'''|(?<!\\)"(?:\\.|[^"\\\n])*"|'[^'\n]*'|#[^\n]*|[^]/g;
const otherSpaces = /[\u00A0\u1680\u2000-\u200B\u202F\u205F\u2060\u3000\uFEFF]/;

export function parseTomlText(given: string): TomlParsed {
  const text = plainSpaces(plainLines(given.replace(/^\uFEFF/, "")));
  try {
    return { tree: parse(text, { unsafeKeyBehaviour: "throw", maxDepth: 32 }), text };
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const { line, column } = error;
    const cause = guessCause(text, text.split("\n")[line - 1] ?? "");
    if (cause !== undefined) return { fault: { line, column, ...cause } };
    // The parser's own message shows the lines around the fault: only its first line is used.
    const message = (error.message.split("\n")[0] ?? "").replace(/^Invalid TOML document: /, "not TOML: ");
    return { fault: { line, column, message, expected: "TOML 1.0, for example: size = 3" } };
  }
}

const plainSpaces = (text: string): string =>
  otherSpaces.test(text) ? text.replace(pieces, (piece) => (otherSpaces.test(piece) && piece.length === 1 ? " " : piece)) : text;

interface Cause {
  readonly message: string;
  readonly expected: string;
}

const wrongEscape = /^"(?:[^"\\]|\\.)*?\\(?![btnfre"\\\n]|u[0-9A-Fa-f]{4}|U[0-9A-Fa-f]{8}|x[0-9A-Fa-f]{2})/;

/**
 * Common mistakes, tried in this order on the line where the parser gave up. That line has its comment removed, and valid strings replaced
 * by "".
 */
const causes: readonly (readonly [sign: RegExp, message: string, expected: string])[] = [
  [/^\s*(?:```|~~~)/, "a Markdown fence", "only the lines between the fences"],
  [/^(?:<{7}|={7}|>{7}|\|{7})/, "a merge conflict of git", "one of the two versions, without the marks"],
  [/[“”„‟«»‘’‚‛″′]/, "curly quotes, as word processors write them", 'straight ones: "text"'],
  [
    /"[^"]*\\/,
    "a backslash in double quotes begins an escape",
    String.raw`single quotes, 'C:\Users', or two backslashes, "C:\\Users"`,
  ],
  [/^[^"']*(?:"[^"]*|'[^']*)$/, "a text that does not end on its line", 'a quote at its end: "text"'],
  [/^\s*(?:""|[\w.-]+)\s*:(?:\s|"|$)/, "a colon after the key, as in YAML", "key = value, below its [section]"],
  [/=\s*(?:true|false|yes|no|on|off)\s*$/i, "a truth in other words", "true or false"],
  [/=\s*[A-Za-z$/~.][^"'[{]*$/, "a text without quotes", 'quotes around it: "text"'],
];

/** The patterns of `causes` take quadratic time, so longer lines get the parser's own message. */
const explainedCharsMax = 2_000;

function guessCause(text: string, line: string): Cause | undefined {
  if (text.startsWith("{\\rtf")) return { message: "this is an RTF document", expected: "plain text, in UTF-8" };
  if (/^\s*\{/.test(text)) return { message: "this is JSON", expected: 'TOML: name = "production" below [cluster]' };
  if (line.length > explainedCharsMax) return undefined;
  const bare = line.replace(pieces, (piece) => {
    if (piece.length === 1 || wrongEscape.test(piece)) return piece;
    return piece.startsWith("#") ? "" : '""';
  });
  const found = causes.find(([sign]) => sign.test(bare));
  return found === undefined ? undefined : { message: found[1], expected: found[2] };
}
