/**
 * The rules of jobs on volumes: snapshots, backups, verifications, lists and restores. They are here and not in job/, because they read
 * placements and catalogs. A catalog holds what nodes have reported of a volume's backups and snapshots. A job that replaces data first
 * stages it beside the volume, and then swaps it in. `parentOf` gives a volume's instance, WORKLOAD.SLOT.
 */
import { agents } from "../../cluster/agent/state.ts";
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { noReservation, plus } from "../../workloads/bid/protocol.ts";
import { isSettled, unsettledRefusal } from "../../cluster/generation/state.ts";
import { reject, nothing, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { findCandidate, ineligibility, mismatch } from "../../workloads/scheduler/eligibility.ts";
import { listInstances, unlistedInstances, type Workload } from "../../workloads/scheduler/instances.ts";
import { sumAccount } from "../../workloads/scheduler/ledger.ts";
import { quotaExcess } from "../../workloads/scheduler/tenant-quota.ts";
import { isResponding, workloadOfVolume } from "../../workloads/scheduler/volume-failover.ts";
import { visibleWorkload, noVolume } from "../../workloads/scheduler/tenant-visibility.ts";
import { readerRefusal } from "../../workloads/scheduler/volume-claims.ts";
import { specRefusal } from "../../workloads/tenant/policy.ts";
import * as commands from "../job/commands.ts";
import { VolumeJobCancelOrdered, VolumeJobEnded, VolumeJobProgressed, VolumeJobStaged } from "../job/events.ts";
import { ownSnapshotsMax, snapshotsMax } from "../job/limits.ts";
import type { JobTask, Outcome, Snapshot } from "../job/shapes.ts";
import { isOpen, parentOf, replacedBy, replacesData, usesRepository, volumeJobs, type VolumeJob } from "../job/state.ts";
import { snapshotNameOf, vmSnapshots } from "../vm-snapshot/state.ts";
import { VolumeReplicaDropped } from "../volume/events.ts";
import { volumes } from "../volume/state.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { endBlankJob, isBlankVolume, listSnapshotsOn } from "./blank-snapshots.ts";
import { inOrderOfAge } from "./dates.ts";
import { award, planDispatch, isTooOld } from "./dispatch.ts";
import * as events from "./events.ts";
import { placements } from "../../workloads/placement/state.ts";
import { isShared, isStandalone } from "../../workloads/spec/storage.ts";
import { listKeptData } from "./replaced-data.ts";
import { cancellation, endJob, failure, jobId, jobsOf, request, reviewVolume } from "./review.ts";
import { catalogOf } from "./state.ts";
import { declarationOf, maySeeVolume, needsData, resolveBackupPolicy, listSnapshots } from "./target.ts";
import { disksWith, isVmJob, vmJobFault } from "./vm-jobs.ts";
import { noteWorkingPassword } from "./working-password.ts";
import { peersOf } from "../drbd/state.ts";

const openMax = 16;

export const noJob = (id: string): Rejection => reject("not_found", `there is no job ${id}`, "see: aether volume job list");

export const volumeJobRules = [
  commands.RequestVolumeJob.decidedBy((world, { id, task }, context) => {
    const workload = visibleWorkload(world, context.actor, workloadOfVolume(world, id));
    if (!maySeeVolume(world, context.actor, id)) return noVolume(id);
    const isFromOtherVolume = task.kind === "restore" && task.from !== id;
    const refusal =
      actorRefusal(world, context) ??
      // Only who may declare the workload may choose what its volume holds.
      (isFromOtherVolume && workload ? specRefusal(world, context.actor, workload.row.spec) : null) ??
      wholeMachineRefusal(world, id, task) ??
      taskRefusal(world, workload, id, task) ??
      queueRefusal(world, id, task);
    if (refusal !== null) return refusal;
    const open = world.by(volumeJobs, "instance", parentOf(id));
    // A restore or a list cancels jobs on a node that does not respond. A restore also cancels a running verification.
    const isInTheWay = ({ row }: VolumeJob): boolean =>
      row.node !== null &&
      !replacesData(row.task) &&
      !row.cancelling &&
      (!isResponding(world, row.node) || (replacesData(task) && row.task.kind === "verify"));
    const job = jobId(id, context.bits);
    const cancelled = replacesData(task) || task.kind === "list" ? open.filter(isInTheWay) : [];
    const requested = [request(world, job, task), ...endBlankJob(world, id, job, task, context.at)];
    return {
      events: [...cancelled.map((each) => VolumeJobCancelOrdered.of(each.id, {})), ...requested],
      answer: { job },
    };
  }),
  commands.CancelVolumeJob.decidedBy((world, { id }, context) => {
    const job = world.get(volumeJobs, id);
    if (job === undefined || !sees(context.actor, job.row.tenant)) return noJob(id);
    const { row } = job;
    const refusal = actorRefusal(world, context);
    if (refusal !== null) return refusal;
    if (row.cancelling || row.state === "cancelled") return nothing;
    if (!isOpen(row)) return reject("conflict", `job ${id} has ${row.state}`, `see: aether volume job list ${row.volume}`);
    if (row.state === "swapping")
      return reject(
        "conflict",
        `${row.node} is replacing the data`,
        `if it is dead: aether fence start ${row.node} --reason TEXT`,
      );
    return { events: row.state === "queued" ? endJob(world, job, cancellation(id)) : [VolumeJobCancelOrdered.of(id, {})] };
  }),
  commands.ReportVolumeJob.decidedBy((world, { id, stamp, state }, { actor, at, bits }) => {
    const job = world.get(volumeJobs, id);
    // A receipt counts only from the node, and the incarnation of it, that got the newest order.
    if (job?.row.order?.node !== actor.name || job.row.order.index !== state.index) return nothing;
    const { row } = job;
    if (findCandidate(world, actor.name)?.incarnation !== row.order?.incarnation) return nothing;
    if ("outcome" in state) {
      const fault = isVmJob(row) && row.task.kind === "snapshot" ? vmJobFault(world, row) : null;
      const { backups } = state.outcome;
      const sorted = backups && { backups: inOrderOfAge(backups, catalogOf(world, row.volume).backups, at) };
      const outcome = { ...(fault !== null && { fault }), ...state.outcome, ...sorted };
      return { events: [...endingEvents(world, job, outcome, bits), ...listKeptData(world, row, outcome, at)] };
    }
    if ("staged" in state)
      return row.state === "running" && replacedBy(row).length > 0 ? { events: [VolumeJobStaged.of(id, {})] } : nothing;
    return isNewer(stamp, row.report?.stamp)
      ? { events: [VolumeJobProgressed.of(id, { stamp, progress: state.progress })] }
      : nothing;
  }),
  commands.ReviewVolumeJobs.decidedBy((world, { id }, { at, bits }) => ({ events: reviewVolume(world, id, at, bits) })),
  commands.AssignVolumeJob.decidedBy((world, { id, bids }) => {
    const job = world.get(volumeJobs, id);
    const isDue = job?.row.state === "queued" && isSettled(world) && "among" in planDispatch(world, job);
    if (!isDue) return nothing;
    const [event] = award(world, job, bids);
    // A clone that waited for room would hold up the backups of its source.
    if (job.row.vm !== undefined && event !== undefined && "why" in event && Object.values(bids).every(isBidAnswer))
      return { events: endJob(world, job, failure(id, String(event["why"]))) };
    return event === undefined ? nothing : { events: [event] };
  }),
];

export function queueRefusal(world: World, id: string, task: JobTask): Rejection | null {
  const open = world.by(volumeJobs, "instance", parentOf(id));
  if (open.length >= openMax) return reject("too_large", `${openMax} jobs wait already`, `see: aether volume job list ${id}`);
  const rival = open.find(({ row }) => replacedBy(row).includes(id) && !row.cancelling);
  return rival !== undefined && replacesData(task)
    ? reject("conflict", `${id} is being restored already`, `wait, or: aether volume job cancel ${rival.id}`)
    : null;
}

/** Refuses for one volume what only goes for all disks of a machine. */
function wholeMachineRefusal(world: World, id: string, task: JobTask): Rejection | null {
  if (task.kind === "clone")
    return reject("invalid", "a clone comes with its machine or volume", "see: aether workload clone --help");
  if (task.kind !== "remove-snapshot") return null;
  const whole = world
    .by(vmSnapshots, "volume", id)
    .find((each) => snapshotNameOf(each.id) === task.name && disksWith(world, each).includes(id));
  if (whole === undefined) return null;
  return reject(
    "conflict",
    `${task.name} is a snapshot of the whole machine`,
    `to remove it from all disks: aether workload snapshot remove ${parentOf(whole.id)} ${task.name}`,
  );
}

export function taskRefusal(world: World, workload: Workload | undefined, id: string, task: JobTask): Rejection | null {
  const row = world.get(volumes, id)?.row;
  const machine = row?.attachedTo ?? world.by(placements, "disk", id)[0]?.id;
  if (replacesData(task) && machine !== undefined)
    return reject("conflict", `${id} is attached to ${machine}`, `first: aether volume detach ${id}`);
  // The new data takes the place of the logical volume below DRBD, where no peer would see it.
  const [peer] = replacesData(task) && row !== undefined ? peersOf(row) : [];
  if (peer !== undefined)
    return reject(
      "conflict",
      `${id} is restored only while it has one copy`,
      `first: aether volume remove ${id} --copy ${peer.node}`,
    );
  if (workload === undefined)
    return usesRepository(task)
      ? reject("conflict", `${id} has no workload, and so no repository`, "attach it to a machine whose file has [backup]")
      : dataRefusal(world, id, task);
  const instances = listInstances(world, workload);
  const isDeclared = [...instances, ...unlistedInstances(workload.row.spec, instances)].some(
    ({ slot, inSpec }) => inSpec && `${workload.id}.${slot}` === parentOf(id),
  );
  if (row === undefined && (needsData(task) || !isDeclared || declarationOf(world, id) === undefined)) return noVolume(id);
  if (workload.row.wanted === "purged") return reject("conflict", `workload ${workload.id} is being purged`);
  if (usesRepository(task) && resolveBackupPolicy(world, id, task).repository === undefined)
    return reject("conflict", `workload ${workload.id} has no repository`, "add repository and password to [backup] in its file");
  if (replacesData(task) && !isSettled(world)) return unsettledRefusal();
  const readers = replacesData(task) ? readerRefusal(world, [world.get(volumes, id) ?? []].flat()) : null;
  if (readers !== null) return readers;
  const old = replacesData(task) && isShared(row?.driver ?? "") ? oldAgentRefusal(world, workload, id) : null;
  if (old !== null) return old;
  if (task.kind === "restore") return restoreRefusal(world, workload, id, task.node);
  return needsData(task) ? dataRefusal(world, id, task) : null;
}

function dataRefusal(world: World, id: string, task: JobTask): Rejection | null {
  const row = world.get(volumes, id)?.row;
  const user = isStandalone(id) ? `volume show ${id}` : `workload show ${workloadOfVolume(world, id)}`;
  if (row?.wanted !== "kept") return reject("conflict", `volume ${id} is being deleted`);
  const needsNoData = task.kind === "snapshot" ? isBlankVolume(world, id) : task.kind === "remove-snapshot" && isStandalone(id);
  if (!row.used && !needsNoData) return reject("conflict", `volume ${id} has no data yet`, `see: aether ${user}`);
  if (task.kind === "backup") return null;
  const snapshots = listSnapshots(world, id);
  const hint = `see: aether volume backup list ${id}`;
  const exists = snapshots.some(({ name }) => "name" in task && name === task.name);
  if (task.kind === "rollback" && snapshots.some(({ name, blank }) => blank && name === task.name))
    return reject("conflict", `${id} had no data when ${task.name} was taken`, "make a new volume instead");
  if (task.kind !== "snapshot") return exists ? null : reject("not_found", `${id} has no such snapshot`, hint);
  if (exists || jobsOf(world, id).some((job) => isOpen(job.row) && "name" in job.row.task && job.row.task.name === task.name))
    return reject("conflict", `${id} has a snapshot ${task.name} already`, "choose another name");
  return snapshots.filter(({ scheduled }) => !scheduled).length < ownSnapshotsMax
    ? null
    : reject("too_large", `${id} has ${ownSnapshotsMax} snapshots`, `first: aether volume remove ${id} --snapshot NAME`);
}

/**
 * Refuses a restore while an agent older than 0.4.0 could get the volume. It would not finish a swap that a crash has cut short, but write
 * to the old data, which the next agent then replaces.
 */
function oldAgentRefusal(world: World, { row: { spec } }: Workload, id: string): Rejection | null {
  for (const { id: node } of world.all(agents)) {
    const candidate = findCandidate(world, node);
    if (
      candidate !== undefined &&
      isTooOld(world, node) &&
      isResponding(world, node) &&
      ineligibility(candidate, spec.constraints) === null
    )
      return reject(
        "conflict",
        `${node} could get ${id}, and its agent is older than 0.4.0`,
        `upgrade it, or: aether node drain ${node}`,
      );
  }
  return null;
}

function restoreRefusal(
  world: World,
  { id: name, row: { spec } }: Workload,
  id: string,
  node: string | undefined,
): Rejection | null {
  const declared = declarationOf(world, id);
  const row = world.get(volumes, id)?.row;
  if (declared === undefined) return reject("conflict", `workload ${name} no longer has this volume`, "add it to [[volumes]]");
  if (spec.type === "daemon") {
    // A daemon's slot is the name of its node.
    const slot = parentOf(id).slice(name.length + 1);
    if (node === undefined ? row === undefined || !isResponding(world, slot) : node !== slot)
      return reject(
        "conflict",
        `the volume of a daemon stays on ${slot}`,
        `add --node ${slot}, or restore another with --from-volume ${id}`,
      );
  }
  if (node !== undefined) {
    const candidate = findCandidate(world, node);
    if (candidate === undefined) return reject("not_found", `there is no node ${node} with an agent`, "see: aether node list");
    const why = mismatch(candidate, spec.constraints);
    if (why !== null) return reject("conflict", `${node} cannot run ${name} (${why})`, "choose another node, or change the file");
  }
  // Only a volume that does not exist yet adds to its tenant's quota.
  if (row !== undefined || spec.tenant === undefined) return null;
  const { reserved, instances } = sumAccount(world, "tenant", spec.tenant);
  const demand = { ...noReservation, diskBytes: declared.sizeBytes };
  const excess = quotaExcess(world, spec.tenant, { reserved: plus(reserved, demand), instances });
  return excess && reject("conflict", `with this volume, ${excess.detail}`, `see: aether tenant show ${spec.tenant}`);
}

/** The job's end, what it adds to the catalog, and the upkeep that follows a backup. */
function endingEvents(world: World, ended: VolumeJob, outcome: Outcome, bits: string): readonly DomainEvent[] {
  const { row } = ended;
  const { volume, task, order, dueAt } = row;
  const { backup, backups, snapshot, snapshots, verifiedPercent, fault } = outcome;
  const at = row.startedAt ?? 0;
  const location = order?.policy.repository?.location;
  const state = fault === undefined ? "succeeded" : row.cancelling ? "cancelled" : "failed";
  const { backups: _backups, snapshots: _snapshots, ...short } = outcome;
  const recorded = [
    ...endJob(world, ended, VolumeJobEnded.of(ended.id, { state, outcome: task.kind === "list" ? outcome : short })),
  ];
  // A replica that was assigned during the swap may have copied the old data.
  for (const id of row.state === "swapping" ? replacedBy(row) : [])
    if (world.get(volumes, id)?.row.replica != null) recorded.push(VolumeReplicaDropped.of(id, { unwanted: false }));
  if (row.vm !== undefined) return recorded;
  if (snapshots !== undefined) {
    const known = listSnapshots(world, volume).filter(({ name }) => name !== snapshot?.name);
    const size = order !== null && isStandalone(volume) ? { sizeBytes: order.sizeBytes } : {};
    const all: readonly Snapshot[] = [...known, ...(snapshot ? [{ ...snapshot, at, scheduled: dueAt !== null, ...size }] : [])];
    const present = all.filter(({ name, blank }) => blank === true || snapshots.includes(name)).slice(-snapshotsMax);
    recorded.push(listSnapshotsOn(volume, isShared(order?.driver ?? "") ? null : row.node, present));
  }
  if (location === undefined) return recorded;
  recorded.push(...noteWorkingPassword(world, row, outcome));
  if (backups !== undefined && (task.kind !== "list" || task.from === volume))
    recorded.push(events.VolumeBackupsListed.of(volume, { location, backups }));
  if (verifiedPercent !== undefined) recorded.push(events.VolumeBackupsVerified.of(volume, { percent: verifiedPercent }));
  if (backup === undefined) return recorded;
  const { addedBytes: _added, ...made } = backup;
  recorded.push(events.VolumeBackedUp.of(volume, { location, backup: { ...made, at } }));
  if (!jobsOf(world, volume).some((job) => job.row.state === "queued" && "upkeep" in job.row.task))
    recorded.push(request(world, jobId(volume, bits), { kind: "verify", upkeep: true }));
  return recorded;
}
