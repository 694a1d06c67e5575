/**
 * Decides the next step for a DRBD volume from the rows and its nodes' reports (docs/internals/storage.md). Each step changes the
 * volume's order, which voids all reports, and the next step rests on the answers to the new order. So a review takes only the first of these:
 *
 * 1. Bring one copy up to date: remove it, follow its node's address, or change its state.
 * 2. While a live migration has a second primary, do nothing else. Once that migration has ended, take the permission back.
 * 3. Order a handover to another copy if the instance cannot run on the primary, or finish or abandon the handover that is under way.
 *
 * `row.node` is the primary, and the other copies are its peers. The primary acknowledges no write that an awaited copy lacks.
 *
 * | state of a copy | awaited | means                                                                 |
 * |-----------------|---------|-----------------------------------------------------------------------|
 * | preparing       | no      | its node makes it empty                                               |
 * | outdated        | no      | it may be behind, and catches up when it is connected                 |
 * | returning       | yes     | it has caught up, and the primary has yet to confirm that it waits    |
 * | current         | yes     | it has every acknowledged write                                       |
 * | diverged        | no      | it has writes of its own, after a split brain                         |
 * | leaving         | no      | its node deletes it                                                   |
 *
 * Two helpers of state.ts matter throughout. `reportOf` gives a node's answer to the present order, and undefined until the node has answered.
 * `isCurrent` is true of a `current` copy only if it got that state after the last recovery, which may have lost the entry that outdated it.
 *
 * Invariants:
 * - A current copy has every acknowledged write: the primary freezes when it loses an awaited copy, until that is outdated here. A copy
 *   becomes current only by the primary's answer to an order in which it was awaited already. DRBD may also go on without a copy whose
 *   disk it has marked Outdated, so a promotion needs that copy's own report.
 * - Without a person only a current copy is promoted, and only when the primary has let go of the volume or is proven off.
 * - Only a person ends the state `diverged`.
 */
import { agents } from "../../cluster/agent/state.ts";
import { currentGeneration, isSettled } from "../../cluster/generation/state.ts";
import { isProven } from "../../fencing/fence/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isOpen, migrations } from "../../migration/vm/state.ts";
import { PlacementStopOrdered } from "../../workloads/placement/events.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { findCandidate, ineligibility } from "../../workloads/placement/eligibility.ts";
import { isResponding, userOfVolume } from "../failover/volume-failover.ts";
import { findRival } from "../failover/volume-rival.ts";
import { slotOf } from "../../workloads/spec/storage.ts";
import { wantsInstances, workloads } from "../../workloads/workload/state.ts";
import { volumeJobs } from "../job/state.ts";
import { writerOf, type Volume } from "../volume/state.ts";
import type { VolumeRow, DrbdCopy, DrbdSet } from "../volume/row.ts";
import * as events from "./events.ts";
import { isAwaited, type CopyState, type LinkReport } from "./order.ts";
import { copyOn, isCurrent, isLastCurrent, linkTo, peersOf, reportOf } from "./state.ts";

type Events = readonly DomainEvent[];
/** The primary is to let go of the volume, for the node `to`. `isChosen`: a person has ordered that, and not the cluster. */
type Handover = NonNullable<DrbdSet["handover"]>;

export function reviewDrbd(world: World, volume: Volume): Events {
  const { drbd, wanted } = volume.row;
  // A volume with one copy has no `drbd`.
  if (drbd === undefined || wanted !== "kept") return [];
  // After a recovery, an agent that has not reported yet may have newer data than the rows know of. A rival is a node which claims that it has.
  if (!isSettled(world) || findRival(world, volume) !== undefined) return [];

  for (const copy of drbd.copies) {
    const event = reviewCopy(world, volume, copy);
    if (event !== null) return [event];
  }
  if (drbd.secondPrimary !== null) return reviewSecondPrimary(world, volume, drbd.secondPrimary);
  return drbd.handover === null ? orderHandover(world, volume) : reviewHandover(world, volume, drbd.handover);
}

// Step 1: the copies.

function reviewCopy(world: World, volume: Volume, copy: DrbdCopy): DomainEvent | null {
  const { id, row } = volume;
  const { node } = copy;
  if (hasLeft(world, copy)) return removeDepartedCopy(volume, copy);

  if (copy.state === "leaving") {
    const isDeleted = reportOf(world, row, node)?.disk === "missing";
    return isDeleted ? events.DrbdCopyRemoved.of(id, { node }) : null;
  }

  const address = world.get(agents, node)?.row.report?.state.drbd?.address ?? copy.address;
  if (address !== copy.address) return events.DrbdCopyReaddressed.of(id, { node, address });

  const state = node === row.node ? nextStateOfPrimary(world, row, copy) : nextStateOfPeer(world, row, copy);
  return state === null ? null : events.DrbdCopyMarked.of(id, { node, state });
}

/** For a copy whose node has left the cluster. */
function removeDepartedCopy({ id, row }: Volume, copy: DrbdCopy): DomainEvent | null {
  const { node } = copy;
  // The primary's copy stays until a handover has made another node the primary.
  if (node === row.node) return null;
  // Without its last current copy the row would forget that the primary's copy is behind, and the instance would start on old data.
  if (isLastCurrent(row, node)) return null;
  // A lost copy raises an alert. A copy that an upgrade had not adopted yet, or that was being deleted anyway, is no loss.
  const isLost = copy.trial === undefined && copy.state !== "leaving";
  return events.DrbdCopyRemoved.of(id, { node, ...(isLost && { isLost: true }) });
}

/** The new state of the primary's own copy, or null if it stays as it is. */
function nextStateOfPrimary(world: World, row: VolumeRow, copy: DrbdCopy): CopyState | null {
  const disk = reportOf(world, row, copy.node)?.disk;
  if (disk === undefined) return null;
  const currentPeers = peersOf(row).filter((peer) => isCurrent(world, peer));

  if (copy.state !== "current") {
    const hasCaughtUp = currentPeers.some(({ node }) => linkTo(world, row, node)?.state === "in-sync");
    return hasCaughtUp ? "current" : null;
  }
  // A primary whose own disk has failed goes on through its peers. Without a current peer it is the last current copy, which is never outdated.
  if (disk !== "usable") return currentPeers.length > 0 ? "outdated" : null;
  // A mark from before a recovery is renewed, so that it counts again.
  return isCurrent(world, copy) ? null : "current";
}

/** The new state of a peer's copy, or null if it stays as it is. The first rule that applies decides. */
function nextStateOfPeer(world: World, row: VolumeRow, copy: DrbdCopy): CopyState | null {
  const peerReport = reportOf(world, row, copy.node);
  if (copy.state === "diverged") return null;
  // DRBD calls a disk inconsistent once its node has made it empty.
  if (copy.state === "preparing") return peerReport?.disk === "inconsistent" ? "outdated" : null;

  // Only a primary with all the data may leave a peer behind. A primary that has not answered the present order cannot show that it has.
  const isPrimaryMarkedCurrent = copyOn(row, row.node)?.state === "current";
  const primaryHasAllData = isPrimaryMarkedCurrent && reportOf(world, row, row.node)?.disk === "usable";
  const link = linkSeenByPrimary(world, row, copy.node);

  const peerSeesSplitBrain = peerReport?.links.some(({ node, state }) => node === row.node && state === "split-brain") === true;
  if (primaryHasAllData && (link === "split-brain" || peerSeesSplitBrain)) return "diverged";

  // The copy is outdated. It is awaited again once both nodes report that it has caught up, but never while an upgrade has it on trial.
  if (!isAwaited(copy)) {
    const hasCaughtUp = link === "in-sync" && peerReport?.disk === "usable";
    return hasCaughtUp && copy.trial === undefined ? "returning" : null;
  }

  // The copy is returning or current. The primary holds all writes when it loses such a copy, and this mark lets it go on.
  if (primaryHasAllData && link !== "in-sync") return "outdated";
  // DRBD marks a disk by itself while it catches up, or when it is taken down in order. The primary may die before it reports that, so the
  // peer's own report is enough.
  const peerReportsBadDisk = peerReport !== undefined && peerReport.disk !== "usable";
  if (peerReportsBadDisk && isPrimaryMarkedCurrent) return "outdated";

  // A mark from before a recovery does not count, so the copy must earn it again.
  if (copy.state === "current") return isCurrent(world, copy) ? null : "returning";
  // The primary's answer to an order in which the copy is `returning` proves that it no longer writes alone.
  return link === "in-sync" ? "current" : null;
}

/** The state of the primary's connection to the node, or undefined until the primary has reported on it for the present order. */
function linkSeenByPrimary(world: World, row: VolumeRow, node: string): LinkReport["state"] | undefined {
  const link = linkTo(world, row, node)?.state;
  // A frozen primary resumes without all its peers or with all. So of three copies, the peer that is still in sync is outdated for a moment too.
  const primaryNeedsToBeAlone = reportOf(world, row, row.node)?.needsToBeAlone === true;
  return link === "in-sync" && primaryNeedsToBeAlone ? "lost" : link;
}

// Step 2: the second primary, which is the target of a live migration.

function reviewSecondPrimary(world: World, volume: Volume, secondPrimary: string): Events {
  const instance = `${writerOf(volume)}.${slotOf(volume.id)}`;
  const isMigratingThere = world
    .by(migrations, "instance", instance)
    .some(({ row }) => isOpen(row) && row.target.node === secondPrimary);
  return isMigratingThere ? [] : [events.DrbdSecondPrimaryChanged.of(volume.id, { node: null })];
}

// Step 3: the handover.

/**
 * The current copy that the volume's instance should go on with, because it cannot run on the primary. Undefined if the instance can run on the
 * primary, if no peer will do, or if the workload wants no instances now, as when it is stopped.
 */
export function findSuccessor(world: World, volume: Volume): DrbdCopy | undefined {
  const { row } = volume;
  const workload = world.get(workloads, writerOf(volume))?.row;
  if (workload === undefined || !wantsInstances(workload)) return undefined;

  const canRunOn = (copy: DrbdCopy | undefined): boolean => {
    if (copy?.state !== "current" || !isPresent(world, copy)) return false;
    const host = findCandidate(world, copy.node);
    // A node is ineligible if it is not on duty, as during a drain, or does not match the workload's constraints.
    return host !== undefined && ineligibility(host, workload.spec.constraints) === null;
  };
  if (canRunOn(copyOn(row, row.node))) return undefined;
  return peersOf(row).find((copy) => isCurrent(world, copy) && canRunOn(copy));
}

function orderHandover(world: World, volume: Volume): Events {
  const { id, row } = volume;
  const successor = findSuccessor(world, volume);
  if (successor === undefined) return [];

  // No handover is ordered while a placement may be using the volume.
  const placement = userOfVolume(world, id);
  if (placement !== undefined) return stopIfUnableToStart(world, row, placement);

  // A primary that responds first finishes its job on the volume, such as a backup. A primary that is only silent may still write.
  const primaryRunsJob = world.by(volumeJobs, "volume", id).some((job) => job.row.order?.node === row.node);
  const canHandOver = isPrimaryOff(world, row) || (isResponding(world, row.node) && !primaryRunsJob);
  return canHandOver ? [events.DrbdHandoverOrdered.of(id, { to: successor.node, isChosen: false })] : [];
}

/**
 * A placement cannot start on a primary that has lost its disk and does not have DRBD's primary role. Such a placement would hold up the
 * handover, so it is stopped. Any other placement is left alone.
 */
function stopIfUnableToStart(world: World, row: VolumeRow, placement: Placement): Events {
  const primaryReport = reportOf(world, row, row.node);
  const cannotStart = primaryReport?.disk === "missing" && !primaryReport.isPrimary;
  const isStopOrdered = placement.row.stop !== null;
  return cannotStart && !isStopOrdered ? [PlacementStopOrdered.of(placement.id, { reason: "moved" })] : [];
}

function reviewHandover(world: World, volume: Volume, handover: Handover): Events {
  const { id, row } = volume;
  const { to: target, isChosen } = handover;
  const abandonment = [events.DrbdHandoverAbandoned.of(id, {})];

  const copy = copyOn(row, target);
  if (copy === undefined || !isPresent(world, copy)) return abandonment;
  // A person's choice stands unless the copy is being deleted. The cluster's choice stands only while the copy is still the successor.
  const isStillWanted = isChosen ? copy.state !== "leaving" : findSuccessor(world, volume)?.node === target;
  if (!isStillWanted || userOfVolume(world, id) !== undefined) return abandonment;

  // The promotion waits for the target's own report of its disk. Only a person may choose a disk that DRBD has marked Outdated.
  const disk = reportOf(world, row, target)?.disk;
  if (disk === undefined) return [];
  const isDiskAcceptable = disk === "usable" || (isChosen && disk === "outdated");
  // With any other disk, a person's choice is abandoned, and the cluster's handover waits.
  if (!isDiskAcceptable) return isChosen ? abandonment : [];

  const hasLetGo = reportOf(world, row, row.node)?.isPrimary === false;
  if (!hasLetGo && !isPrimaryOff(world, row)) return [];

  // Only a person's choice gets here with a copy that may lack writes. The forced promotion makes the other copies diverged.
  const isForced = !isCurrent(world, copy) || disk !== "usable";
  if (isForced) return [promotion(world, id, target, isForced)];

  // An old primary that has let go stays a current peer. One that is off is outdated, because the new primary must not wait for it.
  const mustOutdateOldPrimary = !hasLetGo && copyOn(row, row.node)?.state === "current";
  if (!mustOutdateOldPrimary) return [promotion(world, id, target)];
  return [promotion(world, id, target), events.DrbdCopyMarked.of(id, { node: row.node, state: "outdated" })];
}

export const promotion = (world: World, id: string, node: string, isForced = false): DomainEvent =>
  events.DrbdPromoted.of(id, { node, generation: currentGeneration(world)?.generation ?? 1, isForced });

// What the rows say of a copy's host. Another host of the same name has another incarnation, and does not have the data.

/** Whether the host that has the copy is reachable, and not proven off by a fence. */
export const isPresent = (world: World, { node, incarnation }: DrbdCopy): boolean => isResponding(world, node, incarnation);

/** Whether the host that has the copy is no node any more. A node that is only silent or fenced has not left. */
export const hasLeft = (world: World, { node, incarnation }: DrbdCopy): boolean =>
  findCandidate(world, node)?.incarnation !== incarnation;

/** Whether the primary's host is proven off by a fence, or has left. The end of its instance is proven apart from this. */
export function isPrimaryOff(world: World, row: VolumeRow): boolean {
  const primaryCopy = copyOn(row, row.node);
  if (primaryCopy === undefined) return false;
  return isProven(world, primaryCopy.node, primaryCopy.incarnation) || hasLeft(world, primaryCopy);
}
