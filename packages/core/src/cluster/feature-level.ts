/**
 * Mixed versions: an event type is written only once every member runs a build that can read it. Each event type names the level from
 * which it may be written, each build the level that it reads, and the cluster's row the level that all of them have reached.
 */
import { reject, type Command, type Decision } from "../kernel/command.ts";
import type { World } from "../kernel/world.ts";
import { upgradeOf } from "../upgrade/state.ts";
import { FeatureLevelRaised } from "./events.ts";
import type { ClusterRow } from "./state.ts";

/** The level that this build reads, and that a new cluster starts with. */
export const featureLevel = 3;
/** The lowest level of a cluster that this build can run. */
export const featureLevelOldest = 1;

/**
 * The level that the cluster can be raised to, or null. `reads` has the level of each member's running build, this one's included;
 * a member that was not heard counts as one that reads nothing new.
 */
export function levelToRaise(level: number, members: readonly number[], reads: ReadonlyMap<number, number>): number | null {
  const reached = Math.min(...members.map((member) => reads.get(member) ?? 0));
  return members.length > 0 && reached > level ? Math.min(reached, featureLevel) : null;
}

/** Levels only rise: what was written of a higher one stays in the log. */
export function decideRaise(world: World, { id, level }: Command & { readonly level: number }): Decision {
  const row = world.get<ClusterRow>("cluster", id)?.row;
  if (row === undefined)
    return reject("not_found", `there is no cluster ${id} here`, "aether cluster bootstrap --config FILE initialises it");
  if (level <= row.featureLevel) return { events: [] };
  // It may be on its way to a release that reads less.
  if (upgradeOf(world, id)?.state === "running")
    return reject("conflict", "an upgrade is running", "finish it: aether cluster upgrade");
  if (level <= featureLevel) return { events: [FeatureLevelRaised.of(id, { from: row.featureLevel, level })] };
  return reject(
    "invalid",
    `feature level ${level} is not known here; this build reads up to ${featureLevel}`,
    "upgrade this member first",
  );
}
