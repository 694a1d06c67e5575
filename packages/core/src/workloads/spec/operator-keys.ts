/** The keys that the key table declares as `operatorsOnly`. Each result completes "may not use …". */
import { isSet, placedKeys } from "./keys/places.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

const operatorKeys = placedKeys.flatMap(({ tenants, ...key }) =>
  tenants?.kind === "operatorsOnly" ? [{ ...key, tenants }] : [],
);
const ofTemplate = operatorKeys.filter(({ storedPath }) => storedPath[0] === "template");
const besideTemplate = operatorKeys.filter(({ storedPath }) => storedPath[0] !== "template");

export const operatorKeysInTemplate = (template: Template): readonly string[] => listUsed(ofTemplate, { template });
export const operatorKeysBesideTemplate = (spec: WorkloadSpec): readonly string[] => listUsed(besideTemplate, spec);

/** The keys of one section may share their words, which are then given once. */
function listUsed(keys: typeof operatorKeys, spec: object): readonly string[] {
  return [...new Set(keys.filter((key) => isSet(key, spec)).map(({ tenants }) => tenants.refusedAs))];
}
