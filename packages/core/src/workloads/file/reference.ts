/** Renders the tables of docs/reference/workload-toml.md, which follow its written introduction. */
import { headerOf, machineKeys, placingKeys, runKeys, sectionsByName, type Keys } from "./schema.ts";

export const generatedMark = "<!-- The rest is generated from packages/core/src/workloads/file/schema.ts. -->";

export const renderKeys = (): string =>
  [
    table("What runs", "These keys, and those of the next two tables, stand above the first `[section]`.", runKeys),
    table("Where it runs", "See also [`[constraints]`](#constraints).", placingKeys),
    table("Machines", 'Only with `kind = "vm"`.', machineKeys),
    ...[...sectionsByName].map(([name, { doc, keys, entriesMax }]) =>
      table(headerOf(name), entriesMax === undefined ? doc : `${doc} At most ${entriesMax} entries.`, keys),
    ),
  ].join("\n");

export function table(title: string, about: string, keys: Keys): string {
  const rows = Object.entries(keys).map(
    ([name, { example, doc, rule, otherwise }]) =>
      `| \`${name} = ${example}\` | ${doc} | ${rule} | ${otherwise ?? "**required**"} |\n`,
  );
  return `## ${title}\n${about}\n\n| key, with an example | meaning | value | when left out |\n|---|---|---|---|\n${rows.join("")}`;
}
