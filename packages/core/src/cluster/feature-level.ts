/**
 * Mixed versions: an event type is written only once every member runs a build that can read it. Each event type names the level from
 * which it may be written, each build the level that it reads, and the cluster's row the level that all of them have reached.
 */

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
