import { levelFor } from "../kernel/features.ts";
import { listFeatureUses } from "../workloads/spec/feature-uses.ts";
import type { WorkloadSpec } from "../workloads/spec/spec.ts";

/** What the spec uses of exactly this feature level, as people write it. */
export const keysOfLevel = (level: number, spec: WorkloadSpec): readonly string[] =>
  listFeatureUses(spec)
    .filter(({ feature }) => levelFor(feature) === level)
    .map(({ name }) => name);
