/**
 * Decides whether a snapshot of a whole virtual machine is taken, removed, reverted to or cloned (docs/internals/storage/machine-backups.md).
 * A command that is accepted requests one job for all disks, and answers with that job's id. The checks come in three stages, and the first
 * refusal is the answer:
 *
 * 1. `withMachine` and `withSnapshot`: the caller can see the workload, and is not revoked.
 *    Except for a new snapshot, the snapshot must exist.
 * 2. The command's own checks, in `takeSnapshot`, `removeSnapshot`, `revertMachine` and `cloneMachine`.
 * 3. `requestJob`: each disk allows the task.
 *
 * None of the commands needs the machine to be stopped.
 */
import { actorRefusal } from "../../../../cluster/cluster/access.ts";
import { isSameJson } from "../../../../kernel/canonical-json.ts";
import {
  reject,
  type Command,
  type Decide,
  type DecideContext,
  type Decision,
  type Rejection,
} from "../../../../kernel/command.ts";
import type { DomainEvent } from "../../../../kernel/event.ts";
import type { World } from "../../../../kernel/world.ts";
import { placements } from "../../../../workloads/placement/state.ts";
import { asRunning, type Workload } from "../../../../workloads/placement/instances.ts";
import { noWorkload, visibleWorkload } from "../../../../workloads/tenant/tenant-visibility.ts";
import type { Template } from "../../../../workloads/spec/spec.ts";
import { isReader, volumeIdOf } from "../../../../workloads/spec/storage.ts";
import { declareWorkload } from "../../../../workloads/workload/declare.ts";
import { WorkloadStopped } from "../../../../workloads/workload/events.ts";
import { workloads } from "../../../../workloads/workload/state.ts";
import { queueRefusal, taskRefusal } from "../../request-refusals.ts";
import { jobId } from "../../review.ts";
import { snapshotExcess } from "../../snapshot-quota.ts";
import { cloneExcess, disksWith, explainUnusable, templateOfSnapshot } from "./jobs.ts";
import { VolumeJobRequested } from "../../../job/events.ts";
import type { JobTask, VmTask } from "../../../job/shapes.ts";
import { parentOf, restoreOf, volumeJobs } from "../../../job/state.ts";
import { volumes, writerOf } from "../../../volume/state.ts";
import { cloneSpec } from "./clone-spec.ts";
import { CloneVm, RemoveVmSnapshot, RevertVm, TakeVmSnapshot } from "./snapshot-commands.ts";
import { VmSnapshotForgotten } from "../../../vm-snapshot/events.ts";
import { snapshotNameOf, vmSnapshots, type VmSnapshot } from "../../../vm-snapshot/state.ts";

/** What a command is about. Its id is WORKLOAD.SLOT.NAME. */
interface Subject {
  readonly world: World;
  readonly context: DecideContext;
  readonly workload: Workload;
  /** WORKLOAD.SLOT. */
  readonly instance: string;
  readonly slot: string;
  readonly snapshotName: string;
}

/** Of one workload. Snapshots that their disks have lost count too, until they are removed. */
const snapshotsMax = 1_000;

export const vmSnapshotRules = [
  TakeVmSnapshot.decidedBy(withMachine(takeSnapshot)),
  RemoveVmSnapshot.decidedBy(withSnapshot(removeSnapshot)),
  RevertVm.decidedBy(withSnapshot(revertMachine)),
  CloneVm.decidedBy(withSnapshot(cloneMachine)),
];

// Stage 1: what all commands share.

function withMachine<C extends Command>(rule: (subject: Subject, command: C) => Decision): Decide<C> {
  return (world, command, context) => {
    const [workloadName = "", slot = ""] = command.id.split(".");
    // Another tenant's workload gets the same answer as a workload that does not exist.
    const workload = visibleWorkload(world, context.actor, workloadName);
    if (workload === undefined) return noWorkload(workloadName);
    const revokedRefusal = actorRefusal(world, context);
    if (revokedRefusal !== null) return revokedRefusal;

    const instance = parentOf(command.id);
    const snapshotName = snapshotNameOf(command.id);
    return rule({ world, context, workload, instance, slot, snapshotName }, command);
  };
}

function withSnapshot<C extends Command>(rule: (subject: Subject, snapshot: VmSnapshot, command: C) => Decision): Decide<C> {
  return withMachine((subject, command) => {
    const { world, workload, instance, snapshotName } = subject;
    const snapshot = world.get(vmSnapshots, command.id);
    if (snapshot === undefined)
      return reject(
        "not_found",
        `${instance} has no snapshot ${snapshotName}`,
        `see: aether workload snapshot list ${workload.id}`,
      );
    return rule(subject, snapshot, command);
  });
}

// Stage 2: taking a snapshot.

function takeSnapshot(subject: Subject, { id, isTemplate }: typeof TakeVmSnapshot.Type): Decision {
  const { world, workload, instance, slot, snapshotName } = subject;
  if (world.get(vmSnapshots, id) !== undefined)
    return reject("conflict", `${instance} has a snapshot ${snapshotName} already`, "choose another name");

  const { template } = asRunning(world, workload, slot).row.spec;
  const disks = ownVolumes(workload.id, slot, template);
  const refusal = templateRefusal(workload.id, template, disks) ?? stateRefusal(subject, disks);
  if (refusal !== null) return refusal;

  // A snapshot counts against its tenant's disk quota with the full size of each disk.
  const isScheduled = false;
  const overQuota = snapshotExcess(world, disks[0] ?? "", isScheduled, disks);
  if (overQuota !== null) return reject("conflict", overQuota);
  return requestJob(subject, { kind: "snapshot", name: snapshotName }, { disks, ...(isTemplate === true && { isTemplate }) });
}

/** The ids of the instance's volumes, without those of other workloads that it only reads. */
const ownVolumes = (workload: string, slot: string, template: Template): readonly string[] =>
  template.volumes.filter((entry) => !isReader(entry)).map((entry) => volumeIdOf(workload, slot, entry));

/** A snapshot holds only volumes, so all of the machine's state must be in volumes. */
function templateRefusal(workload: string, template: Template, disks: readonly string[]): Rejection | null {
  const { vm, image, resources } = template;
  if (vm === undefined) return reject("conflict", `${workload} is no virtual machine`, "see: aether volume snapshot --help");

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
function stateRefusal({ world, workload, instance }: Subject, disks: readonly string[]): Rejection | null {
  const hint = `see: aether workload show ${workload.id}`;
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
  if (diskNotRunWith !== undefined) return reject("conflict", `${instance} has not run with the volume ${diskNotRunWith}`, hint);
  return null;
}

// Stage 2: the commands about a snapshot that exists. A disk loses its snapshots when it is removed, or gets another primary.

function removeSnapshot(subject: Subject, snapshot: VmSnapshot): Decision {
  const { world, instance, snapshotName } = subject;
  // `restoreOf` finds an open revert, restore or clone that writes to one of the instance's volumes, whichever snapshot it uses.
  const restore = restoreOf(world, instance);
  if (restore !== undefined) return comesFirst(restore.id);

  // The job is only for the disks that still have the snapshot. If none has, the snapshot is forgotten at once, without a job.
  const disks = disksWith(world, snapshot);
  if (disks.length === 0) return { events: [VmSnapshotForgotten.of(snapshot.id, {})], answer: { job: null } };
  return requestJob(subject, { kind: "remove-snapshot", name: snapshotName }, { disks });
}

/** A revert brings back the disks, and also the snapshot's definition (its template) unless the caller gives `--keep-definition`. */
function revertMachine(subject: Subject, snapshot: VmSnapshot, { keepDefinition }: typeof RevertVm.Type): Decision {
  const unusable = unusableRefusal(subject, snapshot);
  if (unusable !== null) return unusable;

  const task: JobTask = { kind: "rollback", name: subject.snapshotName };
  const { disks } = snapshot.row;
  if (keepDefinition === true) return requestJob(subject, task, { disks, keepsDefinition: true });
  return definitionRefusal(subject, snapshot) ?? requestJob(subject, task, { disks });
}

function definitionRefusal({ world, context, workload }: Subject, snapshot: VmSnapshot): Rejection | null {
  const { spec } = workload.row;
  // `templateOfSnapshot` takes each volume's present size and storage, so a disk that has grown or migrated since is no difference.
  const template = templateOfSnapshot(world, snapshot);
  if (isSameJson(template, spec.template)) return null;

  const hint = "to revert only the disks, add --keep-definition";
  const hasOtherInstances = spec.replicas > 1 || spec.type === "daemon";
  const belongsToApplication = spec.service !== undefined || spec.application !== undefined;
  if (hasOtherInstances || belongsToApplication)
    return reject(
      "conflict",
      `the snapshot has another definition, and that of ${workload.id} is not this machine's alone`,
      hint,
    );

  // A caller who brings a definition back must be allowed to declare it. This is only a trial: the job declares it when it swaps the disks.
  const declaration = declareWorkload(world, workload.id, { ...spec, template }, context);
  if ("rejected" in declaration)
    return reject(declaration.reason, `the snapshot's definition is refused: ${declaration.message}`, hint);
  return null;
}

/** The new workload is declared in the entry that requests the job, and waits until the job has made its disks. */
function cloneMachine(subject: Subject, snapshot: VmSnapshot, command: typeof CloneVm.Type): Decision {
  const { world, context, workload: source, snapshotName } = subject;
  const { workload: cloneName, keepTpm, stopped, full } = command;
  const unusable = unusableRefusal(subject, snapshot);
  if (unusable !== null) return unusable;

  const isNameTaken = world.get(workloads, cloneName) !== undefined || world.countBy(volumes, "name", cloneName) > 0;
  if (isNameTaken) return reject("conflict", `the name ${cloneName} is taken`, "choose another");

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
    disks: ownVolumes(cloneName, "0", spec.template),
    keepsTpm: keepTpm === true,
    ...(isLinked && { isLinked }),
  };
  return requestJob(
    subject,
    { kind: "clone", name: snapshotName },
    { disks, clone, ...(isTemplate && { isTemplate }) },
    workloadEvents,
  );
}

/** A snapshot can be neither reverted to nor cloned once any of its disks has lost it, or belongs to another workload. */
function unusableRefusal({ world, instance, snapshotName }: Subject, snapshot: VmSnapshot): Rejection | null {
  const why = explainUnusable(world, snapshot);
  if (why === null) return null;
  const hint = `to forget it: aether workload snapshot remove ${instance} ${snapshotName}`;
  return reject("conflict", `snapshot ${snapshotName} cannot be used: ${why}`, hint);
}

// Stage 3: the job.

/** `precedingEvents` go into the same entry, before the request. They are not written if the job is refused. */
function requestJob(
  { world, context, workload, instance }: Subject,
  task: JobTask,
  machineTask: Omit<VmTask, "instance" | "revision">,
  precedingEvents: readonly DomainEvent[] = [],
): Decision {
  // Each disk must allow the task as if it were asked alone: `taskRefusal` checks the disk's state and its own snapshots, and `queueRefusal`
  // refuses a full queue, and a revert while another revert or a restore of the disk is open.
  for (const disk of machineTask.disks) {
    const refusal = taskRefusal(world, workload, disk, task) ?? queueRefusal(world, disk, task);
    if (refusal !== null) return refusal;
  }

  // A revert goes ahead of the jobs that wait. If it were cut short, a removal behind it could delete its snapshot while only some of the
  // disks are reverted. So a revert is refused while the removal of any snapshot of this machine is open.
  if (task.kind === "rollback") {
    const openJobs = world.by(volumeJobs, "instance", instance);
    const removal = openJobs.find(({ row }) => row.vm !== undefined && row.task.kind === "remove-snapshot");
    if (removal !== undefined) return comesFirst(removal.id);
  }

  // The job is named after the first disk. It records the workload's revision, and a snapshot or a revert fails if that changes meanwhile.
  const job = jobId(machineTask.disks[0] ?? "", context.bits);
  const { revision, spec } = workload.row;
  const vm = { instance, revision, ...machineTask };
  const request = VolumeJobRequested.of(job, { task, tenant: spec.tenant ?? null, dueAt: null, vm });
  return { events: [...precedingEvents, request], answer: { job } };
}

const comesFirst = (job: string): Rejection =>
  reject("conflict", `job ${job} comes first`, `wait, or: aether volume job cancel ${job}`);
