/**
 * Decides the events of the entry in which a node's last receipt ends a job. Their order is:
 *
 * 1. The job's end, and for a job on a whole machine what follows for that machine.
 * 2. After a swap, the loss of the replica.
 * 3. The changes to the volume's catalog: first its snapshots, then its backups. A new backup also queues its upkeep.
 * 4. The snapshot in which a restore or a rollback has kept the data that it replaced.
 * 5. The secrets that come back with the data.
 *
 * A job can have made something and still have a fault, such as that of its second hook. So steps 2 to 4 do not ask whether the job succeeded.
 */
import { supports } from "../../cluster/cluster/state.ts";
import type { DecideContext } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isShared, isStandalone } from "../../workloads/spec/storage.ts";
import { VolumeJobEnded } from "../job/events.ts";
import { backupsListedMax, snapshotsMax, faultCharsMax } from "../job/limits.ts";
import { nameVolumesIn } from "../volume/lacks.ts";
import type { Backup, Outcome, Snapshot, SetLabel } from "../job/shapes.ts";
import { disksOf, isMachineJob, jobsOf, replacedBy, type VolumeJob, type VolumeJobRow } from "../job/state.ts";
import { sharedRepository } from "../job/repository-names.ts";
import {
  findMissingFault,
  isOpenedBy,
  recordRepositories,
  repositoryField,
  withUnopenedBackups,
} from "./repositories/outcome.ts";
import { VolumeReplicaDropped } from "../volume/events.ts";
import { volumes } from "../volume/state.ts";
import { listSnapshotsOn } from "./blank-snapshots.ts";
import { inOrderOfAge } from "./dates.ts";
import { VolumeBackedUp, VolumeBackupsListed, VolumeBackupsVerified } from "./events.ts";
import { restoreSecrets } from "./data-secrets.ts";
import { listKeptData } from "./replaced-data.ts";
import { endJob, jobId } from "./review.ts";
import { shareChecks } from "./rounds.ts";
import { recordMissedSets } from "./sets/missed.ts";
import { catalogOf } from "./state.ts";
import { listSnapshots } from "./target.ts";
import { machineFault } from "./sets/machine/jobs.ts";
import { request } from "./request.ts";
import { noteWorkingPassword } from "./working-password.ts";

type Events = readonly DomainEvent[];

export function recordOutcome(world: World, job: VolumeJob, reported: Outcome, { at: now, bits }: DecideContext): Events {
  const { row } = job;
  const { outcome, events: secretEvents } = restoreSecrets(world, row, completeOutcome(world, row, reported, now));
  return [
    ...endJob(world, job, endEvent(job, outcome)),
    ...dropReplicasAfterSwap(world, row),
    ...recordSnapshots(world, row, outcome),
    ...recordBackups(world, row, outcome, bits),
    ...recordRepositories(world, row, outcome),
    ...shareChecks(world, job, outcome),
    ...listKeptData(world, row, outcome, now),
    ...secretEvents,
  ];
}

/** The node's outcome, with what only the leader knows. */
function completeOutcome(world: World, job: VolumeJobRow, fromNode: Outcome, now: number): Outcome {
  const fault = findMissingFault(world, job, fromNode);
  if (fault !== undefined) return { fault };
  const known = withVolumeNames(world, job, withFailedDump(withUnopenedBackups(world, job, withCaptureBy(now, fromNode))));
  const reported = supports(world, "volumeTimelines") ? known : withoutNewFields(known);
  // review.ts lets a machine's snapshot run on although its workload or a disk has changed, so that its parts reach the catalogs. The job
  // fails for such a change here instead. A fault that the node reports takes precedence.
  const leaderFault = job.task.kind === "snapshot" ? machineFault(world, job) : null;
  const outcome: Outcome = leaderFault === null ? reported : { fault: leaderFault, ...reported };
  if (reported.backups === undefined) return outcome;
  // All readers take the last backup of a list for the newest, and the dates in a repository can be wrong.
  const backups = inOrderOfAge(reported.backups, catalogOf(world, job.volume).backups, now).slice(-backupsListedMax);
  return { ...outcome, backups, ...(outcome.foreign && { foreign: outcome.foreign.slice(-backupsListedMax) }) };
}

/** A node has the name of the job's first volume only, and its drivers have none. */
function withVolumeNames(world: World, job: VolumeJobRow, outcome: Outcome): Outcome {
  if (outcome.fault === undefined) return outcome;
  return { ...outcome, fault: nameVolumesIn(world, outcome.fault, disksOf(job)).slice(0, faultCharsMax).toWellFormed() };
}

/** The clock of a node that has made a backup may have been ahead. */
function withCaptureBy(now: number, outcome: Outcome): Outcome {
  const limit = <A extends Pick<Outcome, "capturedAt">>(each: A): A =>
    (each.capturedAt ?? 0) > now ? { ...each, capturedAt: now } : each;
  const { backups, foreign } = outcome;
  return { ...limit(outcome), ...(backups && { backups: backups.map(limit) }), ...(foreign && { foreign: foreign.map(limit) }) };
}

/** An agent may go on after a failed dump, and only warn. Its job fails all the same. */
const withFailedDump = (outcome: Outcome): Outcome =>
  outcome.hookWarning === undefined ? outcome : { fault: outcome.hookWarning, ...outcome };

/** The repository may hold backups of a newer cluster, and members below level 9 do not know these fields. */
function withoutNewFields(outcome: Outcome): Outcome {
  const stripLabel = ({ volumeCount: _volumeCount, ...label }: SetLabel) => label;
  const strip = ({
    isAfterRestore: _isAfterRestore,
    isLeftBehind: _isLeftBehind,
    listedBytes: _listedBytes,
    capturedAt: _capturedAt,
    database: _database,
    ...backup
  }: Backup) => ({ ...backup, ...(backup.set && { set: stripLabel(backup.set) }) });
  const { backups, foreign, spans: _spans, capturedAt: _capturedAt, ...rest } = outcome;
  return { ...rest, ...(backups && { backups: backups.map(strip) }), ...(foreign && { foreign: foreign.map(strip) }) };
}

/** Only a `list` job keeps the lists of backups and snapshots in its own row, because they are its answer. */
function endEvent({ id, row }: VolumeJob, outcome: Outcome): typeof VolumeJobEnded.Type {
  const { backups: _backups, snapshots: _snapshots, ...withoutLists } = outcome;
  return VolumeJobEnded.of(id, { state: endState(row, outcome), outcome: row.task.kind === "list" ? outcome : withoutLists });
}

/** A job whose node has finished without a fault has succeeded, even if it was being cancelled. */
function endState({ cancelling }: VolumeJobRow, { fault }: Outcome): "succeeded" | "cancelled" | "failed" {
  if (fault === undefined) return "succeeded";
  return cancelling ? "cancelled" : "failed";
}

/** A replica that was assigned during the swap may have copied the old data. */
function dropReplicasAfterSwap(world: World, job: VolumeJobRow): Events {
  if (job.state !== "swapping") return [];
  const replicatedVolumes = replacedBy(job).filter((volume) => world.get(volumes, volume)?.row.replica != null);
  return replicatedVolumes.map((volume) => VolumeReplicaDropped.of(volume, { unwanted: false }));
}

/** Adds the snapshot that the job took to the catalog, and takes out the snapshots that the node no longer has. */
function recordSnapshots(world: World, job: VolumeJobRow, outcome: Outcome): Events {
  const { snapshot: taken, snapshots: namesOnNode } = outcome;
  // For a job on a whole machine, `endJob` has listed the snapshots of all its disks.
  if (namesOnNode === undefined || isMachineJob(job)) return [];
  const { volume, order } = job;

  const snapshots: Snapshot[] = listSnapshots(world, volume).filter(({ name }) => name !== taken?.name);
  if (taken !== undefined) {
    // A standalone volume can grow, and a volume that is made from the snapshot needs the size at which the snapshot was taken.
    const size = order !== null && isStandalone(volume) ? { sizeBytes: order.sizeBytes } : {};
    const label = job.set && { set: labelOfSet(job.set) };
    snapshots.push({ ...taken, at: job.startedAt ?? 0, scheduled: job.dueAt !== null, ...size, ...label });
  }
  // A blank snapshot is on no node, so it stays although the node does not list it.
  const present = snapshots.filter(({ name, blank }) => blank === true || namesOnNode.includes(name));
  // The snapshots of a shared volume are tied to no node.
  const holder = isShared(order?.driver ?? "") ? null : job.node;
  return [listSnapshotsOn(volume, holder, present.slice(-snapshotsMax))];
}

/** Records in the catalog of each of its volumes what the job has found or made in the repository. */
function recordBackups(world: World, job: VolumeJobRow, outcome: Outcome, bits: string): Events {
  const { task, vm, set } = job;
  const { backup, capturedAt, verifiedPercent } = outcome;
  const location = job.order?.policy.repository?.location;
  if (location === undefined) return [];

  const events = [...noteWorkingPassword(world, job, outcome)];
  const label = {
    ...(set && { set: labelOfSet(set) }),
    ...(vm && { machine: vm.instance }),
    ...(capturedAt !== undefined && { capturedAt }),
    ...repositoryField(job),
    ...("afterRestore" in task && { isAfterRestore: true as const }),
  };
  for (const volume of disksOf(job)) {
    events.push(...recordList(world, job, volume, location, outcome));
    if (verifiedPercent !== undefined) events.push(VolumeBackupsVerified.of(volume, { percent: verifiedPercent }));
    if (backup === undefined) continue;
    const { addedBytes: _addedBytes, ...made } = backup;
    events.push(VolumeBackedUp.of(volume, { location, backup: { ...made, at: job.startedAt ?? 0, ...label } }));
  }
  return [...events, ...requestUpkeep(world, job, outcome, bits)];
}

/** Records the backups that the node has seen. */
function recordList(world: World, job: VolumeJobRow, volume: string, location: string, outcome: Outcome): Events {
  const { backups, foreign, missedSets = [] } = outcome;
  if (job.task.kind === "list" && job.task.from !== volume) return [];
  if (isMachineJob(job)) {
    // The node lists only the backups of the whole machine. So the disk's catalog loses those that are gone, and keeps its others.
    const catalog = catalogOf(world, volume);
    if (backups === undefined || catalog.location !== location) return [];
    const isGone = (known: Backup): boolean =>
      known.machine === job.vm.instance && isOpenedBy(job, outcome, known) && !backups.some(({ id }) => id === known.id);
    return [VolumeBackupsListed.of(volume, { location, backups: catalog.backups.filter((known) => !isGone(known)) })];
  }
  const searched = outcome.repositories?.includes(sharedRepository) === true && { includesShared: true };
  const listed =
    backups === undefined
      ? []
      : [VolumeBackupsListed.of(volume, { location, backups, ...(foreign && { foreign }), ...searched })];
  return [...listed, ...recordMissedSets(world, volume, missedSets)];
}

/** Upkeep follows a new backup. It reads a part of the repository back, and applies the retention rules. */
function requestUpkeep(world: World, { volume, task, vm }: VolumeJobRow, outcome: Outcome, bits: string): Events {
  // A restore removes no backup, and backups of a failed dump must not push the good ones out.
  if (outcome.backup === undefined || "afterRestore" in task || outcome.hookWarning !== undefined) return [];
  // An upkeep of the same series that is still queued will cover this backup too.
  const isQueued = jobsOf(world, volume).some(
    ({ row }) => row.state === "queued" && "upkeep" in row.task && row.vm?.instance === vm?.instance,
  );
  return isQueued ? [] : [request(world, jobId(volume, bits), { kind: "verify", upkeep: true }, null, vm && { vm })];
}

function labelOfSet({ id, instances, inStep, application, nodeVolumes, volumeCount }: SetLabel): SetLabel {
  return {
    id,
    instances,
    inStep,
    ...(application !== undefined && { application }),
    ...(nodeVolumes && { nodeVolumes }),
    ...(volumeCount !== undefined && { volumeCount }),
  };
}
