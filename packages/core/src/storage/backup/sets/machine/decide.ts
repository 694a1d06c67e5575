/** Decides whether a whole virtual machine is backed up, drilled or restored. What these commands share with those of snapshots is in request.ts. */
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
import { tenantOf } from "../../../../kernel/tenancy.ts";
import type { World } from "../../../../kernel/world.ts";
import { artifacts, tagsFor } from "../../../../workloads/artifact/state.ts";
import { asRunning } from "../../../../workloads/placement/instances.ts";
import { visibleWorkload } from "../../../../workloads/tenant/tenant-visibility.ts";
import { isResponding } from "../../../failover/volume-failover.ts";
import { artifactsOf } from "../../../../workloads/spec/artifacts.ts";
import type { Template, WorkloadSpec } from "../../../../workloads/spec/spec.ts";
import { isShared } from "../../../../workloads/spec/storage.ts";
import { specRefusal } from "../../../../workloads/tenant/policy.ts";
import { declareWorkload } from "../../../../workloads/workload/declare.ts";
import { WorkloadStopped } from "../../../../workloads/workload/events.ts";
import { findDrillDisk } from "../../drills.ts";
import { chosenNodeRefusal, quotaRefusal } from "../../request-refusals.ts";
import { jobId } from "../../review.ts";
import { hasData, listMachineDisks, diskFields, type MachineDisk } from "./disks.ts";
import { allDisksOf } from "../../../job/limits.ts";
import { withoutFirstImages } from "../../../job/machine-files.ts";
import type { JobTask } from "../../../job/shapes.ts";
import { parentOf } from "../../../job/state.ts";
import { cloneSpec } from "./clone-spec.ts";
import { volumes } from "../../../volume/state.ts";
import { BackUpVm, DrillVm, OpenVmRepository, RestoreVm, RestoreVmAs } from "./commands.ts";
import { readerSpec, readerVolumeOf } from "./reader.ts";
import { lapsedConsentRefusal } from "../../absent-node.ts";
import { backupPolicyOf } from "../../../../workloads/spec/default-backup.ts";
import { request } from "../../request.ts";
import { nameOfWorkload, nameOfVolume } from "../../../../workloads/names/resolve.ts";
import { definitionRefusal, noMachine, requestJob, takenNameRefusal, withMachine, type Machine } from "./request.ts";

export const vmBackupRules = [
  BackUpVm.decidedBy(withVm(backUpMachine)),
  DrillVm.decidedBy(withVm(drillMachine)),
  RestoreVm.decidedBy(withVm(restoreInPlace)),
  RestoreVmAs.decidedBy(withNewName(restoreAsNew)),
  OpenVmRepository.decidedBy(withNewName(openRepository)),
];

/** A workload that is no machine any more keeps its snapshots, but has no backups of a machine. */
function withVm<C extends Command>(rule: (machine: Machine, command: C) => Decision): Decide<C> {
  return withMachine((machine, command) => {
    const { id, row } = machine.workload;
    return row.spec.template.kind === "vm" ? rule(machine, command) : noMachine(id);
  });
}

function withNewName<C extends Command>(rule: Decide<C>): Decide<C> {
  return (world, command, context) =>
    actorRefusal(world, context) ?? takenNameRefusal(world, command.id) ?? rule(world, command, context);
}

function backUpMachine(machine: Machine): Decision {
  const { world, workload, slot } = machine;
  const disks = listMachineDisks(workload.id, slot, asRunning(world, workload, slot).row.spec).filter((disk) =>
    hasData(world, disk),
  );
  if (disks.length === 0)
    return reject(
      "conflict",
      `${workload.id}.${slot} has no volume with data`,
      `see: aether workload show ${nameOfWorkload(world, workload.id)}`,
    );
  return requestJob(machine, { kind: "backup" }, diskFields(disks));
}

function drillMachine(machine: Machine, { backup }: typeof DrillVm.Type): Decision {
  const { world, context, workload, slot } = machine;
  const { spec } = workload.row;
  if (spec.template.vm?.engine !== "qemu")
    return reject(
      "conflict",
      "only a machine under QEMU has drills",
      `instead: aether workload restore ${nameOfWorkload(world, workload.id)} --as NAME`,
    );
  const disk = findDrillDisk(workload, slot);
  if (disk === undefined) return reject("conflict", `${workload.id} has no volume, and so no backup`);
  const task: JobTask = { kind: "drill", ...(backup !== undefined && { backup }) };
  // A drill runs the machine, so the caller must be allowed to.
  return specRefusal(world, context.actor, spec) ?? requestJob(machine, task, diskFields([disk]));
}

/** The machine keeps its list of volumes, so no volume is left unused. One that the backup lacks keeps its data. */
function restoreInPlace(machine: Machine, command: typeof RestoreVm.Type): Decision {
  const { world, context, workload, slot } = machine;
  const { spec } = workload.row;
  const disks = chooseDisks(workload.id, slot, spec, command.names);
  if ("rejected" in disks) return disks;
  const task = restoreTask(command.id, command);
  const fields = diskFields(disks);
  const refusal =
    separationRefusal(machine, disks, command.node) ??
    lapsedConsentRefusal(world, fields.disks, () => task, command.plannedVolumes);
  if (refusal !== null) return refusal;

  const restored = command.template && { ...command.template, volumes: spec.template.volumes };
  const template = restored && withAvailableImages(world, context, restored);
  if (template === undefined || isSameJson(template, spec.template)) return requestJob(machine, task, fields);
  return definitionRefusal(machine, "backup", template) ?? requestJob(machine, task, { ...fields, template });
}

/** A machine whose disks are on two nodes starts on neither. One whose node is lost does not run anyway, and may get back what there is. */
function separationRefusal(
  { world, workload, slot }: Machine,
  restored: readonly MachineDisk[],
  node: string | undefined,
): Rejection | null {
  for (const { volume } of node === undefined ? [] : listMachineDisks(workload.id, slot, workload.row.spec)) {
    const row = world.get(volumes, volume)?.row;
    if (row?.wanted !== "kept" || restored.some((disk) => disk.volume === volume)) continue;
    if (row.node === node || isShared(row.driver) || !isResponding(world, row.node)) continue;
    return reject(
      "conflict",
      `the backup lacks ${nameOfVolume(world, volume)}, which stays on ${row.node}, so the machine could not start on ${node}`,
      "leave out --node and migrate the machine afterwards, or restore it with --as NAME",
    );
  }
  return null;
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
  const declared = { id: name, row: { spec } };
  const unfit = chosenNodeRefusal(world, declared, node) ?? quotaRefusal(world, declared, disks[0]?.volume ?? "", sizeBytes);
  if (unfit !== null) return unfit;
  const vm = { instance: `${name}.0`, revision: 1, ...diskFields(disks), isNew: true } as const;
  const stop = command.stopped === true ? [WorkloadStopped.of(name, {})] : [];
  const job = jobId(vm.disks[0] ?? "", context.bits);
  const requested = request(world, job, restoreTask(from, command), null, { vm, tenant: spec.tenant ?? null });
  return { events: [...declaration.events, ...stop, requested], answer: { job } };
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
