/** When a replica is dropped or promoted without a person (docs/internals/storage.md). */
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
import {
  VolumePromoted,
  VolumePromotedWithoutLoss,
  VolumePromotionAbandoned,
  VolumePromotionOrdered,
  VolumeReplicaDropped,
} from "./events.ts";
import type { Volume } from "./state.ts";
import { findMismatch, hasReleaseOnTrial } from "../claim/volume-group.ts";
import { groupOfVolume } from "../claim/application-volumes.ts";
import { listObsoleteHolders, replicationOf } from "./replicas.ts";
import { endPromotedStandby, hasOrphanedStandby, isCopied, isSetInSync, needsOtherReplica } from "../failover/with-standby.ts";
import { hasPromotableStandby } from "../standby/state.ts";
import { besideStandbyLossMs } from "../../workloads/spec/failover.ts";

/** A lost replica is replaced when a copy is overdue by so much. */
const overdueMs = 600_000;

export const promotionOrder = (world: World, { id }: Volume, lossMs: number): DomainEvent =>
  VolumePromotionOrdered.of(id, { lossMs, generation: currentGeneration(world)?.generation ?? 1 });

/** Makes the replicas of these volumes their primaries. The secrets that they hold go back to the time of the copies, each once. */
export function completePromotion(world: World, disks: readonly Volume[]): readonly DomainEvent[] {
  const promoted = disks.flatMap((disk) => [...recordPromotion(world, disk), ...endPromotedStandby(world, disk)]);
  const bySecret = new Map<string, readonly DomainEvent[]>();
  // The database has the present values, also if another volume of its set is older.
  for (const disk of disks.filter((each) => !isSetInSync(world, each))) {
    const together = diskSetOf(world, disk).map(({ id }) => id);
    const rewound = rewindSecrets(world, disk.id, together, disk.row.replica?.copy?.asOf ?? Infinity);
    for (const [path, events] of Map.groupBy(rewound, ({ id }) => id)) bySecret.set(path, events);
  }
  return [...promoted, ...[...bySecret.values()].flat()];
}

function recordPromotion(world: World, volume: Volume): readonly DomainEvent[] {
  const { id, row } = volume;
  if (row.promotion?.lossMs !== 0 || !isSetInSync(world, volume))
    return [VolumePromoted.of(id, volumeFailsOver(world, id) ? { isFailover: true } : {})];
  const earlier = listObsoleteHolders(world, row).filter((node) => row.leftovers.some((each) => each.node === node));
  const obsoleteOn = [...earlier, row.node].filter((node) => node !== row.replica?.node);
  return [VolumePromoted.of(id, {}), VolumePromotedWithoutLoss.of(id, { obsoleteOn })];
}

/** The events that follow from the rows alone. */
export function reviewReplica(world: World, volume: Volume, now: number): readonly DomainEvent[] {
  // The replicas of a set are on one node, so they leave it together.
  if (mustDropSet(world, volume, now))
    return diskSetOf(world, volume)
      .filter(({ row }) => row.replica !== null)
      .map(({ id }) => VolumeReplicaDropped.of(id, { unwanted: replicationOf(world, id) === undefined }));
  const step = findStep(world, volume, now);
  if (step !== null) return [step];
  // The last receipt completes a promotion. This is for a set that has since lost the volume for which it waited.
  const disks = isPrepared(volume) ? disksToPromote(world, volume) : [];
  return disks.every(isPrepared) ? completePromotion(world, disks) : [];
}

/** An orphan's data stays on its node, since no other replica supersedes it. */
function mustDropSet(world: World, volume: Volume, now: number): boolean {
  const { id, row } = volume;
  if (row.wanted !== "kept" || row.promotion !== null || isCopied(world, volume) || !isResponding(world, row.node)) return false;
  if (hasOrphanedStandby(world, volume)) return true;
  return placementsOf(world, id).some((each) => isReady(world, each)) && needsOtherReplica(world, volume, now);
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
    // A standby that is in sync loses nothing, so it takes over also from a primary that answers, as in a switchover.
    const isLossless = isSetInSync(world, volume) && isResponding(world, replica.node);
    return hasLeft || (isPrimaryBack && !isLossless) ? VolumePromotionAbandoned.of(id, { fault: null }) : null;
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
    const isLost = isOverdue && isCopied(world, volume) && world.get(agents, replica.node)?.row.contact === "lost";
    const isApart = replicaNodeOf(diskSetOf(world, volume)) !== replica.node;
    if (hasLeft || isLost || isApart) return VolumeReplicaDropped.of(id, { unwanted: false });
    const isUnfit = mismatch(holder, constraints) !== null || findMismatch(group, holder) !== undefined;
    // A release on trial may be taken back, and the replica fits the one before it.
    return isUnfit && !hasReleaseOnTrial(world, group) ? VolumeReplicaDropped.of(id, { unwanted: false }) : null;
  }

  // An idle volume must not take a busy one along that would lose too much.
  const lossMs = Math.max(...disks.map((disk) => estimateLossMs(world, disk, now) ?? Infinity));
  const users = workloadsOfVolume(world, id).flatMap((name) => world.get(workloads, name)?.row ?? []);
  if (hasLeft || !users.some(wantsInstances) || lossMs > findAcceptedLossMs(world, volume)) return null;
  // After a failed promotion a person decides.
  if (findFailedDisk(world, volume) !== undefined || ineligibility(holder, constraints) !== null) return null;
  return mayLeavePrimary(world, volume) && promotionRefusal(world, volume) === null
    ? promotionOrder(world, volume, hasPromotableStandby(world, volume) ? 0 : lossMs)
    : null;
}

/** For its whole set. Negative if only a person may promote it, as for a standby that was released, however little that lacks. */
function findAcceptedLossMs(world: World, volume: Volume): number {
  if (diskSetOf(world, volume).every((disk) => isCopied(world, disk))) return replicationOf(world, volume.id)?.maxLossMs ?? -1;
  return isSetInSync(world, volume) ? besideStandbyLossMs : -1;
}
