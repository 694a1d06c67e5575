/**
 * Decides what people may do with a volume's DRBD copies (resync one, remove one, choose one as the primary), and which of the nodes' reports
 * are recorded (docs/internals/storage.md). The steps that the cluster takes by itself are in review.ts.
 *
 * Invariant: a copy's data is discarded only while the primary is known to have all data. `whyPrimaryUnsure` is that check.
 *
 * `row.node` is the primary, and the other copies are its peers. A copy is `preparing` while its node makes it empty, `outdated` while it may
 * be behind, `returning` when it has caught up, `current` with every acknowledged write, `diverged` after a split brain, and `leaving` while
 * its node deletes it. A copy is on `trial` until the upgrade that added it has verified and adopted it.
 */
import { isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type Decision, type Rejection } from "../../kernel/command.ts";
import { isNewer, type Stamp } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { holderOfThing } from "../../maintenance/operation/state.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { noVolume } from "../../workloads/tenant/tenant-visibility.ts";
import { isResponding, userOfVolume } from "../failover/volume-failover.ts";
import { findRival } from "../failover/volume-rival.ts";
import { volumes, type Volume } from "../volume/state.ts";
import { RemoveVolumeCopy, ResyncVolumeCopy, ReviewDrbd } from "./commands.ts";
import { DrbdCopyMarked, DrbdCopyRemoved, DrbdCopyReported, DrbdHandoverAbandoned, DrbdHandoverOrdered } from "./events.ts";
import type { DrbdReport } from "./order.ts";
import { hasLeft, isPresent, isPrimaryOff, reviewDrbd } from "./review.ts";
import { copyOn, isCurrent, reportOf } from "./state.ts";
import type { DrbdCopy } from "../volume/row.ts";
import { stopTargetOf } from "../../workloads/placement/stop-target.ts";
import { fenceAdvice } from "../../workloads/placement/fence-progress.ts";
import { nameOfWorkload, nameOfVolume } from "../../workloads/names/resolve.ts";

/** A copy other than the primary's, with its volume. */
interface Peer {
  readonly volume: Volume;
  readonly copy: DrbdCopy;
}

export const drbdRules = [
  ReviewDrbd.decidedBy((world, { id }) => {
    const volume = world.get(volumes, id);
    return volume === undefined ? nothing : { events: reviewDrbd(world, volume) };
  }),
  ResyncVolumeCopy.decidedBy((world, { id, node }) => decideResync(world, id, node)),
  RemoveVolumeCopy.decidedBy((world, { id, node }) => decideRemoval(world, id, node)),
];

/** `aether volume resync`: the copy becomes `preparing`, so that its node discards its data and the primary fills it again. */
function decideResync(world: World, id: string, node: string): Decision {
  const peer = findChangeablePeer(world, id, node);
  if ("rejected" in peer) return peer;
  const { volume, copy } = peer;

  if (copy.state === "preparing") return nothing;
  const name = nameOfVolume(world, id);
  if (copy.trial !== undefined) return reject("conflict", `the copy of ${name} on ${node} is not adopted`, showHint(world, id));
  if (copy.state !== "outdated" && copy.state !== "diverged")
    return reject("conflict", `the copy of ${name} on ${node} is ${copy.state}`, showHint(world, id));

  const doubt = whyPrimaryUnsure(world, volume);
  if (doubt !== null) return mustStay(world, id, node, doubt, showHint(world, id));
  return { events: [DrbdCopyMarked.of(id, { node, state: "preparing" })] };
}

/** `aether volume remove --copy`. */
function decideRemoval(world: World, id: string, node: string): Decision {
  // A copy whose node has left the cluster is remembered in `lostCopies`. Its removal only clears that note, so it needs no check.
  const row = world.get(volumes, id)?.row;
  const isLostCopy = row?.lostCopies?.includes(node) === true && copyOn(row, node) === undefined;
  if (isLostCopy) return { events: [DrbdCopyRemoved.of(id, { node })] };

  const peer = findChangeablePeer(world, id, node);
  if ("rejected" in peer) return peer;
  // `isPresent`: the host that has the copy is reachable, and is not proven off.
  return isPresent(world, peer.copy) ? orderDeletion(world, peer) : giveUpSilentCopy(world, peer);
}

/** The copy becomes `leaving`. review.ts takes it out of the row once its node has reported the deletion. */
function orderDeletion(world: World, { volume, copy }: Peer): Decision {
  const { id } = volume;
  const doubt = whyPrimaryUnsure(world, volume);
  if (doubt !== null) return mustStay(world, id, copy.node, doubt, showHint(world, id));
  if (copy.state === "leaving") return nothing;
  return { events: [DrbdCopyMarked.of(id, { node: copy.node, state: "leaving" })] };
}

/**
 * A silent node's copy leaves the row at once, and its data stays on the node. No deletion is ordered, because the node might obey that order
 * later, when its copy has become the last one.
 */
function giveUpSilentCopy(world: World, { volume, copy }: Peer): Decision {
  const { id } = volume;
  const { node } = copy;
  const removal = { events: [DrbdCopyRemoved.of(id, { node })] };

  // The cluster has no way back to a copy that is being deleted, or whose node has left. So the primary's state does not matter then.
  if (copy.state === "leaving" || hasLeft(world, copy)) return removal;
  // Any other copy could still be needed, and the cluster can never go back to one that was given up.
  const doubt = whyPrimaryUnsure(world, volume);
  if (doubt === null) return removal;
  return mustStay(world, id, node, doubt, `if that node is dead, first: aether node shutdown ${node} --force --reason TEXT`);
}

/** Why another copy's data must not be discarded now, as a clause, or null. */
export function whyPrimaryUnsure(world: World, volume: Volume): string | null {
  const { row } = volume;
  const primaryCopy = copyOn(row, row.node);
  // After a recovery, an agent that has not reported yet may have newer data, and a rival is a node which claims that it has.
  if (!isSettled(world) || findRival(world, volume) !== undefined) return "a recovery has left its newest data in doubt";
  if (!isResponding(world, row.node, primaryCopy?.incarnation)) return `its primary ${row.node} does not answer`;
  if (row.drbd?.handover != null) return `it is moving to ${row.drbd.handover.to}`;
  // A volume with one copy has no list of copies, and no reports.
  if (primaryCopy === undefined) return null;
  // The primary's last report counts even if it answers an earlier order. The next follows in a moment, and a person should not have to retry.
  const isGood = primaryCopy.state === "current" && primaryCopy.report?.state.disk === "usable";
  return isGood ? null : `the copy on its primary ${row.node} is not known to be good`;
}

/**
 * `aether volume choose`: a person makes the node the primary. This orders a handover, and review.ts promotes the node once the old primary
 * has let go. If the chosen copy is not current, the other copies then count as diverged, and keep their data.
 */
export function chooseCopy(world: World, volume: Volume, node: string): Decision {
  const { id, row } = volume;
  const copy = findCopy(world, volume, node);
  if ("rejected" in copy) return copy;
  if (!isSettled(world)) return unsettledRefusal();

  // The choice of a good primary takes back a person's earlier choice of another node. A handover that the cluster has ordered goes on.
  const isGoodPrimary = node === row.node && isCurrent(world, copy) && copy.report?.state.disk === "usable";
  if (isGoodPrimary) {
    const hasEarlierChoice = row.drbd?.handover?.isChosen === true;
    return hasEarlierChoice ? { events: [DrbdHandoverAbandoned.of(id, {})] } : nothing;
  }

  if (!isPresent(world, copy)) return reject("conflict", `${node} does not answer`, `see: aether node show ${node}`);
  const name = nameOfVolume(world, id);
  if (!hasCompleteData(copy))
    return reject("conflict", `the copy of ${name} on ${node} is incomplete, or its disk has failed`, showHint(world, id));

  // A primary that responds will let go by itself. A silent one must be proven off by a fence, or have left the cluster.
  const primaryMayStillWrite = !isResponding(world, row.node) && !isPrimaryOff(world, row);
  if (primaryMayStillWrite)
    return reject("conflict", `nothing proves that ${row.node} has stopped writing to ${name}`, fenceAdvice(world, row.node));
  const placement = userOfVolume(world, id);
  if (placement !== undefined)
    return reject(
      "conflict",
      `${placement.id} may be using volume ${name}`,
      `first: aether workload stop ${nameOfWorkload(world, stopTargetOf(world, placement))}`,
    );

  return { events: [DrbdHandoverOrdered.of(id, { to: node, isChosen: true })] };
}

/** A copy that is outdated or diverged may lack the newest writes, but it is complete, so a person may choose it. */
function hasCompleteData({ state, report }: DrbdCopy): boolean {
  if (state === "preparing" || state === "leaving") return false;
  const disk = report?.state.disk;
  return disk === "usable" || disk === "outdated";
}

/** Records a node's report about its copy. A report that does not count is ignored, not refused. */
export function recordDrbdReport(world: World, { id, row }: Volume, node: string, stamp: Stamp, report: DrbdReport): Decision {
  const copy = copyOn(row, node);
  // Another host of the same name has another incarnation, and does not have the data.
  if (copy === undefined || findCandidate(world, node)?.incarnation !== copy.incarnation) return nothing;
  if (row.wanted !== "kept") return nothing;

  const answersPresentOrder = report.index === row.index;
  if (!answersPresentOrder || !isNewer(stamp, copy.report?.stamp)) return nothing;
  const isRecordedAlready = isSameJson(reportOf(world, row, node) ?? null, report);
  if (isRecordedAlready) return nothing;
  return { events: [DrbdCopyReported.of(id, { node, stamp, state: report })] };
}

/** The checks that a resync and a removal share. Neither applies to the primary's copy, or while an operation holds the volume. */
function findChangeablePeer(world: World, id: string, node: string): Peer | Rejection {
  const volume = world.get(volumes, id);
  if (volume === undefined) return noVolume(id);
  const copy = findCopy(world, volume, node);
  if ("rejected" in copy) return copy;
  const name = nameOfVolume(world, id);
  if (node === volume.row.node)
    return reject(
      "conflict",
      `${node} is the primary of ${name}`,
      `to go on with another copy: aether volume choose ${name} NODE`,
    );
  const operation = holderOfThing(world, `volume/${id}`);
  if (operation !== undefined)
    return reject("conflict", `operation ${operation} holds ${name}`, `see: aether operation show ${operation}`);
  return { volume, copy };
}

function findCopy(world: World, { id, row }: Volume, node: string): DrbdCopy | Rejection {
  const name = nameOfVolume(world, id);
  if (row.wanted !== "kept") return reject("conflict", `volume ${name} is being deleted`, showHint(world, id));
  return copyOn(row, node) ?? reject("not_found", `${name} has no synchronous copy on ${node}`, showHint(world, id));
}

const mustStay = (world: World, id: string, node: string, doubt: string, hint: string): Rejection =>
  reject("conflict", `the copy of ${nameOfVolume(world, id)} on ${node} must stay: ${doubt}`, hint);

const showHint = (world: World, id: string): string => `see: aether volume show ${nameOfVolume(world, id)}`;
