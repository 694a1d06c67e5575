/** Renders the tables of docs/reference/workload-toml.md, which follow its written introduction. */
import { renderKeyTable } from "../../config/toml/reference.ts";
import { containerKeys } from "./container-keys.ts";
import { headerOf, machineKeys, placingKeys, runKeys, sectionsByName } from "./schema.ts";

export const generatedMark = "<!-- The rest is generated from packages/core/src/workloads/file/schema.ts. -->";

export const renderKeys = (): string =>
  [
    renderKeyTable("What runs", "These keys, and those of the next three tables, stand above the first `[section]`.", runKeys),
    renderKeyTable("Where it runs", "See also [`[constraints]`](#constraints).", placingKeys),
    renderKeyTable("Containers", "Only for a [container](../guides/workloads/containers.md).", containerKeys),
    renderKeyTable("Machines", 'Only with `kind = "vm"`.', machineKeys),
    ...[...sectionsByName].map(([name, { doc, keys, entriesMax }]) =>
      renderKeyTable(headerOf(name), entriesMax === undefined ? doc : `${doc} At most ${entriesMax} entries.`, keys),
    ),
  ].join("\n");
