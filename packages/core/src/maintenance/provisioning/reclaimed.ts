/** Spot machines that the vendor has taken back. They are replaced also where `heal_after` is off, or a cluster would run out of nodes. */
import { isDeleted, type CloudInstanceRow } from "../../cluster/cloud-instance/state.ts";
import { fences } from "../../fencing/fence/state.ts";
import type { World } from "../../kernel/world.ts";

const spotMemberHealAfterMs = 600_000;

export const memberHealAfterMs = (settings: {
  readonly healAfterMs: number | null;
  readonly hasSpotMembers?: boolean;
}): number | null => settings.healAfterMs ?? (settings.hasSpotMembers === true ? spotMemberHealAfterMs : null);

/**
 * AWS deletes the machine. Google and Azure stop it, which the provider shows as `failed` until a fence has confirmed the stop.
 * A machine that is `stopped` without a fence belongs to a cluster that was stopped, and is about to be started.
 */
export function isReclaimed(world: World, row: CloudInstanceRow, seenState: string | undefined): boolean {
  if (row.spot !== true) return false;
  if (isDeleted(row) || seenState === "failed") return true;
  return seenState === "stopped" && (world.get(fences, row.node)?.row.state ?? "closed") !== "closed";
}
