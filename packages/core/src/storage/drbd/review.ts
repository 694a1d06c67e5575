/**
 * What follows for a DRBD volume from the rows and its nodes' reports (docs/internals/storage/drbd.md).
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
import { isOpen, migrations } from "../../workloads/migration/state.ts";
import { PlacementStopOrdered } from "../../workloads/placement/events.ts";
import { findCandidate, ineligibility } from "../../workloads/scheduler/eligibility.ts";
import { isResponding, userOfVolume } from "../../workloads/scheduler/volume-failover.ts";
import { findRival } from "../../workloads/scheduler/volume-rival.ts";
import { slotOf } from "../../workloads/spec/storage.ts";
import { wantsInstances, workloads } from "../../workloads/workload/state.ts";
import { volumeJobs } from "../job/state.ts";
import { writerOf, type Volume, type VolumeRow } from "../volume/state.ts";
import * as events from "./events.ts";
import { isAwaited, type CopyState } from "./order.ts";
import { copyOn, isCurrent, isLastCurrent, linkTo, peersOf, reportOf, type DrbdCopy, type DrbdSet } from "./state.ts";

type Events = readonly DomainEvent[];

/** One step at a time: each changes the order, and the next rests on the answers to that. */
export function reviewDrbd(world: World, volume: Volume): Events {
  const { drbd, wanted } = volume.row;
  // An agent that has not reported since a recovery may have newer data than the rows know of.
  if (drbd === undefined || wanted !== "kept" || !isSettled(world) || findRival(world, volume) !== undefined) return [];
  const [step] = drbd.copies.flatMap((copy) => reviewCopy(world, volume, copy) ?? []);
  if (step !== undefined) return [step];
  if (drbd.secondPrimary !== null)
    return isMigratingTo(world, volume, drbd.secondPrimary)
      ? []
      : [events.DrbdSecondPrimaryChanged.of(volume.id, { node: null })];
  return drbd.handover === null ? orderHandover(world, volume) : reviewHandover(world, volume, drbd.handover);
}

export const isPresent = (world: World, { node, incarnation }: DrbdCopy): boolean => isResponding(world, node, incarnation);
export const hasLeft = (world: World, { node, incarnation }: DrbdCopy): boolean =>
  findCandidate(world, node)?.incarnation !== incarnation;

/** Whether the primary's host is proven off, or is no node any more. Its instance's end is proven apart from this. */
export function isPrimaryOff(world: World, row: VolumeRow): boolean {
  const own = copyOn(row, row.node);
  return own !== undefined && (isProven(world, own.node, own.incarnation) || hasLeft(world, own));
}

export const promotion = (world: World, id: string, node: string, isForced = false): DomainEvent =>
  events.DrbdPromoted.of(id, { node, generation: currentGeneration(world)?.generation ?? 1, isForced });

function reviewCopy(world: World, { id, row }: Volume, copy: DrbdCopy): DomainEvent | null {
  const { node } = copy;
  if (hasLeft(world, copy)) {
    // Without its last current copy the row would forget that the primary's is behind, and the instance would start on that.
    if (node === row.node || isLastCurrent(row, node)) return null;
    const hasCounted = copy.trial === undefined && copy.state !== "leaving";
    return events.DrbdCopyRemoved.of(id, { node, ...(hasCounted && { isLost: true }) });
  }
  const own = reportOf(world, row, node);
  if (copy.state === "leaving") return own?.disk === "missing" ? events.DrbdCopyRemoved.of(id, { node }) : null;
  const address = world.get(agents, node)?.row.report?.state.drbd?.address ?? copy.address;
  if (address !== copy.address) return events.DrbdCopyReaddressed.of(id, { node, address });
  const state = (node === row.node ? nextOfPrimary : nextOfPeer)(world, row, copy);
  return state === null ? null : events.DrbdCopyMarked.of(id, { node, state });
}

/** A primary whose own disk has failed goes on through its peers. The last current copy is never outdated. */
function nextOfPrimary(world: World, row: VolumeRow, copy: DrbdCopy): CopyState | null {
  const disk = reportOf(world, row, copy.node)?.disk;
  const current = peersOf(row).filter((peer) => isCurrent(world, peer));
  if (disk === undefined) return null;
  if (copy.state === "current" && disk !== "usable") return current.length > 0 ? "outdated" : null;
  if (copy.state === "current") return isCurrent(world, copy) ? null : "current";
  return current.some(({ node }) => linkTo(world, row, node)?.state === "in-sync") ? "current" : null;
}

function nextOfPeer(world: World, row: VolumeRow, copy: DrbdCopy): CopyState | null {
  const own = reportOf(world, row, copy.node);
  const told = linkTo(world, row, copy.node)?.state;
  // DRBD goes on without all its peers or none. So of three copies, the one that is still in sync is outdated for a moment too.
  const link = told === "in-sync" && reportOf(world, row, row.node)?.needsToBeAlone === true ? "lost" : told;
  if (copy.state === "diverged") return null;
  if (copy.state === "preparing") return own?.disk === "inconsistent" ? "outdated" : null;
  // Only a primary with all the data may leave a peer behind.
  const leads = copyOn(row, row.node)?.state === "current" && reportOf(world, row, row.node)?.disk === "usable";
  const isSplit = link === "split-brain" || own?.links.some((each) => each.node === row.node && each.state === "split-brain");
  if (leads && isSplit === true) return "diverged";
  if (!isAwaited(copy)) return link === "in-sync" && own?.disk === "usable" && copy.trial === undefined ? "returning" : null;
  if (leads && link !== "in-sync") return "outdated";
  // DRBD marks a copy by itself while it catches up, or when it is taken down in order. The primary may die before it reports that.
  if (own !== undefined && own.disk !== "usable" && copyOn(row, row.node)?.state === "current") return "outdated";
  if (copy.state === "current") return isCurrent(world, copy) ? null : "returning";
  return link === "in-sync" ? "current" : null;
}

const isMigratingTo = (world: World, volume: Volume, node: string): boolean =>
  world
    .by(migrations, "instance", `${writerOf(volume)}.${slotOf(volume.id)}`)
    .some(({ row }) => isOpen(row) && row.target.node === node);

/** The current copy that its instance should go on with, because it cannot run on the primary. */
export function findSuccessor(world: World, volume: Volume): DrbdCopy | undefined {
  const { row } = volume;
  const workload = world.get(workloads, writerOf(volume))?.row;
  if (workload === undefined || !wantsInstances(workload)) return undefined;
  const canRun = (copy: DrbdCopy | undefined): boolean => {
    const host = copy?.state === "current" && isPresent(world, copy) ? findCandidate(world, copy.node) : undefined;
    return host !== undefined && ineligibility(host, workload.spec.constraints) === null;
  };
  return canRun(copyOn(row, row.node)) ? undefined : peersOf(row).find((copy) => isCurrent(world, copy) && canRun(copy));
}

function orderHandover(world: World, volume: Volume): Events {
  const { id, row } = volume;
  const successor = findSuccessor(world, volume);
  const user = userOfVolume(world, volume.id);
  if (successor === undefined) return [];
  if (user !== undefined) {
    const own = reportOf(world, row, row.node);
    const cannotStart = own?.disk === "missing" && !own.isPrimary && user.row.stop === null;
    return cannotStart ? [PlacementStopOrdered.of(user.id, { reason: "moved" })] : [];
  }
  const hasJob = world.by(volumeJobs, "volume", id).some((job) => job.row.order?.node === row.node);
  const canEnd = isPrimaryOff(world, row) || (isResponding(world, row.node) && !hasJob);
  return canEnd ? [events.DrbdHandoverOrdered.of(id, { to: successor.node, isChosen: false })] : [];
}

function reviewHandover(world: World, volume: Volume, { to, isChosen }: NonNullable<DrbdSet["handover"]>): Events {
  const { id, row } = volume;
  const abandonment = [events.DrbdHandoverAbandoned.of(volume.id, {})];
  const copy = copyOn(row, to);
  const disk = reportOf(world, row, to)?.disk;
  const stands = isChosen ? copy?.state !== "leaving" : findSuccessor(world, volume)?.node === to;
  if (copy === undefined || !isPresent(world, copy) || !stands || userOfVolume(world, id) !== undefined) return abandonment;
  if (disk === undefined) return [];
  if (disk !== "usable" && !(isChosen && disk === "outdated")) return isChosen ? abandonment : [];
  const hasLetGo = reportOf(world, row, row.node)?.isPrimary === false;
  if (!hasLetGo && !isPrimaryOff(world, row)) return [];
  if (!isCurrent(world, copy) || disk !== "usable") return [promotion(world, id, to, true)];
  // The new primary must not wait for a host that is off.
  const isAwaitedStill = !hasLetGo && copyOn(row, row.node)?.state === "current";
  const outdating = isAwaitedStill ? [events.DrbdCopyMarked.of(id, { node: row.node, state: "outdated" })] : [];
  return [promotion(world, id, to), ...outdating];
}
