/** What drains and the waves of an operation wait for, so that a database keeps a node with all its rows. */
import type { World } from "../../kernel/world.ts";
import { isResponding } from "../failover/volume-failover.ts";
import { findAwaitedNode, findServer, wantsStandby } from "../failover/with-standby.ts";
import { volumes } from "../volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { answerOf, hasPromotableStandby, standbyOf, standbys } from "./state.ts";
import { explainComingSwitchover } from "./switchover.ts";

/** As a clause, or null. A drained node may be switched off, so no primary may still wait for a standby there. */
export function whyDrainAwaitsStandby(world: World, node: string): string | null {
  for (const { id, row } of world.by(standbys, "view", node)) {
    const volume = world.get(volumes, id);
    if (volume === undefined || !isResponding(world, row.primary.node)) continue;
    if (row.primary.node === node) {
      const coming = explainComingSwitchover(world, volume);
      if (coming !== null) return coming;
    } else if (row.state !== "following" || (findServer(world, id) && answerOf(row, "primary") === undefined))
      return `${nameOfVolume(world, id)} has yet to go on without its standby`;
  }
  return null;
}

/** Why a wave may not take the node now, or null. `busy`: the nodes that operations have taken. */
export function findStandbyConflict(world: World, node: string, busy: ReadonlySet<string>): string | null {
  const withPrimaryBusy = world.by(standbys, "node", node).find(({ row }) => busy.has(row.primary.node));
  if (withPrimaryBusy !== undefined) return `it has the standby of ${nameOfVolume(world, withPrimaryBusy.id)}`;
  for (const volume of world.by(volumes, "kept", node)) {
    if (!wantsStandby(world, volume.id)) continue;
    const other = standbyOf(world, volume)?.standby.node ?? findAwaitedNode(world, volume)?.node;
    // A database that has found no node for a standby has only this one, and waiting would not help.
    if (other === undefined && volume.row.fault !== null) continue;
    const isCovered =
      other !== undefined && !busy.has(other) && isResponding(world, other) && hasPromotableStandby(world, volume);
    if (!isCovered && findServer(world, volume.id) !== undefined)
      return `${nameOfVolume(world, volume.id)} has no standby that is in sync and up`;
  }
  return null;
}
