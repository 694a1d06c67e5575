/**
 * What differs for the backup, upkeep and restore of a whole virtual machine: the schedule's job, when a job fails, and what its commit
 * and its end record (docs/internals/storage/machine-backups.md).
 */
import type { DomainEvent } from "../../../../kernel/event.ts";
import type { World } from "../../../../kernel/world.ts";
import { asRunning, type Workload } from "../../../../workloads/placement/instances.ts";
import { workloadOfVolume } from "../../../../workloads/placement/volume-users.ts";
import { firmwarePath } from "../../../../workloads/spec/firmware.ts";
import type { WorkloadSpec } from "../../../../workloads/spec/spec.ts";
import { isReader, isShared, slotOf, volumeIdOf } from "../../../../workloads/spec/storage.ts";
import { WorkloadDeclared, WorkloadPurgeOrdered } from "../../../../workloads/workload/events.ts";
import { workloads } from "../../../../workloads/workload/state.ts";
import { VolumeJobForgotten, VolumeJobRequested } from "../../../job/events.ts";
import { bootFilesOf } from "../../../job/machine-files.ts";
import type { Outcome, VmTask } from "../../../job/shapes.ts";
import { parentOf, volumeJobs, type VolumeJobRow } from "../../../job/state.ts";
import { VmRevertEnded } from "../../../vm-snapshot/events.ts";
import { vmSnapshots } from "../../../vm-snapshot/state.ts";
import { entryOfVolume, specOfVolume } from "../../../volume/replicas.ts";
import { volumes } from "../../../volume/state.ts";
import { VolumeBackedUp, VolumeBackupsListed, VolumeBackupsVerified } from "../../events.ts";
import { catalogOf } from "../../state.ts";
import { declarationOf, isBeingDeletedOn } from "../../target.ts";
import type { VmJob } from "./jobs.ts";
import { isOpenedBy, repositoryField } from "../../repositories/outcome.ts";
import { noteWorkingPassword } from "../../working-password.ts";

type Events = readonly DomainEvent[];

export interface MachineDisk {
  readonly name: string;
  readonly volume: string;
}

/** The instance's own volumes, without those that it only reads. */
export const listMachineDisks = (workload: string, slot: string, { template }: WorkloadSpec): readonly MachineDisk[] =>
  template.volumes.flatMap((entry) => (isReader(entry) ? [] : { name: entry.name, volume: volumeIdOf(workload, slot, entry) }));

/** A disk that the machine has not run with yet has nothing to back up. */
export function hasData(world: World, { volume }: MachineDisk): boolean {
  const row = world.get(volumes, volume)?.row;
  return row?.wanted === "kept" && row.used;
}

export const machineTaskOf = (
  { id, row }: { readonly id: string; readonly row: { readonly revision: number } },
  slot: string,
  disks: readonly MachineDisk[],
): VmTask => ({
  instance: `${id}.${slot}`,
  revision: row.revision,
  disks: disks.map(({ volume }) => volume),
  names: disks.map(({ name }) => name),
});

/**
 * What a due time of a machine's disk requests: for the first disk the backup of all, and for the others nothing. Undefined if the volume
 * needs a job of its own, because it is no machine's own disk.
 */
export function planScheduledBackup(world: World, jobId: string, dueAt: number): Events | undefined {
  const volume = parentOf(jobId);
  const vm = findMachineTask(world, volume);
  if (vm === undefined) return undefined;
  if (vm.disks[0] !== volume) return [];
  const tenant = specOfVolume(world, volume)?.tenant ?? null;
  return [VolumeJobRequested.of(jobId, { task: { kind: "backup" }, tenant, dueAt, vm })];
}

/** For a backup of the volume with the machine's other disks that the policy covers. The job is one of the first disk. */
export function findMachineTask(world: World, volume: string): VmTask | undefined {
  const workload = world.get(workloads, workloadOfVolume(world, volume));
  if (workload?.row.spec.template.kind !== "vm") return undefined;
  const slot = slotOf(volume);
  const { spec } = asRunning(world, workload, slot).row;
  const disks = listMachineDisks(workload.id, slot, spec).filter((disk) => hasData(world, disk) && isScheduled(spec, disk));
  // A disk that a waiting update drops has no due times any more.
  const first = disks.find((disk) => entryOfVolume(world, disk.volume) !== undefined)?.volume;
  if (!disks.some((disk) => disk.volume === volume) || first === undefined) return undefined;
  const inOrder = disks.toSorted((a, b) => Number(b.volume === first) - Number(a.volume === first));
  return machineTaskOf(workload, slot, inOrder);
}

/** The firmware's volume goes with the root disk. No file names it, and an encrypted root disk may not open without its TPM. */
function isScheduled({ backup, template }: WorkloadSpec, disk: MachineDisk): boolean {
  const isNamed = (name = ""): boolean => backup?.volumes?.includes(name) !== false;
  const nameAt = (path: string) => template.volumes.find((entry) => entry.path === path)?.name;
  return isNamed(disk.name) || (disk.name === nameAt(firmwarePath) && isNamed(nameAt("/")));
}

/** Why the job cannot go on, before its commit point. review.ts has checked its first disk. */
export function vmBackupFault(world: World, job: VmJob): string | null {
  if (job.task.kind === "restore") return restoreFault(world, job);
  if (job.task.kind !== "backup") return null;
  if (job.order === null && isOfTwoMoments(world, job.vm.instance)) return "a revert or a restore was cut short";
  const home = world.get(volumes, job.volume)?.row.node;
  for (const disk of job.vm.disks) {
    const row = world.get(volumes, disk)?.row;
    if (row?.wanted !== "kept") return `${disk} is removed`;
    if (row.node !== home && !isShared(row.driver)) return `${disk} is on ${row.node}, apart from the machine's other disks`;
  }
  return null;
}

const isOfTwoMoments = (world: World, instance: string): boolean =>
  world.countBy(vmSnapshots, "reverting", instance) + world.countBy(volumeJobs, "torn", instance) > 0;

function restoreFault(world: World, job: VmJob): string | null {
  if (findSubject(world, job) === undefined) return "its workload was changed or purged meanwhile";
  for (const { volume, driver } of job.order?.disks ?? []) {
    if (isBeingDeletedOn(world, volume, job.node ?? "")) return `${volume} is removed`;
    if (declarationOf(world, volume)?.driver !== driver) return `the driver of ${volume} has changed`;
  }
  return null;
}

/** The workload that is restored, unless it has changed since the request. */
function findSubject(world: World, { vm, requested }: VmJob): Workload | undefined {
  const workload = world.get(workloads, parentOf(vm.instance));
  if (workload === undefined || workload.row.wanted === "purged" || workload.row.created > requested.index) return undefined;
  return workload.row.revision === vm.revision ? workload : undefined;
}

/** They go into the entry that orders the swap. */
export function vmRestoreCommitEvents(world: World, job: VmJob): Events {
  const { template } = job.vm;
  const workload = findSubject(world, job);
  if (template === undefined || workload === undefined) return [];
  return [WorkloadDeclared.of(workload.id, { spec: { ...workload.row.spec, template } })];
}

/** They go into the entry that ends the job, whoever ends it. */
export function vmRestoreEndEvents(world: World, job: VmJob, end: VolumeJobRow["state"]): Events {
  const { instance, isNew } = job.vm;
  if (job.task.kind !== "restore") return [];
  // All disks are of one moment again.
  if (end === "succeeded")
    return [
      ...world.by(volumeJobs, "torn", instance).map(({ id }) => VolumeJobForgotten.of(id, {})),
      ...world.by(vmSnapshots, "reverting", instance).map(({ id }) => VmRevertEnded.of(id, {})),
    ];
  // A new machine without its disks would boot empty. After a failure it stays, with the job that says why and keeps it from starting.
  // One that has volumes is left to a person.
  const workload = world.get(workloads, parentOf(instance));
  if (isNew !== true || end === "failed" || workload === undefined || workload.row.wanted === "purged") return [];
  const isUntouched = workload.row.created === job.requested.index && world.countBy(volumes, "workload", workload.id) === 0;
  return isUntouched ? [WorkloadPurgeOrdered.of(workload.id, {})] : [];
}

/** Puts a new backup into the catalog of each disk, and queues its upkeep. Takes out of them what an upkeep has removed. */
export function recordVmBackups(world: World, job: VmJob, outcome: Outcome, newJobId: string): Events {
  const { instance, disks } = job.vm;
  const { backup, backups, verifiedPercent } = outcome;
  const location = job.order?.policy.repository?.location;
  if (location === undefined) return [];
  const events = [...noteWorkingPassword(world, job, outcome)];
  const label = {
    machine: instance,
    ...repositoryField(job),
    ...("afterRestore" in job.task && { isAfterRestore: true as const }),
  };
  for (const disk of disks) {
    if (verifiedPercent !== undefined) events.push(VolumeBackupsVerified.of(disk, { percent: verifiedPercent }));
    const catalog = catalogOf(world, disk);
    if (backups !== undefined && catalog.location === location) {
      const kept = catalog.backups.filter(
        (known) => known.machine !== instance || !isOpenedBy(job, known) || backups.some(({ id }) => id === known.id),
      );
      events.push(VolumeBackupsListed.of(disk, { location, backups: kept }));
    }
    if (backup !== undefined) {
      const { addedBytes: _addedBytes, ...made } = backup;
      events.push(VolumeBackedUp.of(disk, { location, backup: { ...made, at: job.startedAt ?? 0, ...label } }));
    }
  }
  // A restore removes no backup.
  if ("afterRestore" in job.task) return events;
  const isUpkeepQueued = world
    .by(volumeJobs, "instance", instance)
    .some(({ row }) => row.state === "queued" && row.vm !== undefined && row.task.kind === "verify");
  if (backup === undefined || isUpkeepQueued || outcome.hookWarning !== undefined) return events;
  const upkeep = { task: { kind: "verify", upkeep: true }, tenant: job.tenant, dueAt: null, vm: job.vm } as const;
  return [...events, VolumeJobRequested.of(newJobId, upkeep)];
}

/** Whether the node backs up a machine that needs the artifact. A machine that is off has no placement that would grant it. */
export const isBackedUpOn = (world: World, node: string, digest: string): boolean =>
  world
    .by(volumeJobs, "view", node)
    .flatMap(({ row }) => (row.order?.definition === undefined ? [] : bootFilesOf(row.order.definition.template)))
    .some((file) => file.digest === digest);
