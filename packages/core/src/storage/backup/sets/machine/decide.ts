/**
 * Decides whether a whole virtual machine is backed up or restored (docs/internals/storage/machine-backups.md). A command that is accepted
 * requests one job for all disks. The caller is checked first, then the machine, and then each disk as if it were
 * asked alone.
 */
import { actorRefusal } from "../../../../cluster/cluster/access.ts";
import { isSettled, unsettledRefusal } from "../../../../cluster/generation/state.ts";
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
import { tenantOf } from "../../../../kernel/tenancy.ts";
import type { World } from "../../../../kernel/world.ts";
import { artifacts, tagsFor } from "../../../../workloads/artifact/state.ts";
import { asRunning, type Workload } from "../../../../workloads/placement/instances.ts";
import { noWorkload, visibleWorkload } from "../../../../workloads/tenant/tenant-visibility.ts";
import { isResponding } from "../../../failover/volume-failover.ts";
import { artifactsOf } from "../../../../workloads/spec/artifacts.ts";
import type { Template, WorkloadSpec } from "../../../../workloads/spec/spec.ts";
import { isShared } from "../../../../workloads/spec/storage.ts";
import { specRefusal } from "../../../../workloads/tenant/policy.ts";
import { declareWorkload } from "../../../../workloads/workload/declare.ts";
import { WorkloadStopped } from "../../../../workloads/workload/events.ts";
import { workloads } from "../../../../workloads/workload/state.ts";
import { findJobsInTheWay } from "../../decide.ts";
import { findDrillVolume, requestDrill } from "../../drills.ts";
import { chosenNodeRefusal, quotaRefusal, queueRefusal, taskRefusal } from "../../request-refusals.ts";
import { jobId } from "../../review.ts";
import { hasData, listMachineDisks, machineTaskOf, type MachineDisk } from "./disks.ts";
import { VolumeJobCancelOrdered, VolumeJobRequested } from "../../../job/events.ts";
import { allDisksOf } from "../../../job/limits.ts";
import { withoutFirstImages } from "../../../job/machine-files.ts";
import type { JobTask, VmTask } from "../../../job/shapes.ts";
import { parentOf } from "../../../job/state.ts";
import { cloneSpec } from "./clone-spec.ts";
import { volumes } from "../../../volume/state.ts";
import { BackUpVm, DrillVm, OpenVmRepository, RestoreVm, RestoreVmAs } from "./commands.ts";
import { readerSpec, readerVolumeOf } from "./reader.ts";
import { absentField, lapsedConsentRefusal } from "../../absent-node.ts";
import { backupPolicyOf } from "../../../../workloads/spec/default-backup.ts";

interface Subject {
  readonly world: World;
  readonly context: DecideContext;
  readonly workload: Workload;
  readonly slot: string;
}

export const vmBackupRules = [
  BackUpVm.decidedBy(withMachine(backUpMachine)),
  DrillVm.decidedBy(withMachine(drillMachine)),
  RestoreVm.decidedBy(withMachine(restoreInPlace)),
  RestoreVmAs.decidedBy(withNewName(restoreAsNew)),
  OpenVmRepository.decidedBy(withNewName(openRepository)),
];

export const noMachine = (name: string): Rejection =>
  reject("conflict", `${name} is no virtual machine`, "for its volumes, see: aether volume backup --help");

function withMachine<C extends Command>(rule: (subject: Subject, command: C) => Decision): Decide<C> {
  return (world, command, context) => {
    const [name = "", slot = ""] = command.id.split(".");
    // Another tenant's workload gets the same answer as a workload that does not exist.
    const workload = visibleWorkload(world, context.actor, name);
    if (workload === undefined) return noWorkload(name);
    if (workload.row.spec.template.kind !== "vm") return noMachine(name);
    return actorRefusal(world, context) ?? rule({ world, context, workload, slot }, command);
  };
}

function withNewName<C extends Command>(rule: Decide<C>): Decide<C> {
  return (world, command, context) => {
    const refusal = actorRefusal(world, context);
    if (refusal !== null) return refusal;
    const isTaken = world.get(workloads, command.id) !== undefined || world.countBy(volumes, "name", command.id) > 0;
    return isTaken
      ? reject("conflict", `the name ${command.id} is taken`, "choose another with --as")
      : rule(world, command, context);
  };
}

function backUpMachine(subject: Subject): Decision {
  const { world, workload, slot } = subject;
  const disks = listMachineDisks(workload.id, slot, asRunning(world, workload, slot).row.spec).filter((disk) =>
    hasData(world, disk),
  );
  if (disks.length === 0)
    return reject("conflict", `${workload.id}.${slot} has no volume with data`, `see: aether workload show ${workload.id}`);
  const task: JobTask = { kind: "backup" };
  return (
    disksRefusal(subject, disks, task) ??
    requestJob(world, subject.context, workload.row.spec, task, machineTaskOf(workload, slot, disks))
  );
}

function drillMachine({ world, context, workload, slot }: Subject, { backup }: typeof DrillVm.Type): Decision {
  const { spec } = workload.row;
  if (spec.template.vm?.engine !== "qemu")
    return reject(
      "conflict",
      "only a machine under QEMU has drills",
      `instead: aether workload restore ${workload.id} --as NAME`,
    );
  const volume = findDrillVolume(world, workload.id, slot);
  if (volume === undefined) return reject("conflict", `${workload.id} has no volume, and so no backup`);
  const task: JobTask = { kind: "drill" };
  // A drill runs the machine, so the caller must be allowed to.
  const refusal =
    specRefusal(world, context.actor, spec) ?? taskRefusal(world, workload, volume, task) ?? queueRefusal(world, volume, task);
  if (refusal !== null) return refusal;
  const job = jobId(volume, context.bits);
  return { events: requestDrill(world, job, backup, null), answer: { job } };
}

/** The machine keeps its list of volumes, so no volume is left unused. One that the backup lacks keeps its data. */
function restoreInPlace(subject: Subject, command: typeof RestoreVm.Type): Decision {
  const { world, context, workload, slot } = subject;
  const { spec } = workload.row;
  const disks = chooseDisks(workload.id, slot, spec, command.names);
  if ("rejected" in disks) return disks;
  const task = restoreTask(command.id, command);
  const [lapsed = null] = disks.flatMap(({ volume }) => lapsedConsentRefusal(world, volume, task, command.plannedVolumes) ?? []);
  const refusal = disksRefusal(subject, disks, task) ?? separationRefusal(subject, disks, command.node) ?? lapsed;
  if (refusal !== null) return refusal;

  const restored = command.template && { ...command.template, volumes: spec.template.volumes };
  const template = restored && withAvailableImages(world, context, restored);
  const changesDefinition = template !== undefined && !isSameJson(template, spec.template);
  const unusable = changesDefinition ? definitionRefusal(subject, template) : null;
  if (unusable !== null) return unusable;
  const vm = { ...machineTaskOf(workload, slot, disks), ...(changesDefinition && { template }) };
  const inTheWay = findJobsInTheWay(world, vm.disks[0] ?? "", task).map(({ id }) => VolumeJobCancelOrdered.of(id, {}));
  return requestJob(world, context, spec, task, vm, inTheWay);
}

/** A machine whose disks are on two nodes starts on neither. One whose node is lost does not run anyway, and may get back what there is. */
function separationRefusal(
  { world, workload, slot }: Subject,
  restored: readonly MachineDisk[],
  node: string | undefined,
): Rejection | null {
  for (const { volume } of node === undefined ? [] : listMachineDisks(workload.id, slot, workload.row.spec)) {
    const row = world.get(volumes, volume)?.row;
    if (row?.wanted !== "kept" || restored.some((disk) => disk.volume === volume)) continue;
    if (row.node === node || isShared(row.driver) || !isResponding(world, row.node)) continue;
    return reject(
      "conflict",
      `the backup lacks ${volume}, which stays on ${row.node}, so the machine could not start on ${node}`,
      "leave out --node and migrate the machine afterwards, or restore it with --as NAME",
    );
  }
  return null;
}

function definitionRefusal({ world, context, workload }: Subject, template: Template): Rejection | null {
  const { spec } = workload.row;
  const hint = "to restore only the disks, add --keep-definition";
  if (spec.replicas > 1 || spec.type === "daemon" || (spec.service ?? spec.application) !== undefined)
    return reject("conflict", `the backup has another definition, and that of ${workload.id} is not this machine's alone`, hint);
  // This is only a trial: the job declares the definition when it swaps the disks.
  const trial = declareWorkload(world, workload.id, { ...spec, template }, context);
  return "rejected" in trial ? reject(trial.reason, `the backup's definition is refused: ${trial.message}`, hint) : null;
}

/** The new workload is declared in the entry that requests the job, and waits until the job has made its disks. */
function restoreAsNew(world: World, command: typeof RestoreVmAs.Type, context: DecideContext): Decision {
  const { id: name, from, node } = command;
  if (command.definition.template.kind !== "vm") return noMachine(parentOf(from));
  if (!isSettled(world)) return unsettledRefusal();
  const spec = specOfRestored(world, context, command);
  const refusal = sourceRefusal(world, context, from, spec);
  if (refusal !== null) return refusal;
  const declaration = declareWorkload(world, name, spec, context);
  if ("rejected" in declaration) return declaration;
  const disks = chooseDisks(name, "0", spec, command.names);
  if ("rejected" in disks) return disks;

  const sizeBytes = spec.template.volumes.reduce((sum, entry) => sum + entry.sizeBytes, 0);
  const subject = { id: name, row: { spec } };
  const unfit = chosenNodeRefusal(world, subject, node) ?? quotaRefusal(world, subject, disks[0]?.volume ?? "", sizeBytes);
  if (unfit !== null) return unfit;
  const vm = { ...machineTaskOf({ id: name, row: { revision: 1 } }, "0", disks), isNew: true } as const;
  const stop = command.stopped === true ? [WorkloadStopped.of(name, {})] : [];
  return requestJob(world, context, spec, restoreTask(from, command), vm, [...declaration.events, ...stop]);
}

/** Under another name the machine may run beside its source, so it gets none of what two machines cannot share. */
function specOfRestored(world: World, context: DecideContext, { id, from, definition }: typeof RestoreVmAs.Type): WorkloadSpec {
  const template = withAvailableImages(world, context, definition.template);
  const { shortName: _shortName, backup, ...copy } = cloneSpec(definition, template);
  const isSameMachine = from === `${id}.0`;
  const spec = isSameMachine ? { ...copy, template: { ...template, volumes: copy.template.volumes } } : copy;
  // A tenant's people may not name a repository for a new workload. The job reads that of the source.
  const tenant = tenantOf(context.actor);
  return tenant === undefined ? { ...spec, ...(backup && { backup }) } : { tenant, ...spec };
}

/** The repository is the source's if the cluster has that workload, and otherwise that of the definition. */
function sourceRefusal(world: World, { actor }: DecideContext, from: string, spec: WorkloadSpec): Rejection | null {
  const source = visibleWorkload(world, actor, parentOf(from))?.row.spec;
  // Whoever may not run the source may not get its data either.
  if (source !== undefined && backupPolicyOf(world, source)?.repository !== undefined && source.tenant === spec.tenant)
    return specRefusal(world, actor, source);
  if (backupPolicyOf(world, spec)?.repository !== undefined) return null;
  return reject(
    "not_found",
    `no repository is known for ${parentOf(from)}`,
    "an operator of the cluster names one with --repository",
  );
}

function openRepository(
  world: World,
  { id, repository, tenant }: typeof OpenVmRepository.Type,
  context: DecideContext,
): Decision {
  const declaration = declareWorkload(world, id, readerSpec(repository, tenant), context);
  if ("rejected" in declaration) return declaration;
  return { events: [...declaration.events, WorkloadStopped.of(id, {})], answer: { volume: readerVolumeOf(id) } };
}

/** Restored disks need no first image, so the definition goes without if the cluster no longer has one. */
function withAvailableImages(world: World, { actor }: DecideContext, template: Template): Template {
  const hasAll = artifactsOf(template).every(({ digest }) => tagsFor(actor, world.get(artifacts, digest)?.row).length > 0);
  return hasAll ? template : withoutFirstImages(template);
}

function chooseDisks(workload: string, slot: string, spec: WorkloadSpec, names: readonly string[] | undefined) {
  const all = listMachineDisks(workload, slot, spec);
  const lacking = names?.find((name) => !all.some((disk) => disk.name === name));
  if (lacking !== undefined)
    return reject("conflict", `${workload} no longer has the volume ${lacking}`, "add it to its file, or restore with --as NAME");
  const disks = all.filter(({ name }) => names?.includes(name) ?? true);
  return disks.length > 0
    ? disks
    : reject("conflict", `${workload} has no volume to restore`, "see: aether workload restore --help");
}

const restoreTask = (from: string, { backup, node }: { readonly backup: string; readonly node?: string }): JobTask => ({
  kind: "restore",
  from: allDisksOf(from),
  backup,
  ...(node !== undefined && { node }),
});

function disksRefusal({ world, workload }: Subject, disks: readonly MachineDisk[], task: JobTask): Rejection | null {
  for (const { volume } of disks) {
    const refusal = taskRefusal(world, workload, volume, task) ?? queueRefusal(world, volume, task);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** The job is named after the first disk. `precedingEvents` go into the same entry. */
function requestJob(
  world: World,
  { bits }: DecideContext,
  { tenant }: WorkloadSpec,
  task: JobTask,
  vm: VmTask,
  precedingEvents: readonly DomainEvent[] = [],
): Decision {
  const job = jobId(vm.disks[0] ?? "", bits);
  const request = VolumeJobRequested.of(job, {
    task,
    tenant: tenant ?? null,
    dueAt: null,
    vm,
    ...absentField(world, vm.disks[0] ?? "", task),
  });
  return { events: [...precedingEvents, request], answer: { job } };
}
