/** The `renamed_from` keys of a blueprint, as `DeployApplication` takes them. */
import { isTable } from "../../config/toml/file.ts";
import type { WorkloadReader } from "../../workloads/file/reader.ts";
import type { Renames } from "../rename/commands.ts";
import { renameFaults } from "../rename/faults.ts";
import { applicationKeys } from "./schema.ts";
import { readTable, type Table } from "./tables.ts";

interface Part {
  readonly name: string;
  readonly renamedFrom?: string;
}

interface ReadBlueprint {
  /** The name that is deployed. */
  readonly name: string;
  readonly services: readonly Part[];
  readonly jobs?: readonly Part[];
}

/** `written` is the file before its stage is laid over it. */
export function readRenames(
  reader: WorkloadReader,
  written: Table,
  stage: string | undefined,
  { name, services, jobs = [] }: ReadBlueprint,
): { readonly renames?: Renames } {
  // What is wrong with one key would be reported again.
  if (reader.faults.length > 0) return {};
  const stages = isTable(written["stages"]) ? written["stages"] : {};
  const staged = stage !== undefined && isTable(stages[stage]) ? stages[stage] : {};
  const top = readFormerName(reader, written);
  const ofStage = readFormerName(reader, { name: written["name"], ...staged });
  // The key belongs to the `name` beside it. A stage or a preview with another name must not take over the application that it copies.
  const application = [ofStage, top].find((each) => each?.name === name)?.renamed_from;

  // A single service without a name has the blueprint's, and so had the former one.
  const [table] = Array.isArray(written["services"]) ? (written["services"] as readonly unknown[]) : [];
  const isUnnamed = services.length === 1 && isTable(table) && !("name" in table);
  const namesake = [ofStage, top].find((each) => each?.name === services[0]?.name);
  const implied = isUnnamed && namesake?.renamed_from !== namesake?.name ? namesake?.renamed_from : undefined;
  const all = [...services.map((service) => ({ ...service, renamedFrom: service.renamedFrom ?? implied })), ...jobs];
  const parts = all.flatMap(({ name: to, renamedFrom }) => (renamedFrom === undefined ? [] : { from: renamedFrom, to }));

  for (const fault of renameFaults({ parts }, all)) {
    const at = all.findIndex((each) => each.name === fault.name);
    const path = at < services.length ? ["services", at] : ["jobs", at - services.length];
    reader.fault([...path, "renamed_from"], fault.message, fault.hint);
  }
  if (application === undefined && parts.length === 0) return {};
  return { renames: { ...(application !== undefined && { application }), ...(parts.length > 0 && { parts }) } };
}

/** Undefined for a table that renames nothing. */
function readFormerName(reader: WorkloadReader, table: Table) {
  if (table["renamed_from"] === undefined || table["name"] === undefined) return undefined;
  const keys = { name: applicationKeys.name, renamed_from: applicationKeys.renamed_from };
  return readTable(reader, table, keys, [], Object.keys(table));
}
