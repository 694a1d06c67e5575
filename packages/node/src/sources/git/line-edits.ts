/**
 * Changes the keys of a TOML text line by line, so that its comments and layout stay. An edit changes the line that has the key or its inline
 * table. If there is no such line, the edit adds one below the header of the key's table.
 *
 * The edits know only simple lines. A value over several lines, a dotted key or a JSON file may come out wrong, so the caller must read the
 * result back.
 */
import { valueAt } from "@aether/core/internal/config/cluster-reader";
import { isTable } from "@aether/core/internal/config/toml/file";
import type { Path } from "@aether/core/internal/config/toml/positions";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { inlineToml, tomlKey } from "@aether/core/internal/metal/fleet-file/write";
import type { TextDocument } from "@aether/core/internal/sources/file/read";
import { readDocument } from "./commit-files.ts";

export interface Edit {
  readonly path: Path;
  /** Undefined removes the key. */
  readonly value: unknown;
}

/** A line `KEY = VALUE # COMMENT`. The first group is all before the value. The second is the comment, if it has no quotation mark. */
const assignmentLine = /^([^=[#]+=\s*).*?(\s+#[^"']*?)?\r?\n?$/;

/**
 * The edits that turn the value `before`, which stands at `path`, into `after`. Tables are compared key by key, and lists of tables entry by
 * entry if their length stays. Any other value that differs is replaced as a whole.
 */
export function listEdits(before: unknown, after: unknown, path: Path): readonly Edit[] {
  if (isSameJson(before ?? null, after ?? null)) return [];
  if (isTable(before) && isTable(after))
    return Object.keys({ ...before, ...after }).flatMap((key) => listEdits(before[key], after[key], [...path, key]));
  if (Array.isArray(before) && Array.isArray(after) && before.length === after.length && before.every(isTable))
    return before.flatMap((entry, index) => listEdits(entry, after[index], [...path, index]));
  return [{ path, value: after }];
}

/** The text after the edits, or undefined if one of them is impossible. The edits end early when one leaves the text empty. */
export function applyEdits(file: string, text: string, edits: readonly Edit[]): string | undefined {
  let edited: string | undefined = text;
  for (const edit of edits) {
    if (edited === undefined || edited === "") break;
    edited = applyEdit(file, edited, edit);
  }
  return edited;
}

function applyEdit(file: string, text: string, edit: Edit): string | undefined {
  // The text is parsed again for each edit, because the last one may have moved lines.
  const document = parseText(file, text);
  if (document === undefined) return undefined;
  const { positions, tree } = document;
  const { path, value } = edit;
  const lines = text.split(/(?<=\n)/);
  const lineEnd = text.includes("\r\n") ? "\r\n" : "\n";

  // These are the tables above the key, and the key itself, as far as the text has them. The outermost is first.
  const writtenPaths = path.map((_, depth) => path.slice(0, depth + 1)).filter((prefix) => positions.has(prefix));
  const innermost = writtenPaths.at(-1);
  if (innermost === undefined) return addKey(lines, findLastTopLevelLine(lines), edit, lineEnd);

  const lineIndex = positions.of(innermost).line - 1;
  const [, keyAndEquals, comment = ""] = assignmentLine.exec(lines[lineIndex] ?? "") ?? [];
  // A line that is no assignment is taken for the header of the innermost table.
  if (keyAndEquals === undefined) return addKey(lines, lineIndex, { path: path.slice(innermost.length), value }, lineEnd);

  // The line's own key is the outermost on that line. The edited key may lie inside that key's inline table, which is then written again.
  const lineKey = writtenPaths.find((prefix) => positions.of(prefix).line - 1 === lineIndex) ?? path;
  const lineValue = withValue(valueAt(tree, lineKey), path.slice(lineKey.length), value);
  if (lineValue === undefined) return lines.toSpliced(lineIndex, 1).join("");
  return lines.toSpliced(lineIndex, 1, `${keyAndEquals}${inlineToml(lineValue)}${comment}${lineEnd}`).join("");
}

/** Adds a line behind the line `previousIndex`. `path` leads from that line's table to the key, and is written as a dotted key. */
function addKey(lines: readonly string[], previousIndex: number, { path, value }: Edit, lineEnd: string): string | undefined {
  // A new line can neither remove a key nor replace the table itself.
  if (value === undefined || path.length === 0) return undefined;
  const lacksLineEnd = lines[previousIndex]?.endsWith("\n") === false;
  const dottedKey = path.map(String).map(tomlKey).join(".");
  const line = `${lacksLineEnd ? lineEnd : ""}${dottedKey} = ${inlineToml(value)}${lineEnd}`;
  return lines.toSpliced(previousIndex + 1, 0, line).join("");
}

/** The index of the last line before the first table that is neither blank nor a comment. Without one it is -1, so a new key comes first. */
function findLastTopLevelLine(lines: readonly string[]): number {
  const firstHeader = lines.findIndex((line) => line.trimStart().startsWith("["));
  const topLevel = firstHeader < 0 ? lines : lines.slice(0, firstHeader);
  return topLevel.findLastIndex((line) => /^\s*[^#\s]/.test(line));
}

/** A copy of `tree` with `value` at the path. Missing tables are made on the way, and an undefined value removes its key. */
export function withValue(tree: unknown, [key, ...rest]: Path, value: unknown): unknown {
  if (key === undefined) return value;
  if (Array.isArray(tree)) return tree.map((item: unknown, index) => (index === key ? withValue(item, rest, value) : item));
  const table = isTable(tree) ? tree : {};
  const changed = { ...table, [key]: withValue(table[key], rest, value) };
  return Object.fromEntries(Object.entries(changed).filter(([, inner]) => inner !== undefined));
}

/** Undefined if the text does not parse. */
export function parseText(file: string, text: string): TextDocument | undefined {
  const document = readDocument(file, Buffer.from(text));
  return "message" in document ? undefined : document;
}
