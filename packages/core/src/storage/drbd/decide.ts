/** What persons may do with a volume's DRBD copies, and their nodes' reports. Invariant: data is discarded only while the primary has it all. */
import { isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject, type Decision, type Rejection } from "../../kernel/command.ts";
import { isNewer, type Stamp } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { holderOfThing } from "../../maintenance/operation/state.ts";
import { findCandidate } from "../../workloads/scheduler/eligibility.ts";
import { noVolume } from "../../workloads/scheduler/tenant-visibility.ts";
import { isResponding, userOfVolume } from "../../workloads/scheduler/volume-failover.ts";
import { findRival } from "../../workloads/scheduler/volume-rival.ts";
import { volumes, type Volume } from "../volume/state.ts";
import { RemoveVolumeCopy, ResyncVolumeCopy, ReviewDrbd } from "./commands.ts";
import * as events from "./events.ts";
import type { DrbdReport } from "./order.ts";
import { hasLeft, isPresent, isPrimaryOff, reviewDrbd } from "./review.ts";
import { copyOn, isCurrent, reportOf, type DrbdCopy } from "./state.ts";

export const drbdRules = [
  ReviewDrbd.decidedBy((world, { id }) => {
    const volume = world.get(volumes, id);
    return volume === undefined ? nothing : { events: reviewDrbd(world, volume) };
  }),
  ResyncVolumeCopy.decidedBy((world, { id, node }) => withPeer(world, id, node, orderResync)),
  RemoveVolumeCopy.decidedBy((world, { id, node }) => {
    const row = world.get(volumes, id)?.row;
    const isLost = row?.lostCopies?.includes(node) === true && copyOn(row, node) === undefined;
    return isLost ? { events: [events.DrbdCopyRemoved.of(id, { node })] } : withPeer(world, id, node, orderRemoval);
  }),
];

const showHint = (id: string): string => `see: aether volume show ${id}`;

export function recordDrbdReport(world: World, { id, row }: Volume, node: string, stamp: Stamp, state: DrbdReport): Decision {
  const copy = copyOn(row, node);
  if (copy === undefined || findCandidate(world, node)?.incarnation !== copy.incarnation) return nothing;
  if (row.wanted !== "kept" || state.index !== row.index || !isNewer(stamp, copy.report?.stamp)) return nothing;
  return isSameJson(reportOf(world, row, node) ?? null, state)
    ? nothing
    : { events: [events.DrbdCopyReported.of(id, { node, stamp, state })] };
}

/** Why another copy's data must not be discarded now, as a clause, or null. */
export function whyPrimaryUnsure(world: World, volume: Volume): string | null {
  const { row } = volume;
  const own = copyOn(volume.row, volume.row.node);
  if (!isSettled(world) || findRival(world, volume) !== undefined) return "a recovery has left its newest data in doubt";
  if (!isResponding(world, row.node, own?.incarnation)) return `its primary ${row.node} does not answer`;
  if (row.drbd?.handover != null) return `it is moving to ${row.drbd.handover.to}`;
  // The last report will do: one to the present order follows within a moment, and a person should not have to try again.
  const isGood = own === undefined || (own.state === "current" && own.report?.state.disk === "usable");
  return isGood ? null : `the copy on its primary ${row.node} is not known to be good`;
}

function withPeer(world: World, id: string, node: string, decide: typeof orderResync): Decision {
  const volume = world.get(volumes, id);
  if (volume === undefined) return noVolume(id);
  const copy = findCopy(volume, node);
  if ("rejected" in copy) return copy;
  if (node === volume.row.node)
    return reject("conflict", `${node} is the primary of ${id}`, `to go on with another copy: aether volume choose ${id} NODE`);
  const operation = holderOfThing(world, `volume/${id}`);
  if (operation !== undefined)
    return reject("conflict", `operation ${operation} holds ${id}`, `see: aether operation show ${operation}`);
  return decide(world, volume, copy);
}

function findCopy({ id, row }: Volume, node: string): DrbdCopy | Rejection {
  if (row.wanted !== "kept") return reject("conflict", `volume ${id} is being deleted`, showHint(id));
  return copyOn(row, node) ?? reject("not_found", `${id} has no synchronous copy on ${node}`, showHint(id));
}

function orderResync(world: World, volume: Volume, { node, state, trial }: DrbdCopy): Decision {
  const { id } = volume;
  const why = whyPrimaryUnsure(world, volume);
  if (state === "preparing") return nothing;
  if (trial !== undefined || (state !== "outdated" && state !== "diverged"))
    return reject("conflict", `the copy of ${id} on ${node} is ${trial === undefined ? state : "not adopted"}`, showHint(id));
  if (why !== null) return reject("conflict", `the copy of ${id} on ${node} must stay: ${why}`, showHint(id));
  return { events: [events.DrbdCopyMarked.of(id, { node, state: "preparing" })] };
}

/**
 * A silent node's copy is given up and not deleted, since its node could obey when that is the last one. The cluster could never go back
 * to it, so that needs a good primary too, unless the node has left.
 */
function orderRemoval(world: World, volume: Volume, copy: DrbdCopy): Decision {
  const { id } = volume;
  const { node } = copy;
  const why = whyPrimaryUnsure(world, volume);
  const isSilent = !isPresent(world, copy);
  if (isSilent && (why === null || copy.state === "leaving" || hasLeft(world, copy)))
    return { events: [events.DrbdCopyRemoved.of(id, { node })] };
  const hint = isSilent ? `if that node is dead, first: aether node shutdown ${node} --force --reason TEXT` : showHint(id);
  if (why !== null) return reject("conflict", `the copy of ${id} on ${node} must stay: ${why}`, hint);
  return copy.state === "leaving" ? nothing : { events: [events.DrbdCopyMarked.of(id, { node, state: "leaving" })] };
}

/** A person makes the node the primary. If its copy is not current, the others count as diverged, and keep their data. */
export function chooseCopy(world: World, volume: Volume, node: string): Decision {
  const { id, row } = volume;
  const copy = findCopy(volume, node);
  const user = userOfVolume(world, volume.id);
  if ("rejected" in copy) return copy;
  if (!isSettled(world)) return unsettledRefusal();
  if (node === row.node && isCurrent(world, copy) && copy.report?.state.disk === "usable")
    return row.drbd?.handover?.isChosen === true ? { events: [events.DrbdHandoverAbandoned.of(id, {})] } : nothing;
  if (!isPresent(world, copy)) return reject("conflict", `${node} does not answer`, `see: aether node show ${node}`);
  const hasData = copy.state !== "preparing" && copy.state !== "leaving" && /usable|outdated/.test(copy.report?.state.disk ?? "");
  if (!hasData) return reject("conflict", `the copy of ${id} on ${node} is incomplete, or its disk has failed`, showHint(id));
  if (!isResponding(world, row.node) && !isPrimaryOff(world, row))
    return reject(
      "conflict",
      `nothing proves that ${row.node} has stopped writing to ${id}`,
      `first: aether fence start ${row.node} --reason TEXT`,
    );
  if (user !== undefined)
    return reject("conflict", `${user.id} may be using volume ${id}`, `first: aether workload stop ${user.row.workload}`);
  return { events: [events.DrbdHandoverOrdered.of(id, { to: node, isChosen: true })] };
}
