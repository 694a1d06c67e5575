/** What a person agrees to who prefers one copy of a volume to another. The command and the dashboard ask with these words. */
import type { VolumeShown } from "./shapes.ts";

export const describeResync = ({ id, fullName = id, node: primary }: VolumeShown, node: string): string =>
  `this overwrites the data of ${fullName} on ${node} with that on ${primary}`;

/** Undefined if the choice of this node gives nothing up. */
export function describeChoice(
  { id, fullName = id, node: recorded, rival, copies = [] }: VolumeShown,
  node: string,
): string | undefined {
  const other = otherClaimant(node, recorded, rival);
  if (other !== undefined) return `${fullName} would go on with the data on ${node}; ${other} sets its data aside`;
  const isBehind = copies.some((copy) => copy.node === node && copy.state !== "current");
  return isBehind ? `${fullName} would go on without the writes that ${node} lacks` : undefined;
}

/**
 * After a recovery two nodes may claim the data: `recorded` and `rival`. Returns the node that the user does not choose. Undefined if
 * there is no rival, or if the chosen node is neither of the two.
 */
export function otherClaimant(chosen: string, recorded: string, rival: string | undefined): string | undefined {
  if (rival === undefined) return undefined;
  if (chosen === rival) return recorded;
  return chosen === recorded ? rival : undefined;
}
