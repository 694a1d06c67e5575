/**
 * The next step for a volume's jobs and schedules that follows from the rows alone (docs/internals/storage/volume-backups.md).
 *
 * Invariant: a restore replaces data only after it is staged (verified, beside the volume), and no instance can still write or read
 * the volume. A restore that was requested before a recovery fails, since it may have run already.
 */
import { isProven } from "../../fencing/fence/state.ts";
import { currentGeneration, generationId, generations, isSettled } from "../../cluster/generation/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { snapshotPolicyOf } from "../../sites/profile/state.ts";
import { findCandidate } from "../../workloads/scheduler/eligibility.ts";
import { isResponding, userOfVolume, workloadOfVolume } from "../../workloads/scheduler/volume-failover.ts";
import { readerRefusal } from "../../workloads/scheduler/volume-claims.ts";
import * as jobEvents from "../job/events.ts";
import { faultCharsMax } from "../job/limits.ts";
import type { JobTask } from "../job/shapes.ts";
import { VolumeBound, VolumeLocated, VolumeReplicaDropped, VolumeRestored } from "../volume/events.ts";
import { copyTargetsOf, isOpen, parentOf, replacedBy, usesRepository, volumeJobs, type VolumeJob } from "../job/state.ts";
import { entryOfVolume, specOfVolume } from "../volume/replicas.ts";
import { volumes } from "../volume/state.ts";
import { nextDueTime } from "../../workloads/spec/schedule.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { planDispatch, orderOn } from "./dispatch.ts";
import { VolumeBackupsForgotten, VolumeScheduleAdvanced, VolumeSnapshotsListed } from "./events.ts";
import { snapshotToDrop } from "./low-pools.ts";
import { findExpired } from "./replaced-data.ts";
import { snapshotExcess } from "./snapshot-quota.ts";
import { catalogOf, catalogs, isOfWorkload } from "./state.ts";
import { declarationOf, isBeingDeletedOn, needsData, resolveBackupPolicy, listSnapshots } from "./target.ts";
import { isVmJob, vmCommitEvents, vmEndEvents, vmJobFault } from "./vm-jobs.ts";

type Events = readonly DomainEvent[];

const endedKept = 12;
/** Due times further behind are merged into one job. */
const backlogMs = 3_600_000;

export const jobId = (volume: string, bits: string): string => `${volume}.${bits.slice(0, 8)}`;

/** Oldest first. */
export const jobsOf = (world: World, volume: string): readonly VolumeJob[] =>
  world.by(volumeJobs, "volume", volume).toSorted((a, b) => a.row.requested.index - b.row.requested.index);

/**
 * The events of the first step that has any, or none. Nothing is done after a recovery until all agents have reported. `bits` name a new
 * job.
 */
export function reviewVolume(world: World, volume: string, now: number, bits: string): Events {
  if (!isSettled(world)) return [];
  const jobs = jobsOf(world, volume);
  const steps = [
    ...jobs.map((job) => () => planJobStep(world, job)),
    () => tidy(world, volume, jobs),
    () => relievePool(world, volume, jobs, now, bits),
    () => expireKeptData(world, volume, jobs, now, bits),
    () => advanceSchedule(world, volume, "backup", now, bits),
    () => advanceSchedule(world, volume, "snapshot", now, bits),
  ];
  for (const step of steps) {
    const events = step();
    if (events.length > 0) return events;
  }
  return [];
}

type Ended = typeof jobEvents.VolumeJobEnded.Type;

export const failure = (id: string, fault: string): Ended =>
  jobEvents.VolumeJobEnded.of(id, { state: "failed", outcome: { fault: fault.slice(0, faultCharsMax) } });
export const cancellation = (id: string): Ended => jobEvents.VolumeJobEnded.of(id, { state: "cancelled", outcome: {} });

/** The end of a job, with what follows from it for a machine. */
export const endJob = (world: World, { row }: VolumeJob, ended: Ended): Events => [
  ended,
  ...(isVmJob(row) ? vmEndEvents(world, row, ended.outcome, ended.state === "succeeded") : []),
];

function planJobStep(world: World, job: VolumeJob): Events {
  const { id, row } = job;
  if (!isOpen(row)) return [];
  // A snapshot that is being taken is checked with its receipt. Given up earlier, it could stay on the disks and in no catalog.
  const isTaking = row.task.kind === "snapshot" && row.order !== null;
  const findDataFault = () => volumeFault(world, job) ?? (isVmJob(row) && !isTaking ? vmJobFault(world, row) : null);
  const fault = nodeFault(world, job) ?? (row.state === "swapping" ? null : findDataFault());
  if (fault !== null) return endJob(world, job, failure(id, fault));
  if (row.cancelling) return isResponding(world, row.node ?? "") ? [] : endJob(world, job, cancellation(id));
  if (row.state === "staged") return swapObstacle(world, job) === null ? swap(world, job) : [];
  const dispatch = row.state === "queued" ? planDispatch(world, job) : {};
  if (!("node" in dispatch)) return [];
  const excess = row.task.kind === "snapshot" ? snapshotExcess(world, row.volume, row.dueAt !== null, row.vm?.disks) : null;
  return excess === null ? [orderOn(world, job, String(dispatch.node))] : endJob(world, job, failure(id, excess));
}

/** Why the job's node will never finish it, or null. A node that is only silent may still finish. */
function nodeFault(world: World, { row: { order, state } }: VolumeJob): string | null {
  if (order === null) return null;
  const { node, incarnation } = order;
  const advice = state === "swapping" ? "; the data may be the old or the new: restore again" : "";
  if (findCandidate(world, node)?.incarnation !== incarnation) return `${node} is no node any more${advice}`;
  return isProven(world, node, incarnation) ? `${node} is fenced${advice}` : null;
}

function volumeFault(world: World, job: VolumeJob): string | null {
  const { volume, task, requested, order } = job.row;
  const row = world.get(volumes, volume)?.row;
  const workload = world.get(workloads, workloadOfVolume(world, volume))?.row;
  if (!isOfWorkload(world, volume, requested.index) || workload?.wanted === "purged") return "its workload is purged";
  // The restore may have completed in the entries that the recovery lost. Running it again would replace what has been written since.
  if (replacedBy(job.row).length > 0 && requested.index < (world.get(generations, generationId)?.index ?? 0))
    return "the cluster was recovered meanwhile; look at the data before you restore again";
  if (order === null && usesRepository(task) && resolveBackupPolicy(world, volume, task).repository === undefined)
    return "its workload has no repository any more";
  if (task.kind === "restore") {
    const declared = declarationOf(world, volume);
    if (declared === undefined) return "its workload no longer has this volume";
    if (order !== null && isBeingDeletedOn(world, volume, order.node)) return `${volume} is removed`;
    return order !== null && order.driver !== declared.driver ? "the volume's driver has changed" : null;
  }
  if (!needsData(task)) return null;
  for (const into of copyTargetsOf(task)) {
    const target = world.get(volumes, into)?.row;
    if (target?.wanted !== "kept" || (target.created ?? 0) > requested.index) return `${into} is removed`;
  }
  if (row?.wanted !== "kept") return `${volume} is removed`;
  if (order === null && findCandidate(world, row.node) === undefined)
    return `${volume} is on ${row.node}, which is no node any more`;
  return order !== null && order.node !== row.node ? `${volume} has moved to ${row.node}` : null;
}

/** What a staged restore waits for. */
export function swapObstacle(world: World, { row }: VolumeJob): string | null {
  const [obstacle] = replacedBy(row).flatMap((volume) => explainVolumeInUse(world, volume) ?? []);
  return obstacle ?? (isResponding(world, row.node ?? "") ? null : `${row.node} does not answer`);
}

function explainVolumeInUse(world: World, volume: string): string | null {
  const row = world.get(volumes, volume)?.row;
  const writer = userOfVolume(world, volume)?.row.node;
  if (writer !== undefined)
    return isResponding(world, writer)
      ? `its instance on ${writer} is stopping`
      : `nothing proves that ${writer} has stopped writing; first: aether fence start ${writer} --reason TEXT`;
  const read = readerRefusal(world, [world.get(volumes, volume) ?? []].flat());
  if (read !== null) return `${read.message}; ${read.hint}`;
  return row?.promotion == null ? null : `the replica of ${volume} is being promoted`;
}

/**
 * Orders the node to swap the staged data in. It becomes the volume's primary first, so that it never holds restored data that its view
 * tells it to set aside.
 */
function swap(world: World, { id, row }: VolumeJob): Events {
  const { tenant, order } = row;
  if (order === null) return [];
  return [
    ...replacedBy(row).flatMap((volume, at) =>
      makePrimary(world, volume, tenant, { ...(order.disks?.[at] ?? order), node: order.node }),
    ),
    ...(isVmJob(row) ? vmCommitEvents(world, row) : []),
    jobEvents.VolumeJobSwapOrdered.of(id, { generation: currentGeneration(world)?.generation ?? 1 }),
  ];
}

type Place = Pick<jobEvents.Terms, "node" | "driver" | "sizeBytes" | "location" | "options">;

function makePrimary(world: World, volume: string, tenant: string | null, place: Place): Events {
  const row = world.get(volumes, volume)?.row;
  const { node, driver, sizeBytes, location, options } = place;
  return [
    ...(row === undefined ? [VolumeBound.of(volume, { node, driver, sizeBytes, tenant })] : []),
    ...(row === undefined && location !== undefined ? [VolumeLocated.of(volume, { location, ...(options && { options }) })] : []),
    ...(row?.replica == null ? [] : [VolumeReplicaDropped.of(volume, { unwanted: false })]),
    VolumeRestored.of(volume, { node }),
  ];
}

/**
 * Forgets old ended jobs, and what is left of an earlier workload of this name. The newest job of each kind stays, because it says whether
 * that kind fails.
 */
function tidy(world: World, volume: string, jobs: readonly VolumeJob[]): Events {
  const ended = jobs.filter(({ row }) => !isOpen(row));
  const newest = new Map(ended.map((job) => [job.row.task.kind, job]));
  const kept = [...ended.slice(-endedKept), ...newest.values()].filter(({ row }) =>
    isOfWorkload(world, volume, row.requested.index),
  );
  const events: DomainEvent[] = ended
    .filter((job) => !kept.includes(job))
    .map(({ id }) => jobEvents.VolumeJobForgotten.of(id, {}));
  const catalog = world.get(catalogs, volume)?.row;
  if (catalog === undefined) return events;
  if (!isOfWorkload(world, volume, catalog.created)) events.push(VolumeBackupsForgotten.of(volume, {}));
  else if (catalog.snapshots.length > listSnapshots(world, volume).length)
    events.push(VolumeSnapshotsListed.of(volume, { node: null, snapshots: [] }));
  return events;
}

function relievePool(world: World, volume: string, jobs: readonly VolumeJob[], now: number, bits: string): Events {
  const name = snapshotToDrop(world, volume, jobs, now);
  return name === undefined ? [] : [request(world, jobId(volume, bits), { kind: "remove-snapshot", name })];
}

function expireKeptData(world: World, volume: string, jobs: readonly VolumeJob[], now: number, bits: string): Events {
  const expired = findExpired(world, volume, now);
  if (expired === undefined) return [];
  const task = { kind: "remove-snapshot", name: expired.name } as const;
  const isRequested = jobs.some(({ row }) => isOpen(row) && isSameJson(row.task, task));
  return isRequested ? [expired.postponed] : [expired.postponed, request(world, jobId(volume, bits), task)];
}

/** One entry requests the job of a due time and names the next, so no leader can skip or repeat one. */
function advanceSchedule(world: World, volume: string, kind: "backup" | "snapshot", now: number, bits: string): Events {
  const schedule = findSchedule(world, volume, kind);
  const known = catalogOf(world, volume).next[kind];
  const advance = (after: number): DomainEvent => {
    const at = schedule && nextDueTime(schedule, after);
    return VolumeScheduleAdvanced.of(volume, { kind, next: schedule && at != null ? { schedule, at } : null });
  };
  if (!isSameJson(schedule, known?.schedule)) return [advance(now)];
  if (known === null || now < known.at) return [];
  if (jobsOf(world, volume).some(({ row }) => isOpen(row) && row.dueAt !== null && row.task.kind === kind)) return [];
  return [request(world, jobId(volume, bits), { kind }, known.at), advance(Math.max(known.at, now - backlogMs))];
}

function findSchedule(world: World, volume: string, kind: "backup" | "snapshot") {
  const row = world.get(volumes, volume)?.row;
  const workload = world.get(workloads, workloadOfVolume(world, volume))?.row;
  const policy = workload?.spec.backup;
  const name = declarationOf(world, volume)?.name;
  if (workload === undefined || isRemoved(workload.wanted) || row?.wanted !== "kept" || !row.used) return undefined;
  if (row.attachedTo === undefined && entryOfVolume(world, volume) === undefined) return undefined;
  if (name === undefined) return undefined;
  if (kind === "snapshot" && policy?.snapshotSchedule === undefined) return snapshotPolicyOf(world)?.snapshotSchedule;
  if (policy?.volumes?.includes(name) === false) return undefined;
  return kind === "backup" ? policy?.schedule : policy?.snapshotSchedule;
}

export const request = (world: World, id: string, task: JobTask, dueAt: number | null = null): DomainEvent =>
  jobEvents.VolumeJobRequested.of(id, {
    task,
    tenant: specOfVolume(world, parentOf(id))?.tenant ?? world.get(volumes, parentOf(id))?.row.tenant ?? null,
    dueAt,
  });
