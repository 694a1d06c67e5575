/**
 * Decides whether a snapshot of a whole virtual machine is taken, removed, reverted to or cloned. None of that needs the machine to be
 * stopped. What these commands share with those of backups is in request.ts.
 */
import { isSameJson } from "../../../../kernel/canonical-json.ts";
import { reject, type Command, type Decide, type Decision, type Rejection } from "../../../../kernel/command.ts";
import { placements } from "../../../../workloads/placement/state.ts";
import { asRunning } from "../../../../workloads/placement/instances.ts";
import type { Template } from "../../../../workloads/spec/spec.ts";
import { declareWorkload } from "../../../../workloads/workload/declare.ts";
import { WorkloadStopped } from "../../../../workloads/workload/events.ts";
import { snapshotExcess } from "../../snapshot-quota.ts";
import { cloneExcess, diskFields, disksWith, explainUnusable, listMachineDisks, templateOfSnapshot } from "./disks.ts";
import type { JobTask } from "../../../job/shapes.ts";
import { isMachineJob, restoreOf, volumeJobs } from "../../../job/state.ts";
import { volumes, writerOf } from "../../../volume/state.ts";
import { cloneSpec } from "./clone-spec.ts";
import { CloneVm, RemoveVmSnapshot, RevertVm, TakeVmSnapshot } from "./commands.ts";
import { VmSnapshotForgotten } from "../../../vm-snapshot/events.ts";
import { snapshotNameOf, vmSnapshots, type VmSnapshot } from "../../../vm-snapshot/state.ts";
import { nameOfWorkload, nameOfVolume } from "../../../../workloads/names/resolve.ts";
import { definitionRefusal, noMachine, requestJob, takenNameRefusal, withMachine, type Machine } from "./request.ts";

/** Of one workload. Snapshots that their disks have lost count too, until they are removed. */
const snapshotsMax = 1_000;

export const vmSnapshotRules = [
  TakeVmSnapshot.decidedBy(withMachine(takeSnapshot)),
  RemoveVmSnapshot.decidedBy(withSnapshot(removeSnapshot)),
  RevertVm.decidedBy(withSnapshot(revertMachine)),
  CloneVm.decidedBy(withSnapshot(cloneMachine)),
];

function withSnapshot<C extends Command>(rule: (machine: Machine, snapshot: VmSnapshot, command: C) => Decision): Decide<C> {
  return withMachine((machine, command) => {
    const { world, workload, instance } = machine;
    const snapshot = world.get(vmSnapshots, command.id);
    if (snapshot === undefined)
      return reject(
        "not_found",
        `${instance} has no snapshot ${snapshotNameOf(command.id)}`,
        `see: aether workload snapshot list ${nameOfWorkload(world, workload.id)}`,
      );
    return rule(machine, snapshot, command);
  });
}

function takeSnapshot(machine: Machine, { id, isTemplate }: typeof TakeVmSnapshot.Type): Decision {
  const { world, workload, instance, slot } = machine;
  const snapshotName = snapshotNameOf(id);
  if (world.get(vmSnapshots, id) !== undefined)
    return reject("conflict", `${instance} has a snapshot ${snapshotName} already`, "choose another name");

  const { spec } = asRunning(world, workload, slot).row;
  const { disks } = diskFields(listMachineDisks(workload.id, slot, spec));
  const refusal = templateRefusal(workload.id, spec.template, disks) ?? stateRefusal(machine, disks);
  if (refusal !== null) return refusal;

  // A snapshot counts against its tenant's disk quota with the full size of each disk.
  const isScheduled = false;
  const overQuota = snapshotExcess(world, disks[0] ?? "", isScheduled, disks);
  if (overQuota !== null) return reject("conflict", overQuota);
  return requestJob(machine, { kind: "snapshot", name: snapshotName }, { disks, ...(isTemplate === true && { isTemplate }) });
}

/** A snapshot holds only volumes, so all of the machine's state must be in volumes. */
function templateRefusal(workload: string, template: Template, disks: readonly string[]): Rejection | null {
  const { vm, image, resources } = template;
  if (vm === undefined) return noMachine(workload);

  const hasRootVolume = template.volumes.some(({ path }) => path === "/");
  if (hasRootVolume) return null;
  // Without a root volume, a machine passes only if it has some other volume, and keeps no state on a root disk, in its firmware or in a TPM.
  const installsFromCdrom = vm.cdrom !== undefined && resources.diskBytes > 0;
  const hasRootState = image !== undefined || vm.firmware !== undefined || vm.tpm !== undefined || installsFromCdrom;
  if (!hasRootState && disks.length > 0) return null;
  return reject(
    "conflict",
    `the root disk of ${workload} is no volume, so it is lost at a stop and has no snapshots`,
    'add [[volumes]] with path = "/" to its file. That disk begins as the image, so first save what you need with: aether workload cp',
  );
}

/** The snapshot must hold disks of one moment, and the template that ran with them. */
function stateRefusal({ world, workload, instance }: Machine, disks: readonly string[]): Rejection | null {
  const hint = `see: aether workload show ${nameOfWorkload(world, workload.id)}`;
  const livePlacements = world.by(placements, "instance", instance).filter(({ row }) => row.ended === null);
  const runsOtherRevision = livePlacements.some(
    ({ row }) => row.revision + (row.deferredRevisions ?? 0) !== workload.row.revision,
  );
  if (runsOtherRevision) return reject("conflict", `${instance} is being updated`, hint);

  // A revert that was cut short may have reverted only some of the disks. It counts as under way until another revert has succeeded.
  const hasUnfinishedRevert = world.countBy(vmSnapshots, "reverting", instance) > 0;
  if (hasUnfinishedRevert || restoreOf(world, instance) !== undefined)
    return reject("conflict", `${instance} is being reverted or restored`, hint);

  if (world.countBy(vmSnapshots, "workload", workload.id) >= snapshotsMax)
    return reject("too_large", `${workload.id} has ${snapshotsMax} snapshots`, "see: aether workload snapshot remove --help");

  const diskNotRunWith = disks.find((id) => {
    const volume = world.get(volumes, id);
    return volume === undefined || writerOf(volume) !== workload.id;
  });
  if (diskNotRunWith !== undefined)
    return reject("conflict", `${instance} has not run with the volume ${nameOfVolume(world, diskNotRunWith)}`, hint);
  return null;
}

// The commands about a snapshot that exists. A disk loses its snapshots when it is removed, or gets another primary.

function removeSnapshot(machine: Machine, snapshot: VmSnapshot): Decision {
  const { world, instance } = machine;
  // `restoreOf` finds an open revert, restore or clone that writes to one of the instance's volumes, whichever snapshot it uses.
  const restore = restoreOf(world, instance);
  if (restore !== undefined) return comesFirst(nameOfVolume(world, restore.id));

  // The job is only for the disks that still have the snapshot. If none has, the snapshot is forgotten at once, without a job.
  const disks = disksWith(world, snapshot);
  if (disks.length === 0) return { events: [VmSnapshotForgotten.of(snapshot.id, {})], answer: { job: null } };
  return requestJob(machine, { kind: "remove-snapshot", name: snapshotNameOf(snapshot.id) }, { disks });
}

/** A revert brings back the disks, and also the snapshot's definition (its template) unless the caller gives `--keep-definition`. */
function revertMachine(machine: Machine, snapshot: VmSnapshot, { keepDefinition }: typeof RevertVm.Type): Decision {
  const unusable = unusableRefusal(machine, snapshot);
  if (unusable !== null) return unusable;

  // A revert goes ahead of the jobs that wait. If it were cut short, a removal behind it could delete its snapshot while only some of the
  // disks are reverted. So a revert is refused while the removal of any snapshot of this machine is open.
  const { world, workload, instance } = machine;
  const removal = world
    .by(volumeJobs, "instance", instance)
    .find(({ row }) => isMachineJob(row) && row.task.kind === "remove-snapshot");
  if (removal !== undefined) return comesFirst(nameOfVolume(world, removal.id));

  const task: JobTask = { kind: "rollback", name: snapshotNameOf(snapshot.id) };
  const { disks } = snapshot.row;
  if (keepDefinition === true) return requestJob(machine, task, { disks, keepsDefinition: true });
  // `templateOfSnapshot` takes each volume's present size and storage, so a disk that has grown or migrated since is no difference.
  const template = templateOfSnapshot(world, snapshot);
  const refusal = isSameJson(template, workload.row.spec.template) ? null : definitionRefusal(machine, "snapshot", template);
  return refusal ?? requestJob(machine, task, { disks });
}

/** The new workload is declared in the entry that requests the job, and waits until the job has made its disks. */
function cloneMachine(machine: Machine, snapshot: VmSnapshot, command: typeof CloneVm.Type): Decision {
  const { world, context, workload: source } = machine;
  const { workload: cloneName, keepTpm, stopped, full } = command;
  const refusal = unusableRefusal(machine, snapshot) ?? takenNameRefusal(world, cloneName);
  if (refusal !== null) return refusal;

  // The clone has the snapshot's template and one replica, without what two machines cannot share, such as fixed addresses.
  const spec = cloneSpec(source.row.spec, templateOfSnapshot(world, snapshot));
  const declaration = declareWorkload(world, cloneName, spec, context, true);
  if ("rejected" in declaration) return declaration;

  const { disks, tenant, isTemplate } = snapshot.row;
  const overQuota = cloneExcess(world, tenant, disks);
  if (overQuota !== null) return reject("conflict", overQuota, `see: aether tenant show ${tenant}`);

  const workloadEvents = [...declaration.events];
  if (stopped === true) workloadEvents.push(WorkloadStopped.of(cloneName, {}));
  const isLinked = full !== true;
  const clone = {
    workload: cloneName,
    disks: diskFields(listMachineDisks(cloneName, "0", spec)).disks,
    keepsTpm: keepTpm === true,
    ...(isLinked && { isLinked }),
  };
  return requestJob(
    machine,
    { kind: "clone", name: snapshotNameOf(snapshot.id) },
    { disks, clone, ...(isTemplate && { isTemplate }) },
    workloadEvents,
  );
}

/** A snapshot can be neither reverted to nor cloned once any of its disks has lost it, or belongs to another workload. */
function unusableRefusal({ world, instance }: Machine, snapshot: VmSnapshot): Rejection | null {
  const snapshotName = snapshotNameOf(snapshot.id);
  const why = explainUnusable(world, snapshot);
  if (why === null) return null;
  const hint = `to forget it: aether workload snapshot remove ${nameOfWorkload(world, instance)} ${snapshotName}`;
  return reject("conflict", `snapshot ${snapshotName} cannot be used: ${why}`, hint);
}

const comesFirst = (jobName: string): Rejection =>
  reject("conflict", `job ${jobName} comes first`, `wait, or: aether volume job cancel ${jobName}`);
