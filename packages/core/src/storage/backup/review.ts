/**
 * Decides the next step for one volume's jobs and schedules that follows from the rows alone (docs/internals/storage.md).
 * The leader asks again after each step, so a review gives only the first of these that has something to do:
 *
 * 0. Record that the cluster has a shared repository, if the catalog has a backup there.
 * 1. Take a set of jobs to its next step (sets/advance.ts), or advance an open job, the oldest first:
 *    fail it, end its cancellation, order its swap, or order it on its node.
 * 2. Forget old jobs, and stale lines of the catalog.
 * 3. Remove a snapshot, if the volume's storage pool is low.
 * 4. Remove the data that a restore has replaced, once its day is over.
 * 5. Search for a new volume's earlier backups (repositories/search.ts), end a restore with a backup (after-restore.ts),
 *    give a database a base backup (base-backups.ts), and follow the schedule of backups.
 * 6. Follow the schedule of snapshots, and then that of a machine's drills.
 *
 * A job that only waits holds up none of the later steps.
 *
 * Invariant: a restore replaces data only after it is staged (verified, beside the volume), and no instance can still write or read
 * the volume. A restore that was requested before a recovery fails, since it may have run already. A restore that is swapping goes on,
 * because its node's epoch mark refuses a second swap.
 */
import { isProven } from "../../fencing/fence/state.ts";
import { currentGeneration, generationId, generations, isSettled } from "../../cluster/generation/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { snapshotPolicyOf } from "../../sites/profile/state.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { isResponding, usersOfVolume } from "../failover/volume-failover.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { readerRefusal } from "../claim/volume-claims.ts";
import { VolumeJobCancelOrdered, VolumeJobEnded, VolumeJobForgotten, VolumeJobSwapOrdered, type Terms } from "../job/events.ts";
import { faultCharsMax } from "../job/limits.ts";
import { VolumeBound, VolumeDated, VolumeLocated, VolumeReplicaDropped, VolumeRestored } from "../volume/events.ts";
import {
  copyTargetsOf,
  isHolding,
  isOpen,
  isPartial,
  isOfSet,
  disksOf,
  isWaitingBackup,
  jobsOf,
  parentOf,
  replacedBy,
  replacesData,
  usesRepository,
  volumeJobs,
  type VolumeJob,
  type VolumeJobRow,
} from "../job/state.ts";
import { entryOfVolume, specOfVolume } from "../volume/replicas.ts";
import { volumes } from "../volume/state.ts";
import type { BackupPolicy } from "../../workloads/spec/backup.ts";
import { nextDueTime } from "../../workloads/spec/schedule.ts";
import { isStandalone } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { planDispatch, orderOn } from "./dispatch.ts";
import { findDrillTask, planScheduledDrill } from "./drills.ts";
import { requestBackupAfterRestore } from "./after-restore.ts";
import { requestBaseBackup } from "./base-backups.ts";
import { listDecisiveRestores } from "./timeline.ts";
import { VolumeBackupsForgotten, VolumeScheduleAdvanced, VolumeSnapshotsListed } from "./events.ts";
import { marksIncompleteBackup } from "./newest-backup.ts";
import { snapshotToDrop } from "./low-pools.ts";
import { findExpired } from "./replaced-data.ts";
import { recordFailedParts } from "./sets/missed.ts";
import { snapshotExcess } from "./snapshot-quota.ts";
import { catalogOf, catalogs, isOfWorkload } from "./state.ts";
import { hasNothingToBackUp, declarationOf, isBeingDeletedOn, needsData, resolveBackupPolicy, listSnapshots } from "./target.ts";
import { findMachineTask } from "./sets/machine/disks.ts";
import { machineCommitEvents, machineEndEvents, machineFault } from "./sets/machine/jobs.ts";
import { request } from "./request.ts";
import { namingEvents, takesSnapshot, whyNoSnapshot } from "../claim/application-volumes.ts";
import { advanceSet } from "./sets/advance.ts";
import { requestBackups, setIdOf } from "./sets/jobs.ts";
import { planDueBackup, type DueBackup } from "./sets/schedule.ts";
import { explainLapse } from "./absent-node.ts";
import { nameDeadHosts } from "./dead-hosts.ts";
import { reviewCatalogOwner } from "../../workloads/names/kept-catalog.ts";
import { findAgentFault } from "./agent-fault.ts";
import { findKeyFault } from "./repositories/access.ts";
import { recordSharedRepository } from "./repositories/review.ts";
import { findSearchFault, searchSharedRepository } from "./repositories/search.ts";
import { fenceAdvice } from "../../workloads/placement/fence-progress.ts";
import { backupPolicyOf } from "../../workloads/spec/default-backup.ts";
import { sizeEvents } from "../../workloads/capacity/volume-limit.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { rebindRestored, whyNoDiskFor } from "./cloud-disks.ts";
import { describeLoss } from "../volume/loss.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { supports } from "../../cluster/cluster/state.ts";

type Events = readonly DomainEvent[];
type JobEnd = typeof VolumeJobEnded.Type;
type Schedule = NonNullable<BackupPolicy["schedule"]>;
type ScheduledKind = "backup" | "snapshot" | "drill";
/** Where a restore has staged the data of one volume. */
type Place = Pick<Terms, "node" | "driver" | "sizeBytes" | "location" | "options">;

/** What the steps of one review share. */
interface Review {
  readonly world: World;
  readonly volume: string;
  /** The volume's jobs, open or ended, the oldest first. */
  readonly jobs: readonly VolumeJob[];
  readonly now: number;
  /** The id for a job that this review requests. */
  readonly newJobId: string;
}

const endedJobsKept = 12;
/** A schedule that has fallen behind catches up on the due times of this last span. All earlier due times are merged into one job. */
const backlogMs = 3_600_000;

/** The events of the first step that has any, or none. `bits` are random, and name a new job. */
export function reviewVolume(world: World, volume: string, now: number, bits: string): Events {
  // After a recovery nothing is done until all agents have reported.
  if (!isSettled(world)) return [];
  const review: Review = { world, volume, jobs: jobsOf(world, volume), now, newJobId: jobId(volume, bits) };
  const swaps = { findObstacle: swapObstacle, order: orderSwap };
  const steps = [
    () => recordSharedRepository(world, volume),
    ...review.jobs.map((job) => () => advanceSet(world, job, swaps, setIdOf(bits))),
    ...review.jobs.map((job) => () => advanceJob(world, job)),
    () => [...forgetOldJobs(review), ...pruneCatalog(review)],
    () => relievePool(review),
    () => expireKeptData(review),
    () => searchSharedRepository(world, volume, setIdOf(bits), now),
    () => requestBackupAfterRestore(world, volume, setIdOf(bits)),
    () => requestBaseBackup(world, volume, review.newJobId, now),
    () => followSchedule(review, "backup"),
    () => followSchedule(review, "snapshot"),
    () => followSchedule(review, "drill"),
  ];
  for (const step of steps) {
    const events = step();
    if (events.length > 0) return events;
  }
  return [];
}

// Step 1: an open job. A job is `queued`, then `running`; one that replaces data is then `staged` and `swapping`. A job has an `order` from
// the moment that a node gets it.

function advanceJob(world: World, job: VolumeJob): Events {
  const { id, row } = job;
  if (!isOpen(row)) return [];

  // A fault comes first, so a job that is being cancelled can still end as failed.
  const fault = findFault(world, row);
  if (fault !== null) return endJob(world, job, row.state === "swapping" ? unsureSwap(world, id, fault) : failure(id, fault));

  if (row.cancelling) {
    // A node that responds ends the job by its receipt. The leader does without that receipt only if the node is silent.
    const awaitsReceipt = isResponding(world, row.node ?? "");
    return awaitsReceipt ? [] : endJob(world, job, cancellation(id));
  }
  // The jobs of a set swap together.
  if (row.state === "staged") return !isOfSet(row) && swapObstacle(world, job) === null ? orderSwap(world, job) : [];
  if (row.state === "queued") return dispatchJob(world, job);
  if (isWaitingBackup(row) && holdsUpRestore(world, row)) return [VolumeJobCancelOrdered.of(id, {})];
  // A job that is running or swapping goes on by its node's receipts.
  return nameDeadHosts(world, job);
}

const holdsUpRestore = (world: World, { volume }: VolumeJobRow): boolean =>
  world.by(volumeJobs, "instance", parentOf(volume)).some(({ row }) => replacesData(row.task));

function dispatchJob(world: World, job: VolumeJob): Events {
  const { id, row } = job;
  // `planDispatch` names the volume's node if the job can run there now. Otherwise the job waits, or needs bids, which another rule awards.
  const dispatch = planDispatch(world, job);
  if (!("node" in dispatch)) return [];
  // A job that waited for an upgrade would raise no alert, and a volume would go without backups unnoticed.
  const agentFault = findAgentFault(world, row, dispatch.node);
  if (agentFault !== null) return endJob(world, job, failure(id, agentFault));
  const diskFault = whyNoDiskFor(world, job, dispatch.node);
  if (diskFault !== null)
    return endJob(world, job, failure(id, `${dispatch.node} cannot attach a further cloud disk: ${diskFault}`));

  const needsPause = takesSnapshot(row.task, resolveBackupPolicy(world, row.volume));
  const unpausable = needsPause ? whyNoSnapshot(world, row.volume, dispatch.node) : null;
  if (unpausable !== null) return endJob(world, job, failure(id, unpausable));
  if (row.task.kind === "snapshot") {
    // A snapshot counts against its tenant's disk quota. A job that would exceed the quota fails, and does not wait.
    const isScheduled = row.dueAt !== null;
    const overQuota = snapshotExcess(world, row.volume, isScheduled, disksOf(row));
    if (overQuota !== null) return endJob(world, job, failure(id, overQuota));
  }
  return orderOn(world, job, dispatch.node);
}

/** Why the job must fail, or null. */
function findFault(world: World, job: VolumeJobRow): string | null {
  const ofNode = nodeFault(world, job) ?? findSearchFault(world, job);
  if (ofNode !== null) return ofNode;
  // The order to swap is the commit point. After it only the loss of its node fails the job, and even a recovery does not.
  if (job.state === "swapping") return null;
  // A snapshot of a machine that is being taken is checked with its receipt. If it were given up earlier, it could stay on the disks and in
  // no catalog.
  const isTakingSnapshot = job.task.kind === "snapshot" && job.order !== null;
  return explainLapse(world, job) ?? volumeFault(world, job) ?? (isTakingSnapshot ? null : machineFault(world, job));
}

/** Why the job's node will never finish it, or null. A node that is only silent may still finish, so silence fails no job. */
function nodeFault(world: World, { order }: VolumeJobRow): string | null {
  if (order === null) return null;
  const { node, incarnation } = order;
  // A host that has joined under the same name has another incarnation, and does not know the job.
  if (findCandidate(world, node)?.incarnation !== incarnation) return `${node} is no node any more`;
  return isProven(world, node, incarnation) ? `${node} is fenced` : null;
}

/** Why the volume or its workload no longer allows the job, or null. */
function volumeFault(world: World, job: VolumeJobRow): string | null {
  const { volume, task, requested, order } = job;
  const workload = world.get(workloads, workloadOfVolume(world, volume))?.row;
  // `isOfWorkload` is false if the workload is gone, or if the job is older than the present workload of that name. A standalone volume
  // counts from its own creation instead, and a volume that another workload has adopted always passes.
  if (!isOfWorkload(world, volume, requested.index) || workload?.wanted === "purged") return "its workload is purged";

  // A restore, rollback or clone may have completed in the entries that a recovery lost. A second run would replace what was written since.
  const writesData = replacedBy(job).length > 0;
  if (writesData && predatesRecovery(world, requested.index))
    return "the cluster was recovered meanwhile; look at the data before you restore again";

  // An order holds a copy of the policy, so only a queued job needs the workload's present repository.
  if (order === null && usesRepository(task) && resolveBackupPolicy(world, volume, task).repository === undefined)
    return "its workload has no repository any more";
  const keyFault = order === null ? findKeyFault(world, job) : null;
  if (keyFault !== null) return keyFault;

  if (writesData && !needsData(task)) return restoreFault(world, job);
  // A verification and a list need only the repository, so they go on when the volume is removed or has moved.
  return needsData(task) ? dataFault(world, job) : null;
}

const predatesRecovery = (world: World, logIndex: number): boolean =>
  logIndex < (world.get(generations, generationId)?.index ?? 0);

/** A restore from a backup can make its volume, so it needs only the volume's declaration. */
function restoreFault(world: World, { volume, order }: VolumeJobRow): string | null {
  const declaration = declarationOf(world, volume);
  if (declaration === undefined) return "its workload no longer has this volume";
  if (order === null) return null;
  // A deletion on the job's node would also remove the restored data.
  if (isBeingDeletedOn(world, volume, order.node)) return `${nameOfVolume(world, volume)} is removed`;
  // The order chooses between a cloud disk and the node's own.
  const isChosenByOrder = isOnCloudDisk(order.driver) || isOnCloudDisk(declaration.driver);
  return isChosenByOrder || order.driver === declaration.driver ? null : "the volume's driver has changed";
}

/** For a job that must run where the volume's data is: a backup, a rollback, a clone, and the taking or removal of a snapshot. */
function dataFault(world: World, { volume, task, requested, order }: VolumeJobRow): string | null {
  // A clone may fill a standalone volume. A volume of that name which was created after the request is another volume.
  for (const targetId of copyTargetsOf(task)) {
    const target = world.get(volumes, targetId)?.row;
    // The volume of an application's copy is only declared, and gets its row with the order to swap.
    if (target === undefined && !isStandalone(targetId) && declarationOf(world, targetId) !== undefined) continue;
    if (target?.wanted !== "kept" || (target.created ?? 0) > requested.index) return `${targetId} is removed`;
  }
  const row = world.get(volumes, volume)?.row;
  if (row?.wanted !== "kept") return `${nameOfVolume(world, volume)} is removed`;
  if (order !== null) return order.node === row.node ? null : `${nameOfVolume(world, volume)} has moved to ${row.node}`;
  if (isOnCloudDisk(row.driver)) return describeLoss(world, row) ?? null;
  return findCandidate(world, row.node) === undefined
    ? `${nameOfVolume(world, volume)} is on ${row.node}, which is no node any more`
    : null;
}

/** What a staged restore waits for, or null if its data can be swapped in. No time limit ends this wait. */
export function swapObstacle(world: World, { row }: VolumeJob): string | null {
  const [volumeInUse] = replacedBy(row).flatMap((volume) => explainVolumeInUse(world, volume) ?? []);
  if (volumeInUse !== undefined) return volumeInUse;
  return isResponding(world, row.node ?? "") ? null : `${row.node} does not answer`;
}

/** A volume is in use while a placement may write to it, another workload reads it, or its replica is being promoted. */
function explainVolumeInUse(world: World, id: string): string | null {
  const writerNodes = usersOfVolume(world, id).map(({ row }) => row.node);
  const writerNode = writerNodes.find((node) => !isResponding(world, node)) ?? writerNodes[0];
  if (writerNode !== undefined) {
    if (isResponding(world, writerNode)) return `its instance on ${writerNode} is stopping`;
    return `nothing proves that ${writerNode} has stopped writing; ${fenceAdvice(world, writerNode)}`;
  }
  const volume = world.get(volumes, id);
  if (volume === undefined) return null;
  const reader = readerRefusal(world, [volume]);
  if (reader !== null) return `${reader.message}; ${reader.hint}`;
  return volume.row.promotion == null ? null : `the replica of ${nameOfVolume(world, id)} is being promoted`;
}

/**
 * Orders the node to swap the staged data in. The node becomes the primary of each volume first, so that it never holds restored data which
 * its view tells it to set aside.
 */
function orderSwap(world: World, { id, row }: VolumeJob): Events {
  const { tenant, order } = row;
  if (order === null) return [];
  const primaryEvents = replacedBy(row).flatMap((volume, diskIndex) => {
    // The order of a clone, or of a job on a whole machine, has the storage of each disk. Any other order has that of its only volume.
    const storage = order.disks?.[diskIndex] ?? order;
    return makePrimary(world, volume, tenant, { ...storage, node: order.node });
  });
  const swapOrder = VolumeJobSwapOrdered.of(id, { generation: currentGeneration(world)?.generation ?? 1 });
  return [...primaryEvents, ...adoptEarlierBackups(world, row), ...machineCommitEvents(world, row), swapOrder];
}

/** A person who restores a backup into a new volume goes on with the data from before it. */
function adoptEarlierBackups(world: World, job: VolumeJobRow): Events {
  if (job.task.kind !== "restore" || isPartial(job.task)) return [];
  const dated = replacedBy(job).filter((volume) => world.get(volumes, volume)?.row.begunAt !== undefined);
  return dated.map((volume) => VolumeDated.of(volume, { begunAt: null }));
}

function makePrimary(world: World, volume: string, tenant: string | null, place: Place): Events {
  const row = world.get(volumes, volume)?.row;
  const { node, driver, sizeBytes, location, options } = place;
  const events: DomainEvent[] = [];
  if (row === undefined) {
    events.push(VolumeBound.of(volume, { node, driver, sizeBytes, tenant }));
    if (location !== undefined) events.push(VolumeLocated.of(volume, { location, ...(options && { options }) }));
    const spec = specOfVolume(world, volume);
    const entry = entryOfVolume(world, volume);
    // The backup may hold more than a size that was no limit then. Only a tenant's quota weighs more than such a restore.
    if (tenant !== null && spec !== undefined) events.push(...sizeEvents(world, spec.template.kind, volume, place));
    if (spec !== undefined && entry !== undefined) events.push(...namingEvents(world, spec, entry, volume));
  } else if (row.replica != null) {
    // The replica has the old data.
    events.push(VolumeReplicaDropped.of(volume, { unwanted: false }));
  }
  events.push(...rebindRestored(world, volume, place), VolumeRestored.of(volume, { node }));
  return events;
}

// Step 2: old jobs, and the catalog, which lists the volume's backups and snapshots.

/**
 * The last ended jobs stay, and so does the newest of each kind however old it is, because it says whether that kind fails. A restore stays
 * until the next backup, because it says which backup is the newest. The ended jobs of an earlier workload of this name are all forgotten.
 */
function forgetOldJobs({ world, volume, jobs }: Review): Events {
  const endedJobs = jobs.filter(({ row }) => !isOpen(row));
  const newestByKind = new Map(endedJobs.map((job) => [job.row.task.kind, job]));
  const restores = endedJobs.length > endedJobsKept ? listDecisiveRestores(world, volume) : [];
  const recentJobs = [
    ...endedJobs.slice(-endedJobsKept),
    ...newestByKind.values(),
    ...endedJobs.filter(({ row }) => marksIncompleteBackup(world, row)),
    ...endedJobs.filter(({ id, row }) => isHolding(row) || row.isTorn === true || restores.some((each) => each.id === id)),
  ];
  const keptJobs = recentJobs.filter(({ row }) => isOfWorkload(world, volume, row.requested.index));
  const oldJobs = endedJobs.filter((job) => !keptJobs.includes(job));
  return [...recordFailedParts(world, volume, oldJobs), ...oldJobs.map(({ id }) => VolumeJobForgotten.of(id, {}))];
}

function pruneCatalog({ world, volume }: Review): Events {
  const catalog = world.get(catalogs, volume)?.row;
  if (catalog === undefined) return [];
  if (!isOfWorkload(world, volume, catalog.created)) return [VolumeBackupsForgotten.of(volume, {})];
  // `listSnapshots` gives none once the volume is removed, or has moved away from the node that has its snapshots.
  const hasLostSnapshots = catalog.snapshots.length > listSnapshots(world, volume).length;
  return hasLostSnapshots ? [VolumeSnapshotsListed.of(volume, { node: null, snapshots: [] })] : reviewCatalogOwner(world, volume);
}

// Steps 3 and 4: snapshots that the cluster removes by itself.

/**
 * `snapshotToDrop` names one snapshot at a time while room is short: the oldest scheduled one, and then the oldest data that a restore has
 * kept. It never names a snapshot that a person has taken.
 */
function relievePool({ world, volume, jobs, now, newJobId }: Review): Events {
  const name = snapshotToDrop(world, volume, jobs, now);
  return name === undefined ? [] : [request(world, newJobId, { kind: "remove-snapshot", name })];
}

/** The event `postponed` puts the snapshot's expiry off by an hour, so a removal that has failed is requested again then. */
function expireKeptData({ world, volume, jobs, now, newJobId }: Review): Events {
  const expired = findExpired(world, volume, now);
  if (expired === undefined) return [];
  const removal = { kind: "remove-snapshot", name: expired.name } as const;
  const isRemovalOpen = jobs.some(({ row }) => isOpen(row) && isSameJson(row.task, removal));
  return isRemovalOpen ? [expired.postponed] : [expired.postponed, request(world, newJobId, removal)];
}

// Steps 5 and 6: the schedules.

/** One entry both requests the job of a due time and records the next due time, so no leader can skip or repeat one. */
function followSchedule({ world, volume, jobs, now, newJobId }: Review, kind: ScheduledKind): Events {
  const schedule = findSchedule(world, volume, kind);
  const recorded = catalogOf(world, volume).next[kind] ?? null;

  // A schedule that is new or has changed counts from now, and requests no job yet. A schedule that is gone clears the due time.
  if (!isSameJson(schedule, recorded?.schedule)) return [recordNextDueTime(volume, kind, schedule, now)];
  if (recorded === null || now < recorded.at) return [];

  // The due time waits while the schedule's previous job is open. A job that a person has requested has no `dueAt`, and does not count.
  const isPreviousJobOpen = jobs.some(({ row }) => isOpen(row) && row.dueAt !== null && row.task.kind === kind);
  if (isPreviousJobOpen) return [];

  const coveredUntil = Math.max(recorded.at, now - backlogMs);
  // Drills that were missed are not made up for, because each would try the same backup.
  if (kind === "drill")
    return [...planScheduledDrill(world, newJobId, recorded.at), recordNextDueTime(volume, kind, schedule, now)];
  const due: DueBackup = kind === "backup" ? planDueBackup(world, volume, recorded.at, now) : { kind: "alone" };
  if (due.kind === "waits") return [];
  if (due.kind === "set") {
    const dueTimes = due.members.map((member) => recordNextDueTime(member.volume, kind, schedule, coveredUntil));
    return [...requestBackups(world, due.members, newJobId.slice(volume.length + 1), recorded.at), ...dueTimes];
  }
  // The job of a machine's first disk backs up all its disks, so the due times of the others request nothing.
  const vm = kind === "backup" ? findMachineTask(world, volume) : undefined;
  const isCovered = vm !== undefined && vm.disks[0] !== volume;
  const requests = isCovered ? [] : [request(world, newJobId, { kind }, recorded.at, vm && { vm })];
  return [...requests, recordNextDueTime(volume, kind, schedule, coveredUntil)];
}

function recordNextDueTime(volume: string, kind: ScheduledKind, schedule: Schedule | undefined, after: number): DomainEvent {
  if (schedule === undefined) return VolumeScheduleAdvanced.of(volume, { kind, next: null });
  const dueAt = nextDueTime(schedule, after);
  return VolumeScheduleAdvanced.of(volume, { kind, next: dueAt === null ? null : { schedule, at: dueAt } });
}

/** The schedule that applies to the volume now. A workload that is only stopped keeps its schedules. */
function findSchedule(world: World, volume: string, kind: ScheduledKind): Schedule | undefined {
  const workload = world.get(workloads, workloadOfVolume(world, volume))?.row;
  if (workload === undefined || isRemoved(workload.wanted)) return undefined;

  const row = world.get(volumes, volume)?.row;
  const hasData = row?.wanted === "kept" && row.used;
  if (!hasData || hasNothingToBackUp(world, volume)) return undefined;
  // The workload must still have the volume: attached to one of its machines, or as an entry of its file.
  if (row.attachedTo === undefined && entryOfVolume(world, volume) === undefined) return undefined;
  const name = declarationOf(world, volume)?.name;
  if (name === undefined) return undefined;

  const policy = backupPolicyOf(world, workload.spec);
  if (kind === "drill")
    return policy?.drillSchedule !== undefined && findDrillTask(world, volume) !== undefined ? policy.drillSchedule : undefined;
  // The site's profile covers all volumes of a workload without a snapshot schedule, even those that the policy's `volumes` leaves out.
  if (kind === "snapshot" && policy?.snapshotSchedule === undefined) return snapshotPolicyOf(world)?.snapshotSchedule;
  const isLeftOut = policy?.volumes?.includes(name) === false;
  if (isLeftOut) return undefined;
  return kind === "backup" ? policy?.schedule : policy?.snapshotSchedule;
}

// The ids and events of jobs, which other rules use too.

export const jobId = (volume: string, bits: string): string => `${volume}.${bits.slice(0, 8)}`;

export const failure = (id: string, fault: string): JobEnd =>
  VolumeJobEnded.of(id, { state: "failed", outcome: { fault: fault.slice(0, faultCharsMax) } });

/** The end of a restore that has lost its node after the order to swap. */
function unsureSwap(world: World, id: string, loss: string): JobEnd {
  const fault = `${loss}; the data may be the old or the new: restore again`;
  const outcome = { fault, ...(supports(world, "causeTags") && { faultKind: "unsure-swap" as const }) };
  return VolumeJobEnded.of(id, { state: "failed", outcome });
}

export const cancellation = (id: string): JobEnd => VolumeJobEnded.of(id, { state: "cancelled", outcome: {} });

/** The end of a job. For a job on a whole machine its consequences follow, such as the purge of a clone that has failed. */
export function endJob(world: World, { row }: VolumeJob, end: JobEnd): Events {
  return [end, ...machineEndEvents(world, row, end)];
}
