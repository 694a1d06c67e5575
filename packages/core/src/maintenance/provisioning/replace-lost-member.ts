/** Which lost member gets a new machine next. */
import { isProvided } from "../../cluster/fence-levels/effective-levels.ts";
import { Guards } from "../../fencing/fence/guards.ts";
import { nextHealingStep } from "../../fencing/fence/healing.ts";
import { cloudInstances, type CloudInstanceRow } from "../../cluster/cloud-instance/state.ts";
import { mayLive } from "../../cluster/cloud-instance/transitions.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { hasSingleton } from "../../cluster/member/removal-risks.ts";
import { quorumWithout } from "../../cluster/member/quorum.ts";
import { hasJoined, type NodeRow } from "../../cluster/member/state.ts";

/** When the wait for `heal_after` begins: the latest of the node's last change, the start of this leadership, and its machine's enrollment. */
export const lostSince = ({ at }: Stored, row: CloudInstanceRow | undefined, leadingSince: number): number =>
  Math.max(at, leadingSince, row?.state === "enrolled" ? row.since : 0);

export const isStaying = ({ left, duty }: Pick<NodeRow, "left" | "duty">): boolean =>
  !left && (duty === "joining" || duty === "on-duty");

/**
 * The one node whose machine may be taken away or made again although it was a member: whoever is halfway comes first. Null when there is
 * none, or when a quorum would not hold without it.
 */
export function nextToHeal(
  { world, leadingSince }: { readonly world: World; readonly leadingSince: number },
  nodes: readonly Stored<NodeRow>[],
  healAfterMs: number,
  now: number,
): string | null {
  const rowOf = (node: string): CloudInstanceRow | undefined => world.get(cloudInstances, node)?.row;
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
    return isLost && !isHeld(world, node.id, row) && now - lostSince(node, row, leadingSince) >= healAfterMs;
  });
  const begun = lost.find(({ id }) => rowOf(id)?.state !== "enrolled") ?? lost[0];
  return begun !== undefined && quorumWithout(world, begun.id).holds ? begun.id : null;
}

/**
 * Whether something holds back the healing of this member; the next lost member is then taken. A machine that is gone needs no fence, but
 * the guards apply to it too.
 */
function isHeld(world: World, node: string, { state }: CloudInstanceRow): boolean {
  const guards = new Guards(world);
  if (state === "enrolled") return nextHealingStep(world, guards, node) === "held";
  // Its singletons need their proof from the machine that they ran on.
  return guards.holdOf(node, "healing") !== null || (isProvided(world, node) && hasSingleton(world, node));
}
