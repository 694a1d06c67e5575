/** The feature levels that follow from the features that a spec uses. */
import { declarationOf, levelFor, type FeatureUse } from "../../kernel/features.ts";
import { listAgentUses, listFeatureUses } from "./feature-uses.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

/** The feature level at which an agent knows all keys of the template. */
export const templateFeatureLevel = (template: Template): number => highestLevelOf(listAgentUses(template));

/** The feature level at which every member knows all keys of the spec. */
export const specFeatureLevel = (spec: WorkloadSpec): number => highestLevelOf(listFeatureUses(spec));

/** The uses that the command and the leader check with `describeUnsupported`. */
export const listCheckedUses = (spec: WorkloadSpec): readonly FeatureUse[] =>
  listFeatureUses(spec).filter(({ feature }) => declarationOf(feature).refusesKeys !== true);

const highestLevelOf = (uses: readonly FeatureUse[]): number =>
  Math.max(levelFor("workloads"), ...uses.map(({ feature }) => levelFor(feature)));
