/**
 * The rules of workloads: the commands of operators, and the scheduler's `ReconcileWorkload`.
 *
 * An operator wants a workload running, stopped, removed or purged. A removed workload keeps its volumes, and can be recovered; a purged one
 * is deleted for good. workloads/workload/transitions.ts has the legal steps:
 *
 *   start     running or stopped           -> running
 *   restart   running                      -> running
 *   stop      running                      -> stopped
 *   remove    running or stopped           -> removed
 *   recover   removed                      -> stopped
 *   purge     running, stopped or removed  -> purged
 *
 * Most commands that find their work done succeed without an event. The rules check first who asks, then who owns the workload, and then
 * what is asked. The first refusal is the answer.
 */
import * as commands from "../../workloads/workload/commands.ts";
import * as events from "../../workloads/workload/events.ts";
import { reject, nothing, type Command, type Decide, type DecideContext, type Decision } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { PlacementRetired } from "../../workloads/placement/events.ts";
import { specRefusal } from "../../workloads/tenant/policy.ts";
import { volumes } from "../../storage/volume/state.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { setStoppedSlots } from "../../workloads/workload/restore.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { allows, isRemoved, type Step } from "../../workloads/workload/transitions.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { listInstances, type Workload } from "../../workloads/placement/instances.ts";
import { findApplication, ownerRefusal } from "../../workloads/workload/owned.ts";
import { deferUpdates } from "../plan/machine-changes.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { planWorkload } from "../plan/plan.ts";
import { visibleWorkload, noWorkload } from "../../workloads/tenant/tenant-visibility.ts";
import { readerRefusal } from "../../storage/claim/volume-claims.ts";
import { blockedRestartRefusal } from "../../workloads/workload/stopped-instances.ts";
import { declareWorkload } from "../../workloads/workload/declare.ts";
import { changedImageRefusal } from "../../workloads/workload/changed-image.ts";
import { listLastingRootDisks } from "../../workloads/placement/own-files.ts";
import { nameOfWorkload } from "../../workloads/names/resolve.ts";

/** The rule of a command, once its workload is found and the caller may command it. */
type WorkloadRule<C extends Command> = (workload: Workload, command: C, world: World, actor: Identity) => Decision;
const reconcileEventsMax = 1_000;

export const workloadRules = [
  commands.DeclareWorkload.decidedBy((world, { id, spec, atNextRestart }, context) => {
    const decision = (atNextRestart === true ? declareForNextRestart : declareWorkload)(world, id, spec, context);
    // A revert and a restore declare a workload too, but they replace the disks along with the image.
    return "rejected" in decision ? decision : (changedImageRefusal(world, id, spec) ?? decision);
  }),
  commands.StartWorkload.decidedBy(withWorkload((workload, _command, world, actor) => startWorkload(world, actor, workload))),
  commands.StopWorkload.decidedBy(withWorkload((workload, _command, world) => stopWorkload(world, workload))),
  commands.RestartWorkload.decidedBy(withWorkload((workload, _command, world, actor) => restartWorkload(world, actor, workload))),
  commands.RecoverWorkload.decidedBy(withWorkload((workload, _command, world) => recoverWorkload(world, workload))),
  commands.RemoveWorkload.decidedBy(
    withWorkload((workload, command, world) =>
      command.purge === true ? purgeWorkload(world, workload, command.volumes === true) : removeWorkload(world, workload),
    ),
  ),
  commands.ReconcileWorkload.decidedBy((world, { id }, { at }) => reconcileWorkload(world, id, at)),
];

function declareForNextRestart(world: World, id: string, spec: WorkloadSpec, context: DecideContext): Decision {
  if (spec.template.kind !== "vm" || spec.type === "job")
    return reject("invalid", "only a machine that is no job can wait for its next restart", "leave --at-next-restart out");
  const decision = declareWorkload(world, id, spec, context);
  const workload = world.get(workloads, id);
  if ("rejected" in decision || workload?.row.wanted !== "running") return decision;
  // The declared spec may differ from the given one, by policies and by the names that it binds.
  const declared = decision.events.find(({ type }) => type === events.WorkloadDeclared.type);
  const { template } = (declared as typeof events.WorkloadDeclared.Type | undefined)?.spec ?? workload.row.spec;
  const newRevisions = isSameJson(template, workload.row.spec.template) ? 0 : 1;
  return { events: [...decision.events, ...deferUpdates(world, workload, template, newRevisions)] };
}

/** Also starts the instances that were stopped one by one. */
function startWorkload(world: World, actor: Identity, workload: Workload): Decision {
  const { id, row } = workload;
  const application = findApplication(world, workload);
  if (row.isPaused === true && row.wanted === "running" && application !== undefined) {
    const message = `job ${id} is paused, because ${application} or a service that the job uses is stopped`;
    return reject("conflict", message, `first: aether app start ${application}`);
  }
  const decision = startRun(world, actor, workload);
  return "rejected" in decision ? decision : { events: [...decision.events, ...setStoppedSlots(id, row, [])] };
}

function startRun(world: World, actor: Identity, workload: Workload): Decision {
  const { wanted, outcome, spec } = workload.row;
  // A tenant's policy may have changed since the spec was declared, or an operator may have declared it. So the policy is checked again.
  const refusal = specRefusal(world, actor, spec);
  if (refusal !== null) return refusal;
  if (wanted !== "running") return transition(world, workload, events.WorkloadStarted);

  // A job whose run has ended runs again, unless it has a schedule: then it waits for its next due time.
  const hasRunEnded = outcome !== null;
  if (hasRunEnded) return spec.schedule === undefined ? transition(world, workload, events.WorkloadStarted) : nothing;

  // The workload is running already. Retiring the placements that have finished makes their instances run again, and leaves the others alone.
  const finishedPlacements = listInstances(world, workload).flatMap(({ finished }) => finished ?? []);
  return { events: finishedPlacements.map(({ id }) => PlacementRetired.of(id, {})) };
}

const stopWorkload = (world: World, workload: Workload): Decision =>
  workload.row.wanted === "stopped" ? nothing : transition(world, workload, events.WorkloadStopped);

/** A restart checks the tenant's policy again, as a start does. */
const restartWorkload = (world: World, actor: Identity, workload: Workload): Decision =>
  specRefusal(world, actor, workload.row.spec) ??
  blockedRestartRefusal(world, workload) ??
  transition(world, workload, events.WorkloadRestarted);

/** `isRemoved` holds for a purged workload too, whose recovery is then refused. A running or stopped workload has nothing to recover. */
const recoverWorkload = (world: World, workload: Workload): Decision =>
  isRemoved(workload.row.wanted) ? transition(world, workload, events.WorkloadRecovered) : nothing;

const removeWorkload = (world: World, workload: Workload): Decision =>
  isRemoved(workload.row.wanted) ? nothing : transition(world, workload, events.WorkloadRemoved);

/** A purge deletes the workload's volumes, but no standalone ones. The caller must ask for that, and no instance may still read them. */
function purgeWorkload(world: World, workload: Workload, deletesVolumes: boolean): Decision {
  const { id, row } = workload;
  if (row.wanted === "purged") return nothing;
  const hasVolumes = world.countBy(volumes, "workload", id) > 0;
  if (!deletesVolumes && (hasVolumes || listLastingRootDisks(world, id).length > 0)) {
    const hint = `to delete their data too: aether workload remove ${nameOfWorkload(world, id)} --purge --volumes`;
    return reject("conflict", `workload ${id} has ${hasVolumes ? "volumes" : "root disks"}`, hint);
  }
  return readerRefusal(world, world.by(volumes, "workload", id)) ?? transition(world, workload, events.WorkloadPurgeOrdered);
}

/** Writes what the scheduler's plan has decided. Any prefix of a plan may be committed alone, and the next plan finds the rest. */
function reconcileWorkload(world: World, id: string, now: number): Decision {
  const workload = world.get(workloads, id);
  if (workload === undefined) return nothing;
  return { events: planWorkload(world, workload, now).events.slice(0, reconcileEventsMax) };
}

/** The checks that come before the rule of each command on a workload that exists. */
function withWorkload<C extends Command>(rule: WorkloadRule<C>): Decide<C> {
  return (world, command, context) => {
    // To a tenant's person, a workload that is not the tenant's is missing.
    const workload = visibleWorkload(world, context.actor, command.id);
    if (workload === undefined) return noWorkload(command.id);
    const revoked = actorRefusal(world, context);
    if (revoked !== null) return revoked;
    // An application would undo a command on a workload that it manages. So a release of its service may only be restarted, or purged once it
    // is removed. A job of its blueprint takes every command but a removal.
    const managedByApplication = ownerRefusal(world, workload, command.type);
    if (managedByApplication !== null) return managedByApplication;
    return rule(workload, command, world, context.actor);
  };
}

/** The event that changes what is wanted of the workload, or a refusal if that step is not legal now. */
function transition(
  world: World,
  { id, row: { wanted } }: Workload,
  event: { readonly type: Step; of(id: string, payload: object): DomainEvent },
): Decision {
  if (allows(wanted, event.type)) return { events: [event.of(id, {})] };
  if (wanted === "purged")
    return reject("illegal_transition", `workload ${id} is being purged`, "when that has ended: aether run FILE");
  const name = nameOfWorkload(world, id);
  const hint = wanted === "removed" ? `aether workload recover ${name}` : `aether workload start ${name}`;
  return reject("illegal_transition", `workload ${id} is ${wanted}`, hint);
}
