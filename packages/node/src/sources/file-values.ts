/** Estimates the work of reading a file before it is read. Each value and each reference is decoded by itself, and may become a fault. */
import { isTable, type Table } from "@aether/core/internal/config/toml/file";

/** A member does nothing else while it reads, and followers elect another leader after a second. */
export const valuesMax = 10_000;

/** A blueprint's shared variables count again for each service and job, since each reads them. */
export function countFileValues(tree: Table, chosenStage: string | undefined): number {
  const { services, slices, jobs, environment, stages, stage } = tree;
  const parts = [services, slices, jobs].flatMap((list): unknown[] => (Array.isArray(list) ? list : [])).length;
  const name = chosenStage ?? stage;
  const staged = isTable(stages) && typeof name === "string" ? stages[name] : undefined;
  const shared = [environment, isTable(staged) ? staged["environment"] : undefined].filter((each) => each !== undefined);
  return countValues([tree]) + parts * countValues(shared);
}

/** It may be a file of variables. */
export const countIncludedValues = (text: string): number =>
  text.split(/[\r\n]/).filter((line) => line.includes("=")).length + countReferences(text);

/** Without recursion, since JSON nests to any depth. */
function countValues(roots: readonly unknown[]): number {
  const values = [...roots];
  let references = 0;
  for (const value of values) {
    if (typeof value === "string") references += countReferences(value);
    else if (isTable(value) || Array.isArray(value)) for (const inner of Object.values(value)) values.push(inner);
  }
  return values.length + references;
}

const countReferences = (text: string): number => text.split("${").length - 1;
