/**
 * Questions about a feature of feature-table.ts. Code that has a world asks `supports` of cluster/cluster/state.ts, or `agentSupports` of
 * cluster/agent/state.ts.
 */
import { reject, type Rejection } from "./command.ts";
import { featureTable } from "./feature-table.ts";

export type Feature = keyof typeof featureTable;
/** The features in which an agent takes part. */
export type AgentFeature = { [Name in Feature]: (typeof featureTable)[Name] extends { agents: true } ? Name : never }[Feature];

/** For what states a level: an event, the `needs` of a view, a backup codec or a message. */
export const levelFor = (feature: Feature): number => featureTable[feature].level;

/** Whether a cluster, an agent or a session of this level has the feature. An unknown level has none. */
export const levelSupports = (level: number | null | undefined, feature: Feature): boolean => (level ?? 0) >= levelFor(feature);

export const isAgentFeature = (feature: Feature): feature is AgentFeature => "agents" in featureTable[feature];

/** The answer of a cluster that lacks the feature. `used` names one key or flag in place of the whole feature. */
export function refuseFeature(feature: Feature, used?: string): Rejection {
  const { level, title } = featureTable[feature];
  const hint = "see: aether cluster upgrade --help";
  if (used !== undefined) return reject("feature_level", `${used} needs feature level ${level}`, hint);
  return reject("feature_level", `${title} need feature level ${level}`, hint);
}

/** A key, value or flag that needs a feature. `name` is how people write it. */
export interface FeatureUse {
  readonly feature: Feature;
  readonly name: string;
}

/** Why a cluster of this level refuses the uses, if it does. */
export function describeUnsupported(level: number, uses: readonly FeatureUse[]): string | undefined {
  const unsupported = uses.filter(({ feature }) => !levelSupports(level, feature));
  if (unsupported.length === 0) return undefined;
  const needed = Math.max(...unsupported.map(({ feature }) => levelFor(feature)));
  const names = unsupported.map(({ name }) => name);
  return `${names.join(" and ")} ${names.length === 1 ? "needs" : "need"} feature level ${needed}, and this cluster is below it`;
}

/** For a call for bids. An older agent answers that it does not know the need, and so names what is `used`. */
export const featureNeed = (feature: Feature, used: string): string => `level-${levelFor(feature)}:${used}`;
