/** Reads and changes a parsed TOML file by the paths of its keys. The file may be faulty, so any value may be missing or of a wrong type. */
import type { Path } from "./toml-place.ts";

export type Table = Record<string, unknown>;

/** A list counts as a table whose keys are numbers. */
export const isTable = (value: unknown): value is Table => typeof value === "object" && value !== null;

/** Undefined if the path leads nowhere. */
export const valueAt = (tree: unknown, path: Path): unknown =>
  path.reduce((parent, key) => (isTable(parent) ? parent[key] : undefined), tree);

/** The tables of the list at `path`. A single table counts as a list of one. */
export const tablesAt = (tree: Table, path: Path): Table[] => [valueAt(tree, path)].flat().filter(isTable);

/**
 * Sets the key at `path`, and makes the tables and lists above it that are missing.
 *
 * An empty text or undefined removes the key instead, and with it each table or list above that becomes empty. When an entry of a list
 * is removed, the later entries move up. So a service or a job stays when it is empty: the paths of the later fields have its place.
 */
export function setAt(tree: Table, path: Path, value: unknown): void {
  const isInEntry = path[0] === "services" || path[0] === "jobs";
  setBelow(tree, path, value, isInEntry ? 2 : 0);
}

/** The tables at the first `keptLevels` parts of the path stay when they are empty. */
function setBelow(tree: Table, path: Path, value: unknown, keptLevels: number): void {
  const key = path[0]!;
  const pathBelow = path.slice(1);
  if (pathBelow.length === 0) {
    if (value === undefined || value === "") removeKey(tree, key);
    else tree[key] = value;
    return;
  }
  if (!isTable(tree[key])) tree[key] = typeof pathBelow[0] === "number" ? [] : {};
  const child = tree[key] as Table;
  setBelow(child, pathBelow, value, keptLevels - 1);
  if (Object.keys(child).length === 0 && keptLevels <= 0) removeKey(tree, key);
}

function removeKey(parent: Table, key: string | number): void {
  if (Array.isArray(parent)) parent.splice(key as number, 1);
  else delete parent[key];
}
