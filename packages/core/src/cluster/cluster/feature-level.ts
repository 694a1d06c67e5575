/**
 * Mixed versions: an event type is written only once every member runs a build that can read it. Each event type names the level from
 * which it may be written, each build the level that it reads, and the cluster's row the level that all of them have reached.
 */

/** An object, because the bundler inlines plain numbers: tests of upgrades make a later release by editing this in the bundle. */
const featureLevels = { oldest: 1, newest: 9 };

/** The level that this build reads, and that a new cluster starts with. */
export const featureLevel = featureLevels.newest;
/** The lowest level of a cluster that this build can run. */
export const featureLevelOldest = featureLevels.oldest;

/**
 * The level that the cluster can be raised to, or null. `reads` has the level of each member's running build, this one's included;
 * a member that was not heard counts as one that reads nothing new.
 */
export function nextFeatureLevel(level: number, members: readonly number[], reads: ReadonlyMap<number, number>): number | null {
  const reached = Math.min(...members.map((member) => reads.get(member) ?? 0));
  return members.length > 0 && reached > level ? Math.min(reached, featureLevel) : null;
}
