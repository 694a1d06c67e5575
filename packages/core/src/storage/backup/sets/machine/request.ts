/**
 * What all commands on a whole virtual machine share (docs/internals/storage.md). One that is accepted requests one job for
 * all disks, and answers with that job's id. The first refusal is the answer, and the checks come in three stages:
 *
 * 1. `withMachine`: the caller can see the workload, and is not revoked.
 * 2. The command's own checks, in decide.ts and snapshots.ts.
 * 3. `requestJob`: each disk allows the task, as if it were asked alone.
 */
import { actorRefusal } from "../../../../cluster/cluster/access.ts";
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
import type { Workload } from "../../../../workloads/placement/instances.ts";
import type { Template } from "../../../../workloads/spec/spec.ts";
import { noWorkload, visibleWorkload } from "../../../../workloads/tenant/tenant-visibility.ts";
import { declareWorkload } from "../../../../workloads/workload/declare.ts";
import { workloads } from "../../../../workloads/workload/state.ts";
import type { JobTask, VmTask } from "../../../job/shapes.ts";
import { volumes } from "../../../volume/state.ts";
import { cancelJobsInTheWay } from "../../decide.ts";
import { jobRefusal } from "../../request-refusals.ts";
import { request } from "../../request.ts";
import { jobId } from "../../review.ts";

/** What a command is about. Its id begins with WORKLOAD.SLOT. */
export interface Machine {
  readonly world: World;
  readonly context: DecideContext;
  readonly workload: Workload;
  readonly slot: string;
  readonly instance: string;
}

export const noMachine = (name: string): Rejection =>
  reject("conflict", `${name} is no virtual machine`, "for its volumes, see: aether volume --help");

export function withMachine<C extends Command>(rule: (machine: Machine, command: C) => Decision): Decide<C> {
  return (world, command, context) => {
    const [name = "", slot = ""] = command.id.split(".");
    // Another tenant's workload gets the same answer as a workload that does not exist.
    const workload = visibleWorkload(world, context.actor, name);
    if (workload === undefined) return noWorkload(name);
    return actorRefusal(world, context) ?? rule({ world, context, workload, slot, instance: `${name}.${slot}` }, command);
  };
}

/** For the workload that a restore or a clone declares. */
export function takenNameRefusal(world: World, name: string): Rejection | null {
  const isTaken = world.get(workloads, name) !== undefined || world.countBy(volumes, "name", name) > 0;
  return isTaken ? reject("conflict", `the name ${name} is taken`, "choose another") : null;
}

/** Why the machine cannot get back the other definition of a backup or a snapshot, or null. */
export function definitionRefusal(
  { world, context, workload }: Machine,
  source: "backup" | "snapshot",
  template: Template,
): Rejection | null {
  const { spec } = workload.row;
  const hint = "to restore only the disks, add --keep-definition";
  const hasOtherInstances = spec.replicas > 1 || spec.type === "daemon";
  const belongsToApplication = spec.service !== undefined || spec.application !== undefined;
  if (hasOtherInstances || belongsToApplication)
    return reject(
      "conflict",
      `the ${source} has another definition, and that of ${workload.id} is not this machine's alone`,
      hint,
    );
  // A caller who brings a definition back must be allowed to declare it. This is only a trial: the job declares it when it swaps the disks.
  const trial = declareWorkload(world, workload.id, { ...spec, template }, context);
  return "rejected" in trial ? reject(trial.reason, `the ${source}'s definition is refused: ${trial.message}`, hint) : null;
}

/** `precedingEvents` go into the same entry, before the request. They are not written if the job is refused. */
export function requestJob(
  { world, context, workload, instance }: Machine,
  task: JobTask,
  ofMachine: Omit<VmTask, "instance" | "revision">,
  precedingEvents: readonly DomainEvent[] = [],
): Decision {
  const { disks } = ofMachine;
  const [refusal] = disks.flatMap((disk) => jobRefusal(world, workload, disk, task) ?? []);
  if (refusal !== undefined) return refusal;
  // The job is named after the first disk. It records the workload's revision, and one that rests on the definition fails if that changes.
  const job = jobId(disks[0] ?? "", context.bits);
  const vm = { instance, revision: workload.row.revision, ...ofMachine };
  const cancelOrders = cancelJobsInTheWay(world, disks, () => task);
  const requested = request(world, job, task, null, { vm, tenant: workload.row.spec.tenant ?? null });
  return { events: [...precedingEvents, ...cancelOrders, requested], answer: { job } };
}
