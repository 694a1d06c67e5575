/**
 * What feature level 6 added to a spec. Older members and agents would drop such a key without a word, so a cluster below that level
 * refuses the spec, and only agents of that level bid for the template. Each entry is the key as people write it, and whether it is used.
 */
import { isSet, keysOfLevel } from "./keys/places.ts";
import { level6AgentKeys } from "./level6-template.ts";
import { needsLevel6 } from "./schedule.ts";
import type { WorkloadSpec } from "./spec.ts";

const declaredKeys = keysOfLevel(6)
  .filter(({ isInTemplate }) => !isInTemplate)
  .map((key) => [key.name, (spec: WorkloadSpec) => isSet(key, spec)] as const);

/** Those that only members read. */
const specKeys: Readonly<Record<string, (spec: WorkloadSpec) => boolean>> = {
  "a schedule with L, W, # or @every": ({ schedule, backup }) =>
    [schedule, backup?.schedule, backup?.snapshotSchedule].some(needsLevel6),
  // The cluster sets this key by itself, so an older agent may still run the release. It ignores the key, and checks as before.
  checkRoute: ({ template }) => template.checkRoute !== undefined,
  // Files of earlier releases have this key, so the command leaves `limitsRollouts` out below level 6, where no rollout runs.
  "a daemon's max_unavailable for rollouts": ({ limitsRollouts }) => limitsRollouts !== undefined,
  ...Object.fromEntries(declaredKeys),
  "[[jobs]]": ({ application }) => application !== undefined,
};

export const level6Keys = (spec: WorkloadSpec): readonly string[] => [
  ...level6AgentKeys(spec.template),
  ...Object.keys(specKeys).filter((key) => specKeys[key]?.(spec)),
];
