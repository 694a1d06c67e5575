/** `data_name`: what `${env:app.name}` stands for where it names data, so that a renamed application keeps its secrets and backups. */
import { isTable } from "../../config/toml/file.ts";
import type { Table } from "./tables.ts";

/** The keys that say where data is, with the table that they stand in. `interpolate` sees to the paths in `${secrets:…}`. */
const dataKeys =
  /(?:^|\.)(?:generated_secrets|routes\.(?:tls|password)_secret|backup\.repository|mounts\.source|volumes\.volume)$/;
/** An escape, or the name. */
const namePattern = /\$\$\{|\$\{env:app\.name\}/g;

export function withDataName(tree: Table, dataName: string | undefined): Table {
  if (dataName === undefined) return tree;
  const fill = (value: unknown, path: string): unknown => {
    if (Array.isArray(value)) return value.map((each) => fill(each, path));
    if (isTable(value))
      return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, fill(each, `${path}.${key}`)]));
    if (typeof value !== "string" || !dataKeys.test(path)) return value;
    return value.replaceAll(namePattern, (piece) => (piece.startsWith("$$") ? piece : dataName));
  };
  return fill(tree, "") as Table;
}
