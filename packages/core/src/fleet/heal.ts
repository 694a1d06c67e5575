/** Which lost member gets a new machine next. Agents are never healed. */
import { instances, type InstanceRow } from "../instance/state.ts";
import { mayLive } from "../instance/transitions.ts";
import type { Stored, World } from "../kernel/world.ts";
import { quorumWithout } from "../node/quorum.ts";
import { hasJoined, type NodeRow } from "../node/state.ts";

/** Since when it is lost, to this leader's knowledge, and has had its chance to come back. */
export const lostSince = ({ at }: Stored<NodeRow>, row: InstanceRow | undefined, leadingSince: number): number =>
  Math.max(at, leadingSince, row?.state === "enrolled" ? row.since : 0);

export const isStaying = ({ left, duty }: NodeRow): boolean => !left && (duty === "joining" || duty === "on-duty");

/**
 * The one node whose machine may be taken away or made anew although it was a member: whoever is halfway comes first. Null when there is
 * none, or when a quorum would not hold without it.
 */
export function nextToHeal(
  { world, leadingSince }: { readonly world: World; readonly leadingSince: number },
  nodes: readonly Stored<NodeRow>[],
  healAfterMs: number,
  now: number,
): string | null {
  const rowOf = (node: string): InstanceRow | undefined => world.get(instances, node)?.row;
  const staying = nodes.filter(({ row }) => isStaying(row) && hasJoined(row));
  const halfway = staying.find(({ id, row }) => {
    const state = rowOf(id)?.state;
    if (state === undefined) return false;
    const isBack = state === "enrolled" && row.duty === "joining" && row.retired.length > 0 && row.contact !== "lost";
    return isBack || (state !== "enrolled" && mayLive(state));
  });
  if (halfway !== undefined) return halfway.id;
  const lost = staying.filter((node) => {
    const row = rowOf(node.id);
    const isLost = node.row.contact === "lost" && row !== undefined;
    return isLost && now - lostSince(node, row, leadingSince) >= healAfterMs;
  });
  const begun = lost.find(({ id }) => rowOf(id)?.state !== "enrolled") ?? lost[0];
  return begun !== undefined && quorumWithout(world, begun.id).holds ? begun.id : null;
}
