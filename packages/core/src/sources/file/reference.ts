/** Renders the tables of docs/reference/fleet-toml-services.md, which follow its written introduction. */
import { renderKeyTable } from "../../config/toml/reference.ts";
import { flattenKeys } from "../../metal/fleet-file/reference.ts";
import { fileKeyOf, type Key, type Value } from "../../metal/objects/keys.ts";
import { objectTables } from "./tables.ts";

export const renderReference = (): string =>
  Object.entries(objectTables)
    .map(([key, { doc, max, value }]) =>
      renderKeyTable(
        `[${fileKeyOf(key)}.NAME]`,
        `${doc} At most ${max}.`,
        flattenKeys(withFormsMerged(value).keys ?? {}, "", () => true),
      ),
    )
    .join("\n");

/** The keys of all forms in one table. Only those that every form needs are shown as required; the others' meanings name their forms. */
function withFormsMerged<V extends Value>(value: V): V {
  const { forms, item, keys, ...rest } = value;
  if (item !== undefined) return { ...value, item: withFormsMerged(item) };
  if (forms === undefined && keys === undefined) return value;
  const all = forms === undefined ? [keys ?? {}] : Object.values(forms.tables).map((form) => form.keys ?? {});
  const merged = all.flatMap(Object.entries<Key>).map(([name, key]) => {
    const isOptional = all.some((each) => each[name]?.isOptional !== false);
    return [name, { ...withFormsMerged(key), isOptional }] as const;
  });
  return { ...rest, keys: Object.fromEntries(merged) } as unknown as V;
}
