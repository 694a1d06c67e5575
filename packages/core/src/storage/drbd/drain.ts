/** What the drain of a node waits for besides its instances. A drained node may be switched off, and its volumes should outlast that. */
import type { World } from "../../kernel/world.ts";
import { findCopyBehind } from "../failover/volume-failover.ts";
import { volumes } from "../volume/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { findSuccessor } from "./review.ts";

/** As a clause, or null. Nothing waits for a copy that is silent or has diverged: time would not help. */
export function whyDrainWaits(world: World, node: string): string | null {
  for (const volume of world.by(volumes, "is", `drbd/on/${node}`)) {
    const { id, row } = volume;
    const behind = findCopyBehind(world, volume, node);
    const name = nameOfVolume(world, id);
    if (behind !== undefined) return `it has the only current copy of ${name}, until the one on ${behind} has caught up`;
    // Once the primary is off, only a fence could prove that it has let go.
    const next = row.node === node && row.wanted === "kept" ? findSuccessor(world, volume) : undefined;
    if (next !== undefined) return `${name} is moving to its copy on ${next.node}`;
  }
  return null;
}
