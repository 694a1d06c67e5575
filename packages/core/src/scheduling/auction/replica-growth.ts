/** A replica grows with its volume. So an update that enlarges the volume waits, and the instance runs on, until both nodes have the room. */
import type { World } from "../../kernel/world.ts";
import { listGrowingVolumes, type Claimant } from "../../storage/claim/volume-claims.ts";
import { isResponding } from "../../storage/failover/volume-failover.ts";
import { replicaRoom, replicationOf } from "../../storage/volume/replicas.ts";
import { volumes } from "../../storage/volume/state.ts";
import { isUnheard, type Reason } from "../../workloads/auction/reasons.ts";
import { noReservation, plus, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore } from "../../workloads/bid/score.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import type { Batch } from "./batch.ts";

/** By node. A silent node is left out, because it must not hold up the growth of a volume that is full. */
export function sumReplicaGrowth(world: World, claimant: Claimant): ReadonlyMap<string, Reservation> {
  const growth = new Map<string, Reservation>();
  for (const { id, sizeBytes } of listGrowingVolumes(world, claimant)) {
    const volume = world.get(volumes, id);
    if (volume?.row.replica == null || replicationOf(world, id) === undefined) continue;
    const { node } = volume.row.replica;
    const added = replicaRoom(volume, sizeBytes - volume.row.sizeBytes);
    if (isResponding(world, node)) growth.set(node, plus(growth.get(node) ?? noReservation, added));
  }
  return growth;
}

/** Why the instance's volumes cannot grow now, or null. */
export function findReplicaShortage({ world, bidders }: Batch, claimant: Claimant): Reason | null {
  const { constraints } = claimant.spec;
  for (const [node, growth] of sumReplicaGrowth(world, claimant)) {
    const bidder = bidders.admit(node, constraints, []);
    if ("reason" in bidder) {
      if (isUnheard(bidder)) return { reason: "late", detail: `${node}, which has a replica` };
      continue;
    }
    // A replica needs no memory and no CPU, so a lack of those must not hide one of storage.
    const reserved = { ...bidder.account.reserved, cpuMillis: 0, memoryBytes: 0, balloonBytes: 0 };
    const state = { offer: bidder.offer, reserved, limits: bidder.profile.limits };
    const score = computeScore(growth, state, poolRules(world, constraints.pool));
    if (typeof score !== "number" && ["disk", "storage-pool"].includes(score.reason))
      return { reason: "volume", detail: `${node} lacks the room for the larger replica; make room there, or keep the size` };
  }
  return null;
}
