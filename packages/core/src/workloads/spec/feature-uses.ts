/**
 * Which features of the newest level a spec uses, and the levels that follow (docs/internals/cluster.md). A key names its feature
 * where it is declared. This file adds what the key table cannot say: new values of existing keys, and the fields that no file sets.
 */
import { isAgentFeature, levelFor, type Feature, type FeatureUse } from "../../kernel/features.ts";
import { isSet, placedKeys } from "./keys/places.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { isOnCloudDisk } from "./drivers.ts";

/** What every member must know, because an older one would drop it without a word. */
export const listFeatureUses = (spec: WorkloadSpec): readonly FeatureUse[] => [
  ...usesOfKeys(spec),
  ...usesOfTemplate(spec.template),
  ...usesOutsideTemplate(spec),
];

/** A template never changes, and each announcement and auction of its workload would walk the whole key table again. */
const agentUses = new WeakMap<Template, readonly FeatureUse[]>();

/** What an agent must know to run the template. */
export function listAgentUses(template: Template): readonly FeatureUse[] {
  const uses = agentUses.get(template) ?? findAgentUses(template);
  agentUses.set(template, uses);
  return uses;
}

/** The feature level at which an agent knows all keys of the template. Undefined if every agent does. */
export function templateFeatureLevel(template: Template): number | undefined {
  const uses = listAgentUses(template);
  return uses.length === 0 ? undefined : highestLevelOf(uses);
}

/** The feature level at which every member knows all keys of the spec. 0 if every member does. */
export const specFeatureLevel = (spec: WorkloadSpec): number => highestLevelOf(listFeatureUses(spec));

const highestLevelOf = (uses: readonly FeatureUse[]): number => Math.max(0, ...uses.map(({ feature }) => levelFor(feature)));

const findAgentUses = (template: Template): readonly FeatureUse[] =>
  [...usesOfKeys({ template }), ...usesOfTemplate(template)].filter(({ feature }) => isAgentFeature(feature));

const use = (feature: Feature, name: string): FeatureUse => ({ feature, name });

function* usesOfKeys(spec: Pick<WorkloadSpec, "template">): Iterable<FeatureUse> {
  for (const key of placedKeys) if (key.feature !== undefined && isSet(key, spec)) yield use(key.feature, key.name);
}

function* usesOfTemplate(template: Template): Iterable<FeatureUse> {
  if (template.failoverMs === 0) yield use("standby", 'failover = "0s"');
  if (template.volumes.some(({ driver }) => isOnCloudDisk(driver))) yield use("cloudDisks", 'driver = "cloud"');
  if (template.volumes.some(({ mode = 0 }) => mode > 0o777)) yield use("folderModes", "a mode with setgid or sticky");
  if (template.commandSecrets !== undefined) yield use("commandSecrets", "a secret in a command");
  if (template.valuesOfRelease !== undefined) yield use("projectValues", "valuesOfRelease");
  if (template.hasOwnLiterals !== undefined) yield use("ownLiterals", "hasOwnLiterals");
}

function* usesOutsideTemplate({ backup }: WorkloadSpec): Iterable<FeatureUse> {
  if (backup?.isUnscheduled === true) yield use("oneBackupPolicy", 'schedule = "none" in [backup]');
  if (Object.values(backup?.keep ?? {}).includes(0)) yield use("oneBackupPolicy", "a keep_ rule of 0");
  // The command leaves these two out in a cluster that cannot store them.
  if ((backup?.overrides ?? backup?.inheritsRetention) !== undefined) yield use("oneBackupPolicy", "a merged [backup]");
}
