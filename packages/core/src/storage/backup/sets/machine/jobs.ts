/**
 * What is special to a job on all disks of a virtual machine (docs/internals/storage.md): when it fails, and what its commit
 * and its end record. Each of these three functions takes any job, and has nothing to say about one without a machine.
 */
import { isSameJson } from "../../../../kernel/canonical-json.ts";
import type { DomainEvent } from "../../../../kernel/event.ts";
import type { World } from "../../../../kernel/world.ts";
import { asRunning, type Workload } from "../../../../workloads/placement/instances.ts";
import { specFaults } from "../../../../workloads/spec/rules.ts";
import type { WorkloadSpec } from "../../../../workloads/spec/spec.ts";
import { isShared } from "../../../../workloads/spec/storage.ts";
import { WorkloadDeclared, WorkloadPurgeOrdered } from "../../../../workloads/workload/events.ts";
import { workloads } from "../../../../workloads/workload/state.ts";
import { VolumeJobForgotten } from "../../../job/events.ts";
import type { Outcome, Snapshot } from "../../../job/shapes.ts";
import { isMachineJob, parentOf, volumeJobs, type MachineJob, type VolumeJobRow } from "../../../job/state.ts";
import { VmRevertBegun, VmRevertEnded, VmSnapshotForgotten, VmSnapshotTaken } from "../../../vm-snapshot/events.ts";
import { vmSnapshots } from "../../../vm-snapshot/state.ts";
import { volumes } from "../../../volume/state.ts";
import { VolumeSnapshotsListed } from "../../events.ts";
import { declarationOf, isBeingDeletedOn, listSnapshots } from "../../target.ts";
import { nameOfVolume } from "../../../../workloads/names/resolve.ts";
import { cloneExcess, explainUnusable, templateOfSnapshot } from "./disks.ts";

type Events = readonly DomainEvent[];

const nameOf = ({ task }: MachineJob): string => ("name" in task ? (task.name ?? "") : "");
const snapshotIdOf = (job: MachineJob): string => `${job.vm.instance}.${nameOf(job)}`;

/** Why the job cannot go on, before its commit point. review.ts has checked its first disk. */
export function machineFault(world: World, job: VolumeJobRow): string | null {
  if (!isMachineJob(job)) return null;
  const { instance } = job.vm;
  const isReverting = world.countBy(vmSnapshots, "reverting", instance) > 0;
  switch (job.task.kind) {
    case "backup": {
      const isOfTwoMoments = isReverting || world.countBy(volumeJobs, "torn", instance) > 0;
      return job.order === null && isOfTwoMoments ? "a revert or a restore was cut short" : disksFault(world, job);
    }
    case "snapshot":
      return disksFault(world, job) ?? changeFault(world, job) ?? (isReverting ? "a revert was cut short" : null);
    case "remove-snapshot":
      return disksFault(world, job);
    case "restore":
      return changeFault(world, job) ?? restoreFault(world, job);
    case "rollback":
    case "clone":
      return disksFault(world, job) ?? changeFault(world, job) ?? snapshotFault(world, job);
    default:
      return null;
  }
}

function disksFault(world: World, { volume, vm }: MachineJob): string | null {
  const home = world.get(volumes, volume)?.row.node;
  for (const disk of vm.disks) {
    const row = world.get(volumes, disk)?.row;
    if (row?.wanted !== "kept") return `${nameOfVolume(world, disk)} is removed`;
    if (row.node !== home && !isShared(row.driver))
      return `${nameOfVolume(world, disk)} is on ${row.node}, apart from the machine's other disks`;
  }
  return null;
}

const changeFault = (world: World, job: MachineJob): string | null =>
  findWorkload(world, job) === undefined ? `${job.vm.clone?.workload ?? "its workload"} was changed or purged meanwhile` : null;

function restoreFault(world: World, { order, node }: MachineJob): string | null {
  for (const { volume, driver } of order?.disks ?? []) {
    const name = nameOfVolume(world, volume);
    if (isBeingDeletedOn(world, volume, node ?? "")) return `${name} is removed`;
    if (declarationOf(world, volume)?.driver !== driver) return `the driver of ${name} has changed`;
  }
  return null;
}

function snapshotFault(world: World, job: MachineJob): string | null {
  const snapshot = world.get(vmSnapshots, snapshotIdOf(job));
  const unusable = snapshot === undefined ? "it is removed" : explainUnusable(world, snapshot);
  if (unusable !== null) return `snapshot ${nameOf(job)} cannot be used: ${unusable}`;
  if (job.vm.clone !== undefined) return cloneExcess(world, job.tenant, job.vm.disks);
  const spec = findRestoredSpec(world, job);
  return (spec && specFaults(spec)[0]?.message) ?? null;
}

/** The workload whose definition the job rests on, unless that has changed since the request. For a clone it is the new one. */
function findWorkload(world: World, { vm, requested }: MachineJob): Workload | undefined {
  const workload = world.get(workloads, vm.clone?.workload ?? parentOf(vm.instance));
  if (workload === undefined || workload.row.wanted === "purged" || workload.row.created > requested.index) return undefined;
  return workload.row.revision === (vm.clone === undefined ? vm.revision : 1) ? workload : undefined;
}

/** Undefined if the job leaves the machine's definition as it is. */
function findRestoredSpec(world: World, job: MachineJob): WorkloadSpec | undefined {
  const spec = findWorkload(world, job)?.row.spec;
  const isReverted = job.task.kind === "rollback" && job.vm.keepsDefinition !== true;
  const snapshot = isReverted ? world.get(vmSnapshots, snapshotIdOf(job)) : undefined;
  const template = snapshot === undefined ? job.vm.template : templateOfSnapshot(world, snapshot);
  if (spec === undefined || template === undefined || isSameJson(template, spec.template)) return undefined;
  return { ...spec, template };
}

/** They go into the entry that orders the swap. The machine gets its former definition together with its disks. */
export function machineCommitEvents(world: World, job: VolumeJobRow): Events {
  if (!isMachineJob(job)) return [];
  const begun = job.task.kind === "rollback" ? [VmRevertBegun.of(snapshotIdOf(job), {})] : [];
  const spec = findRestoredSpec(world, job);
  return spec === undefined ? begun : [...begun, WorkloadDeclared.of(parentOf(job.vm.instance), { spec })];
}

/** They go into the entry that ends the job, whoever ends it. */
export function machineEndEvents(world: World, job: VolumeJobRow, end: Pick<VolumeJobRow, "state" | "outcome">): Events {
  if (!isMachineJob(job)) return [];
  const { task, vm } = job;
  if (task.kind === "snapshot") return recordSnapshot(world, job, end.outcome);
  if (end.state !== "succeeded") return purgeUnfilled(world, job, end.state);

  // After a revert or a restore, all disks are of one moment again.
  const revertEnds = world.by(vmSnapshots, "reverting", vm.instance).map(({ id }) => VmRevertEnded.of(id, {}));
  if (task.kind === "rollback") return revertEnds;
  if (task.kind === "restore")
    return [...world.by(volumeJobs, "torn", vm.instance).map(({ id }) => VolumeJobForgotten.of(id, {})), ...revertEnds];
  if (task.kind !== "remove-snapshot" || world.get(vmSnapshots, snapshotIdOf(job)) === undefined) return [];
  return [...listInCatalogs(world, job), VmSnapshotForgotten.of(snapshotIdOf(job), {})];
}

/** A workload that was declared for the job would boot without its disks. */
function purgeUnfilled(world: World, job: MachineJob, state: VolumeJobRow["state"]): Events {
  const { vm, requested } = job;
  const clone = vm.clone === undefined ? undefined : findWorkload(world, job);
  // After a failed restore the workload stays, with the job that says why and keeps it from starting.
  const restored = vm.isNew === true && state !== "failed" ? world.get(workloads, parentOf(vm.instance)) : undefined;
  const isUntouched = restored?.row.created === requested.index && restored.row.wanted !== "purged";
  const workload = isUntouched ? restored : clone;
  // One that has volumes is left to a person: after a recovery they may hold its work.
  if (workload === undefined || world.countBy(volumes, "workload", workload.id) > 0) return [];
  return [WorkloadPurgeOrdered.of(workload.id, {})];
}

/** A snapshot can be made although its job fails, as when the `after` hook does. */
function recordSnapshot(world: World, job: MachineJob, { snapshot, capture }: Outcome): Events {
  if (snapshot === undefined || capture === undefined) return [];
  const { instance, disks, isTemplate } = job.vm;
  const takenAt = job.startedAt ?? 0;
  const listed = listInCatalogs(world, job, {
    name: nameOf(job),
    at: takenAt,
    consistency: snapshot.consistency,
    scheduled: false,
  });
  const workload = findWorkload(world, job);
  if (workload === undefined) return listed;
  const { template } = asRunning(world, workload, instance.slice(workload.id.length + 1)).row.spec;
  const taken = { takenAt, tenant: job.tenant, disks, template, capture, ...(isTemplate && { isTemplate }) };
  return [...listed, VmSnapshotTaken.of(snapshotIdOf(job), taken)];
}

/** Takes the job's snapshot out of each disk's catalog, or puts it in. */
const listInCatalogs = (world: World, job: MachineJob, ...added: readonly Snapshot[]): Events =>
  (job.order?.disks ?? []).map(({ volume, driver }) =>
    VolumeSnapshotsListed.of(volume, {
      node: isShared(driver) ? null : job.node,
      snapshots: [...listSnapshots(world, volume).filter(({ name }) => name !== nameOf(job)), ...added],
    }),
  );
