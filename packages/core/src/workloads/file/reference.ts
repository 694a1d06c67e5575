/** Renders the tables of docs/reference/workload-toml.md, which follow its written introduction, and the rows of the tenants' guide. */
import { renderKeyTable } from "../../config/toml/reference.ts";
import { containerKeys } from "../spec/keys/container.ts";
import type { Section, TenantAccess, WorkloadKeys } from "../spec/keys/declaration.ts";
import { machineKeys } from "../spec/keys/machine.ts";
import { placingKeys, runKeys } from "../spec/keys/run.ts";
import { headerOf, sections, sectionsByName, topKeys } from "./schema.ts";

export const generatedMark = "<!-- The rest is generated from packages/core/src/workloads/spec/keys. -->";

export const renderKeys = (): string =>
  [
    renderKeyTable("What runs", "These keys, and those of the next three tables, stand above the first `[section]`.", runKeys),
    renderKeyTable("Where it runs", "See also [`[constraints]`](#constraints).", placingKeys),
    renderKeyTable("Containers", "Only for a [container](../guides/workloads/containers.md).", containerKeys),
    renderKeyTable("Machines", 'Only with `kind = "vm"`.', machineKeys),
    ...[...sectionsByName].map(([name, section]) => renderSection(name, section)),
  ].join("\n");

function renderSection(name: string, { doc, keys, entriesMax }: Section): string {
  if (name === "readiness") {
    const healthKeys = new Set<unknown>(Object.values(sections.health.keys));
    const own = Object.entries(keys).filter(([, key]) => !healthKeys.has(key));
    return renderKeyTable(headerOf(name), `${doc} Its other keys are those of [\`[health]\`](#health).`, Object.fromEntries(own));
  }
  return renderKeyTable(headerOf(name), entriesMax === undefined ? doc : `${doc} At most ${entriesMax} entries.`, keys);
}

/** The rows of "Which keys a tenant's people may set" in docs/reference/tenant-keys.md, without those of a blueprint. */
export function renderTenantRows(): string {
  const sectionRows = Object.entries(sections).map(([name, { keys }]) => renderTenantRow(name, keys));
  return renderTenantRow("workload, service, job", topKeys) + sectionRows.join("");
}

const tenantColumns: readonly (readonly TenantAccess["kind"][])[] = [
  ["free"],
  ["withinPolicy"],
  ["operatorsOnly", "operatorsByRule"],
];

function renderTenantRow(table: string, keys: WorkloadKeys): string {
  const cells = tenantColumns.map((kinds) => {
    const inColumn = Object.entries(keys).filter(([, { tenants }]) => kinds.includes(tenants.kind));
    const plain = inColumn.flatMap(([name, { tenants }]) => (tenants.note === undefined ? `\`${name}\`` : []));
    const noted = inColumn.flatMap(([name, { tenants }]) => (tenants.note === undefined ? [] : `\`${name}\` ${tenants.note}`));
    const text = [plain.join(" "), ...noted].filter((part) => part !== "").join("; ");
    return text === "" ? " " : ` ${text} `;
  });
  return `| ${table} |${cells.join("|")}|\n`;
}
