/**
 * What feature level 7 added to a spec. Older members would drop such a key without a word, so a cluster below that level refuses the
 * spec.
 */
import { isSet, keysOfLevel } from "./keys/places.ts";
import { privatePortsOf } from "./private-ports.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

const keys = keysOfLevel(7);
/** An older agent can run a port with `private = false`, so that key counts for agents only where a port has to be filtered. */
const agentKeys = keys.filter(({ name, isInTemplate }) => isInTemplate && name !== "ports.private");

/** The keys that the spec uses, as people write them. */
export const level7Keys = (spec: WorkloadSpec): readonly string[] => [
  ...keys.filter((key) => isSet(key, spec)).map(({ name }) => name),
  ...(spec.shortName === undefined ? [] : ["a job with a name that is used elsewhere"]),
];

export const needsLevel7Agent = (template: Template): boolean =>
  privatePortsOf(template, false).length > 0 || agentKeys.some((key) => isSet(key, { template }));
