/** What all kinds of TOML file share: a text becomes a tree, and a fault at a path of the tree becomes an error at a line. */
import { findPositions, KeyTooLarge, type Path, type Position, type Positions } from "./positions.ts";
import { parseTomlText } from "./text.ts";

export type Table = Record<string, unknown>;

export const isTable = (value: unknown): value is Table =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Date);

/** `path` is of keys as they are written. */
export interface Fault {
  readonly path: Path;
  readonly message: string;
  readonly hint: string;
}

export interface ConfigError extends Position {
  /** "cloud.region"; "" when it is about the file as a whole. */
  readonly key: string;
  /** What is wrong. */
  readonly message: string;
  /** What would be right. */
  readonly expected: string;
}

/** How a kind of file words its hints for a text that cannot be parsed. */
export interface SyntaxHints {
  readonly notToml: (expected: string) => string;
  readonly keyTooLarge: string;
}

/** Hints in the form of a next step. `example` is a line of this kind of file. */
export const remedies = (example?: string): SyntaxHints => ({
  notToml: (expected) =>
    `expected: ${example !== undefined && expected.startsWith("TOML") ? `TOML, for example: ${example}` : expected}`,
  keyTooLarge: "shorten it",
});

export function parseTomlFile(
  text: string,
  hints: SyntaxHints = remedies(),
): { readonly tree: Table; readonly positions: Positions } | { readonly error: ConfigError } {
  const parsed = parseTomlText(text);
  if ("fault" in parsed) return { error: { ...parsed.fault, key: "", expected: hints.notToml(parsed.fault.expected) } };
  try {
    return { tree: parsed.tree, positions: findPositions(parsed.text, parsed.tree) };
  } catch (error) {
    if (!(error instanceof KeyTooLarge)) throw error;
    return { error: { ...error.position, key: "", message: error.message, expected: hints.keyTooLarge } };
  }
}

const errorsMax = 100;

/** In the order of the file. */
export const locateFaults = (faults: readonly Fault[], positions: Positions): readonly ConfigError[] =>
  faults
    .map(({ path, message, hint }) => ({ ...positions.of(path), key: path.join("."), message, expected: hint }))
    .toSorted((a, b) => a.line - b.line || a.column - b.column)
    .slice(0, errorsMax);
