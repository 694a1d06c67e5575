/** Converts between the values in a file and the texts in the fields of its form: numbers, commands and environment variables. */
import { isTable } from "./toml-tree.ts";
import { shellWord } from "./words.ts";

/** A value that is neither a text nor a number shows as an empty field. */
export const formatValue = (value: unknown): string => (["string", "number"].includes(typeof value) ? String(value) : "");

/** An answer that is no plain number, such as "-1" or "two", stays a text. The member that checks the file decides whether that is a fault. */
export const parseNumber = (answer: string): number | string => (/^\d+(?:\.\d+)?$/.test(answer) ? Number(answer) : answer);

/**
 * Plain words become a list, which needs no shell in the image. Any other command stays one text, for `sh -c`:
 * - a command with shell syntax, such as `$PORT`, `&&`, `*`, an unclosed quote, or a line break between two commands;
 * - a command that begins with an assignment (`A=1 serve`), or with `exec`, `cd` or `.`, which only a shell knows.
 */
export function parseCommand(text: string): string | readonly string[] {
  // A piece of a word is a quoted text in which a shell expands nothing, a reference such as ${ports:http}, or one ordinary character.
  const piece = /'[^']*'|"[^"$`\\]*"|\$\{\w+:[\w./-]+\}|[\w./:=@%+,-]/g;
  const words: readonly string[] = text.match(new RegExp(`(?:${piece.source})+`, "g")) ?? [];
  const [firstWord] = words;
  if (firstWord === undefined) return text;
  const hasShellSyntax = /[^ \t]/.test(text.trim().replaceAll(piece, ""));
  const beginsAsScript = /^(?:\w+=|(?:exec|cd|\.)$)/.test(firstWord);
  if (hasShellSyntax || beginsAsScript) return text;
  return words.map((word) => word.replaceAll(piece, withoutQuotes));
}

const withoutQuotes = (piece: string): string => (/^['"]/.test(piece) ? piece.slice(1, -1) : piece);

/**
 * A list shows as its words, quoted as for a shell. An export writes a text for the shell as `["/bin/sh", "-c", SCRIPT]`. Such a list shows
 * as the script alone, if the script has one line and {@link parseCommand} would leave it to a shell again.
 */
export function formatCommand(command: unknown): string {
  if (!Array.isArray(command)) return formatValue(command);
  const words = command.map(String);
  const [program, option, script = ""] = words;
  const isOneLineScript = words.length === 3 && program === "/bin/sh" && option === "-c" && !script.includes("\n");
  if (isOneLineScript && typeof parseCommand(script) === "string") return script;
  return words.map(shellWord).join(" ");
}

/** One `NAME=value` on each line. */
export const formatVariables = (variables: unknown): string =>
  isTable(variables) ? Object.entries(variables).map(formatVariable).join("\n") : "";

/** A value that a line cannot hold as it is gets JSON's quotes: one with a line break, with white space at an end, or with a leading quote. */
function formatVariable([name, value]: [string, unknown]): string {
  const needsQuotes = /^["\s]|[\n\r]|\s$/.test(String(value));
  return `${name}=${needsQuotes ? JSON.stringify(value) : String(value)}`;
}

/** Blank lines and lines that begin with `#` are skipped. Of two lines with the same name the later counts. */
export function parseVariables(answer: string): Record<string, string> {
  const assignments = answer.split("\n").filter((line) => /^\s*[^#\s]/.test(line));
  return Object.fromEntries(assignments.map(parseVariable));
}

/** A leading `export` and the white space around name and value are dropped. A line without `=` is a variable with an empty value. */
function parseVariable(line: string): [string, string] {
  const [, name = "", value = ""] = /^\s*(?:export\s+)?([^=]*?)\s*(?:=\s*(.*?)\s*)?$/s.exec(line) ?? [];
  if (!value.startsWith('"')) return [name, value];
  try {
    return [name, String(JSON.parse(value))];
  } catch {
    // A value that is no valid JSON string is taken as it was typed, with its quotes.
    return [name, value];
  }
}
