/** The keys in which two tables of a file differ. */
import { isTable } from "../../config/toml/file.ts";
import { flattenTable } from "./write.ts";

export interface ChangedKey {
  readonly key: string;
  /** As TOML. Null: the key is not there. */
  readonly before: string | null;
  readonly after: string | null;
}

export function changedTableKeys(earlier: unknown, later: unknown): readonly ChangedKey[] {
  const was = flattenTable(earlier);
  const will = flattenTable(later);
  const all = [...new Set([...will.keys(), ...was.keys()])];
  return all
    .map((key) => ({ key, before: was.get(key) ?? null, after: will.get(key) ?? null }))
    .filter(({ before, after }) => before !== after)
    // An empty table or list that gains an entry is told by that entry.
    .filter(
      ({ key, before, after }) =>
        !["{}", "[]"].includes(before ?? after ?? "") || !all.some((each) => each.startsWith(`${key}.`)),
    );
}

/** Turns each list of tables into a table by the entries' names or numbers, so that a change is told by its key, and not as a whole list. */
export function withNamedEntries(value: unknown): unknown {
  if (isTable(value)) return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, withNamedEntries(inner)]));
  if (!Array.isArray(value) || value.length === 0 || !value.every(isTable)) return value;
  return Object.fromEntries(
    value.map(({ name, ...entry }, at) => [typeof name === "string" ? name : at + 1, withNamedEntries(entry)]),
  );
}
