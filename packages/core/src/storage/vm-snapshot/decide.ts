/** The rules of snapshots of whole machines. Each requests one job for all disks (docs/internals/storage/vm-snapshots.md). */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { agents } from "../../cluster/agent/state.ts";
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Command, type Decide, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { placements } from "../../workloads/placement/state.ts";
import type { Workload } from "../../workloads/scheduler/instances.ts";
import { noWorkload, visibleWorkload } from "../../workloads/scheduler/tenant-visibility.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { isReader, volumeIdOf } from "../../workloads/spec/storage.ts";
import { declareWorkload } from "../../workloads/workload/decide.ts";
import { WorkloadStopped } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { queueRefusal, taskRefusal } from "../backup/decide.ts";
import { jobId } from "../backup/review.ts";
import { snapshotExcess } from "../backup/snapshot-quota.ts";
import { cloneExcess, disksWith, explainUnusable, templateOfSnapshot } from "../backup/vm-jobs.ts";
import { VolumeJobRequested } from "../job/events.ts";
import type { JobTask, VmTask } from "../job/shapes.ts";
import { parentOf, restoreOf, volumeJobs } from "../job/state.ts";
import { volumes, writerOf } from "../volume/state.ts";
import { cloneSpec } from "./clone-spec.ts";
import * as commands from "./commands.ts";
import { VmSnapshotForgotten } from "./events.ts";
import { snapshotNameOf, vmSnapshots, type VmSnapshot } from "./state.ts";

/** What a command's id names. */
interface Subject {
  readonly world: World;
  readonly context: DecideContext;
  readonly workload: Workload;
  readonly instance: string;
  readonly slot: string;
  readonly name: string;
}

/** Also those whose disks have lost them. */
const snapshotsMax = 1_000;

export const vmSnapshotRules = [
  commands.TakeVmSnapshot.decidedBy(
    withSubject((subject, { id }) => {
      const { world, workload, instance, slot, name } = subject;
      const { template } = workload.row.spec;
      const disks = ownVolumes(workload.id, slot, template);
      if (world.get(vmSnapshots, id) !== undefined)
        return reject("conflict", `${instance} has a snapshot ${name} already`, "choose another name");
      const refusal = templateRefusal(workload.id, template, disks) ?? stateRefusal(subject, disks);
      if (refusal !== null) return refusal;
      const excess = snapshotExcess(world, disks[0] ?? "", false, disks);
      return excess === null ? request(subject, { kind: "snapshot", name }, { disks }) : reject("conflict", excess);
    }),
  ),
  commands.RemoveVmSnapshot.decidedBy(
    withSnapshot((subject, snapshot) => {
      const disks = disksWith(subject.world, snapshot);
      const restore = restoreOf(subject.world, subject.instance);
      if (restore !== undefined) return comesFirst(restore.id);
      if (disks.length === 0) return { events: [VmSnapshotForgotten.of(snapshot.id, {})], answer: { job: null } };
      return request(subject, { kind: "remove-snapshot", name: subject.name }, { disks });
    }),
  ),
  commands.RevertVm.decidedBy(
    withSnapshot((subject, snapshot, { keepDefinition }) => {
      const refusal =
        unusableRefusal(subject, snapshot) ?? (keepDefinition === true ? null : definitionRefusal(subject, snapshot));
      const vm = { disks: snapshot.row.disks, ...(keepDefinition === true && { keepsDefinition: true as const }) };
      return refusal ?? request(subject, { kind: "rollback", name: subject.name }, vm);
    }),
  ),
  commands.CloneVm.decidedBy(
    withSnapshot((subject, snapshot, { workload, keepTpm, stopped }) => {
      const { world, context, name } = subject;
      const unusable = unusableRefusal(subject, snapshot);
      if (unusable !== null) return unusable;
      if (world.get(workloads, workload) !== undefined || world.countBy(volumes, "name", workload) > 0)
        return reject("conflict", `the name ${workload} is taken`, "choose another");
      const spec = cloneSpec(subject.workload.row.spec, templateOfSnapshot(world, snapshot));
      const declared = declareWorkload(world, workload, spec, context);
      if ("rejected" in declared) return declared;
      const copies = ownVolumes(workload, "0", spec.template);
      const vm = { disks: snapshot.row.disks, clone: { workload, disks: copies, keepsTpm: keepTpm === true } };
      const excess = cloneExcess(world, snapshot.row.tenant, vm.disks);
      if (excess !== null) return reject("conflict", excess, `see: aether tenant show ${snapshot.row.tenant}`);
      const before = [...declared.events, ...(stopped === true ? [WorkloadStopped.of(workload, {})] : [])];
      return request(subject, { kind: "clone", name }, vm, before);
    }),
  ),
];

const ownVolumes = (workload: string, slot: string, template: Template): readonly string[] =>
  template.volumes.flatMap((entry) => (isReader(entry) ? [] : volumeIdOf(workload, slot, entry)));

/** A snapshot holds volumes, so all of the machine's state must be in them. */
function templateRefusal(name: string, template: Template, disks: readonly string[]): Rejection | null {
  const { vm, image, resources } = template;
  if (vm === undefined) return reject("conflict", `${name} is no virtual machine`, "see: aether volume snapshot --help");
  const hasRootState = (image ?? vm.firmware ?? vm.tpm) !== undefined || (vm.cdrom !== undefined && resources.diskBytes > 0);
  if (template.volumes.some(({ path }) => path === "/") || (!hasRootState && disks.length > 0)) return null;
  return reject(
    "conflict",
    `the root disk of ${name} is no volume, so it is lost at a stop and has no snapshots`,
    'add [[volumes]] with path = "/" to its file. That disk begins as the image, so first save what you need with: aether workload cp',
  );
}

/** The snapshot must hold disks of one moment, and the template that ran with them. */
function stateRefusal({ world, workload, instance }: Subject, disks: readonly string[]): Rejection | null {
  const see = `see: aether workload show ${workload.id}`;
  const isBehind = world
    .by(placements, "instance", instance)
    .some(({ row }) => row.ended === null && row.revision !== workload.row.revision);
  if (isBehind) return reject("conflict", `${instance} is being updated`, see);
  if (world.countBy(vmSnapshots, "reverting", instance) > 0 || restoreOf(world, instance) !== undefined)
    return reject("conflict", `${instance} is being reverted or restored`, see);
  if (world.countBy(vmSnapshots, "workload", workload.id) >= snapshotsMax)
    return reject("too_large", `${workload.id} has ${snapshotsMax} snapshots`, "see: aether workload snapshot remove --help");
  const foreign = disks.find((id) => [world.get(volumes, id) ?? []].flat().every((volume) => writerOf(volume) !== workload.id));
  return foreign === undefined ? null : reject("conflict", `${instance} has not run with the volume ${foreign}`, see);
}

function unusableRefusal({ world, instance, name }: Subject, snapshot: VmSnapshot): Rejection | null {
  const why = explainUnusable(world, snapshot);
  const hint = `to forget it: aether workload snapshot remove ${instance} ${name}`;
  return why === null ? null : reject("conflict", `snapshot ${name} cannot be used: ${why}`, hint);
}

/** Whoever brings a definition back must be allowed to declare it. */
function definitionRefusal({ world, context, workload: { id, row } }: Subject, snapshot: VmSnapshot): Rejection | null {
  const { spec } = row;
  const template = templateOfSnapshot(world, snapshot);
  if (isSameJson(template, spec.template)) return null;
  const hint = "to revert only the disks, add --keep-definition";
  if (spec.replicas > 1 || spec.type === "daemon" || (spec.service ?? spec.application) !== undefined)
    return reject("conflict", `the snapshot has another definition, and that of ${id} is not this machine's alone`, hint);
  const declared = declareWorkload(world, id, { ...spec, template }, context);
  return "rejected" in declared
    ? reject(declared.reason, `the snapshot's definition is refused: ${declared.message}`, hint)
    : null;
}

const comesFirst = (job: string): Rejection =>
  reject("conflict", `job ${job} comes first`, `wait, or: aether volume job cancel ${job}`);

/** Each disk must allow the task, as if it were asked alone. */
function request(
  { world, context, workload, instance }: Subject,
  task: JobTask,
  vm: Omit<VmTask, "instance" | "revision">,
  before: readonly DomainEvent[] = [],
): Decision {
  for (const disk of vm.disks) {
    const refusal = taskRefusal(world, workload, disk, task) ?? queueRefusal(world, disk, task) ?? agentRefusal(world, disk);
    if (refusal !== null) return refusal;
  }
  // A revert passes the queue, and so could use a snapshot that is then removed while its disks are of two moments.
  const removal = world.by(volumeJobs, "instance", instance).find(({ row }) => row.vm && row.task.kind === "remove-snapshot");
  if (removal !== undefined && task.kind === "rollback") return comesFirst(removal.id);
  const job = jobId(vm.disks[0] ?? "", context.bits);
  const { revision, spec } = workload.row;
  const requested = VolumeJobRequested.of(job, {
    task,
    tenant: spec.tenant ?? null,
    dueAt: null,
    vm: { instance, revision, ...vm },
  });
  return { events: [...before, requested], answer: { job } };
}

function agentRefusal(world: World, disk: string): Rejection | null {
  const node = world.get(volumes, disk)?.row.node ?? "";
  return (world.get(agents, node)?.row.report?.state.level ?? 6) < 6
    ? reject("feature_level", `snapshots of machines need release 0.6.0, and the agent of ${node} is older`, "upgrade that agent")
    : null;
}

function withSubject<C extends Command>(rule: (subject: Subject, command: C) => Decision): Decide<C> {
  return (world, command, context) => {
    const [owner = "", slot = ""] = command.id.split(".");
    const workload = visibleWorkload(world, context.actor, owner);
    if (workload === undefined) return noWorkload(owner);
    if (featureLevelOf(world) < 6)
      return reject("feature_level", "snapshots of machines need feature level 6", "see: aether cluster upgrade --help");
    const subject = { world, context, workload, slot, instance: parentOf(command.id), name: snapshotNameOf(command.id) };
    return actorRefusal(world, context) ?? rule(subject, command);
  };
}

function withSnapshot<C extends Command>(rule: (subject: Subject, snapshot: VmSnapshot, command: C) => Decision): Decide<C> {
  return withSubject((subject, command) => {
    const snapshot = subject.world.get(vmSnapshots, command.id);
    const { instance, name, workload } = subject;
    return snapshot === undefined
      ? reject("not_found", `${instance} has no snapshot ${name}`, `see: aether workload snapshot list ${workload.id}`)
      : rule(subject, snapshot, command);
  });
}
