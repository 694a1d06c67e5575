/** For writers of files: leaves out the keys that say nothing. It asks the reader's own code, so no default is stated twice. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { isTable, type Table } from "./file.ts";

/**
 * Removes from `table`, at any depth, each key without which `build` gives the same. `isKept` names keys that stay in any case, and whose
 * inner keys do; `parent` is the key of the table that it is in. Keys that are as in `usual` are first tried all at once, to save time.
 */
export function withoutDefaults<T extends object>(
  table: T,
  build: (table: T) => unknown,
  isKept: (key: string, parent: string) => boolean,
  usual: Table = {},
): T {
  const wanted = build(table);
  const whole = withoutUndefined(table) as T & Table;
  const unusual = Object.entries(whole).filter(([key, value]) => isKept(key, "") || !isSameJson(value, usual[key]));
  const copy = [Object.fromEntries(unusual) as T & Table].find((fewer) => isSameJson(build(fewer), wanted)) ?? whole;
  const thin = (inner: Table, parent: string): void => {
    for (const [key, value] of Object.entries(inner)) {
      if (isKept(key, parent)) continue;
      delete inner[key];
      if (isSameJson(build(copy), wanted)) continue;
      inner[key] = value;
      for (const each of [value].flat()) if (isTable(each)) thin(each, key);
    }
  };
  thin(copy, "");
  return inOrderOf(table, copy) as T;
}

/** A deep copy. */
export const withoutUndefined = (table: object): Table => JSON.parse(JSON.stringify(table)) as Table;

function inOrderOf(model: unknown, value: unknown): unknown {
  if (Array.isArray(value)) return value.map((item, at) => inOrderOf((model as unknown[])[at], item));
  if (!isTable(value) || !isTable(model)) return value;
  const keys = Object.keys(model).filter((key) => Object.hasOwn(value, key));
  return Object.fromEntries(keys.map((key) => [key, inOrderOf(model[key], value[key])]));
}
