/** An export is made to be committed. So the passwords among a workload's variables go into env files that git ignores. */
import { isTable, type Table } from "../../config/toml/file.ts";
import { formatStoredVariable } from "../../workloads/file/env-lines.ts";
import { findPassword } from "../../workloads/spec/passwords.ts";

export const passwordFolder = "passwords";

/** `keys`: of a workload file or a blueprint. Adds the env files to `files`, by their paths. */
export function withPasswordsApart(keys: Table, stem: string, files: Map<string, string>): Table {
  const inner = ["services", "jobs"].flatMap((list) => {
    const entries = keys[list];
    if (!Array.isArray(entries)) return [];
    return [[list, entries.map((entry: Table) => withPasswordsApart(entry, `${stem}.${String(entry["name"])}`, files))]];
  });
  const all: Table = { ...keys, ...(Object.fromEntries(inner) as Table) };
  const { environment, ...rest } = all;
  const variables = Object.entries(isTable(environment) ? environment : {}) as [string, string][];
  const { passwords, others } = Object.groupBy(variables, ([name, value]) =>
    findPassword(name, value) ? "passwords" : "others",
  );
  if (passwords === undefined) return all;
  const path = `${passwordFolder}/${stem}.env`;
  files.set(path, passwords.map(([name, value]) => formatStoredVariable(name, value)).join(""));
  return { ...rest, env_file: path, ...(others && { environment: Object.fromEntries(others) }) };
}
