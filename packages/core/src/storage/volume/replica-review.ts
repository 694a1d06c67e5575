/** When a replica is dropped or promoted without a person (docs/internals/storage/volumes.md). */
import { agents } from "../../cluster/agent/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { wantsInstances, workloads } from "../../workloads/workload/state.ts";
import { findCandidate, ineligibility, mismatch } from "../../workloads/placement/eligibility.ts";
import { diskSetOf, disksToPromote, findFailedDisk, isLeftBehind, isPrepared, replicaNodeOf } from "../failover/disk-set.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { estimateLossMs, isResponding, mayLeavePrimary, placementsOf, promotionRefusal } from "../failover/volume-failover.ts";
import { workloadOfVolume, workloadsOfVolume } from "../../workloads/placement/volume-users.ts";
import { rewindSecrets } from "../../workloads/secret/with-data.ts";
import { volumeFailsOver } from "../failover/automatic.ts";
import { VolumePromoted, VolumePromotionAbandoned, VolumePromotionOrdered, VolumeReplicaDropped } from "./events.ts";
import type { Volume } from "./state.ts";
import { findMismatch, hasReleaseOnTrial } from "../claim/volume-group.ts";
import { groupOfVolume } from "../claim/application-volumes.ts";
import { replicationOf } from "./replicas.ts";

/** A lost replica is replaced when a copy is overdue by so much. */
const overdueMs = 600_000;

export const promotionOrder = (world: World, { id }: Volume, lossMs: number): DomainEvent =>
  VolumePromotionOrdered.of(id, { lossMs, generation: currentGeneration(world)?.generation ?? 1 });

/** Makes the replicas of these volumes their primaries. The secrets that they hold go back to the time of the copies, each once. */
export function completePromotion(world: World, disks: readonly Volume[]): readonly DomainEvent[] {
  const promoted = disks.map(({ id }) => VolumePromoted.of(id, volumeFailsOver(world, id) ? { isFailover: true } : {}));
  const bySecret = new Map<string, readonly DomainEvent[]>();
  for (const disk of disks) {
    const together = diskSetOf(world, disk).map(({ id }) => id);
    const rewound = rewindSecrets(world, disk.id, together, disk.row.replica?.copy?.asOf ?? Infinity);
    for (const [path, events] of Map.groupBy(rewound, ({ id }) => id)) bySecret.set(path, events);
  }
  return [...promoted, ...[...bySecret.values()].flat()];
}

/** The events that follow from the rows alone. */
export function reviewReplica(world: World, volume: Volume, now: number): readonly DomainEvent[] {
  const step = findStep(world, volume, now);
  if (step !== null) return [step];
  // The last receipt completes a promotion. This is for a set that has since lost the volume for which it waited.
  const disks = isPrepared(volume) ? disksToPromote(world, volume) : [];
  return disks.every(isPrepared) ? completePromotion(world, disks) : [];
}

/**
 * Invariant: a replica is dropped only while the primary serves, since it may otherwise be the last copy. It is promoted only when the
 * primary is fenced, or lost under `failover`, and the loss is within the spec's `maxLossMs`.
 */
function findStep(world: World, volume: Volume, now: number): DomainEvent | null {
  const { id } = volume;
  const { node, replica, promotion, wanted } = volume.row;
  const workload = world.get(workloads, workloadOfVolume(world, id))?.row;
  if (replica === null || workload === undefined || wanted === "deleted") return null;
  const holder = findCandidate(world, replica.node);
  const replication = replicationOf(world, id);
  const { constraints } = workload.spec;
  const group = groupOfVolume(world, id);
  const hasLeft = holder?.incarnation !== replica.incarnation;
  const mustFollow = isLeftBehind(world, volume);
  if (promotion !== null) {
    const isPrimaryBack = !mustFollow && isResponding(world, node, replica.copy?.source);
    return hasLeft || isPrimaryBack ? VolumePromotionAbandoned.of(id, { fault: null }) : null;
  }
  // The loss was accepted when the first disk of its machine was promoted.
  if (mustFollow && replica.unpackFault === null && promotionRefusal(world, volume) === null)
    return promotionOrder(world, volume, estimateLossMs(world, volume, now) ?? 0);

  // Only an instance that serves shows that the primary has the data.
  const disks = disksToPromote(world, volume);
  const isServing = disks.some((disk) => placementsOf(world, disk.id).some((each) => isReady(world, each)));
  if (isServing && isResponding(world, node)) {
    if (replication === undefined) return VolumeReplicaDropped.of(id, { unwanted: true });
    const isOverdue = replica.copy === null || now > replica.copy.asOf + replication.everyMs + overdueMs;
    const isLost = isOverdue && world.get(agents, replica.node)?.row.contact === "lost";
    const isApart = replicaNodeOf(diskSetOf(world, volume)) !== replica.node;
    if (hasLeft || isLost || isApart) return VolumeReplicaDropped.of(id, { unwanted: false });
    const isUnfit = mismatch(holder, constraints) !== null || findMismatch(group, holder) !== undefined;
    // A release on trial may be taken back, and the replica fits the one before it.
    return isUnfit && !hasReleaseOnTrial(world, group) ? VolumeReplicaDropped.of(id, { unwanted: false }) : null;
  }

  // An idle volume must not take a busy one along that would lose too much.
  const lossMs = Math.max(...disks.map((disk) => estimateLossMs(world, disk, now) ?? Infinity));
  const users = workloadsOfVolume(world, id).flatMap((name) => world.get(workloads, name)?.row ?? []);
  if (hasLeft || !users.some(wantsInstances) || lossMs > (replication?.maxLossMs ?? -1)) return null;
  // After a failed promotion a person decides.
  if (findFailedDisk(world, volume) !== undefined || ineligibility(holder, constraints) !== null) return null;
  return mayLeavePrimary(world, volume) && promotionRefusal(world, volume) === null
    ? promotionOrder(world, volume, lossMs)
    : null;
}
