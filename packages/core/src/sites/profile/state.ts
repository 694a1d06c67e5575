/** The EdgeProfile that this site has adopted, and what other nouns read of it. Without one, each function gives the default. */
import type { Table, World } from "../../kernel/world.ts";
import { normaliseSchedule } from "../../workloads/spec/cron.ts";
import type { Adoption } from "./events.ts";
import type { EdgeProfile } from "./file.ts";
import { gatedOperations, type GatedOperation, type RiskClass } from "./risk-classes.ts";

/** The id of the only row. */
export const profileId = "current";
export const siteProfiles: Table<Adoption> = { name: "site-profile" };

export const profileOf = (world: World): EdgeProfile | undefined => world.get(siteProfiles, profileId)?.row.profile;

/** Read them when an operation is planned, and keep them in its spec: a later profile must not change one that runs. */
export const thresholdsOf = (world: World): EdgeProfile["thresholds"] => profileOf(world)?.thresholds ?? {};

export const riskClassOf = (world: World, operation: GatedOperation): RiskClass =>
  profileOf(world)?.operations[operation] ?? gatedOperations[operation].classes[0];

/** The keys of a backup policy that the profile gives to workloads without a snapshot schedule of their own. */
export function snapshotPolicyOf(world: World) {
  const policy = profileOf(world)?.snapshots;
  return policy && { snapshotSchedule: normaliseSchedule(policy.schedule, policy.timeZone), keepSnapshots: policy.keep };
}
