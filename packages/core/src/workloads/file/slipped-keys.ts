/** In TOML a key belongs to the table above it. A table of free names takes a key that was appended to the file without complaint. */
import * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import { unquoted } from "../../kernel/text/parse-amount.ts";
import { topKeys, type Keys, type WorkloadFile } from "./schema.ts";

export const moveUp = "move it to the top of the file, above the first [section]";

/** Usual names of labels. */
const labelNames = new Set(["name", "version", "tenant", "user", "pool", "image", "type", "kind", "engine", "machine"]);

/** A warning for each entry that would be valid as one of `keys`. */
export function slippedKeyWarnings(file: WorkloadFile, keys: Keys = topKeys): readonly string[] {
  const tables = [
    ["a variable", "environment", file.environment],
    ["a label", "labels", file.labels],
    ["a label", "constraints.labels", file.constraints?.labels],
    ["a label", "constraints.not_labels", file.constraints?.not_labels],
    ["a header", "health.headers", file.health?.headers],
    ["a header", "readiness.headers", file.readiness?.headers],
  ] as const;
  return tables.flatMap(([what, table, entries = {}]) =>
    Object.entries(entries).flatMap(([name, text]) => {
      const key = Object.hasOwn(keys, name) && !(what === "a label" && labelNames.has(name)) ? keys[name] : undefined;
      const fits = key && [text, unquoted(text)].some((each) => Option.isSome(Schema.decodeUnknownOption(key.schema)(each)));
      return fits ? `${name} stands in ${table}, so it is ${what}; if you mean the key ${name}, ${moveUp}` : [];
    }),
  );
}
