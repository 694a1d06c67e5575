/**
 * The commands that stop, start and restart one instance. The stop of a service's instance is stored in the service, so that it outlasts
 * the release and waits for the entrances. That of any other instance is stored in its workload.
 */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Command, type Decide, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { requestEmptying } from "../../storage/backup/emptying.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { PlacementCarriedOver, PlacementRetired } from "../../workloads/placement/events.ts";
import { listInstances, unlistedInstances, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { findOwningService } from "../../workloads/workload/owned.ts";
import { blockedRestartRefusal, instanceNameOf } from "../../workloads/workload/stopped-instances.ts";
import { noWorkload, visibleWorkload } from "../../workloads/tenant/tenant-visibility.ts";
import { specRefusal } from "../../workloads/tenant/policy.ts";
import { stoppedSlotsMax, WorkloadRestarted, WorkloadStarted } from "../../workloads/workload/events.ts";
import { setStoppedSlots, sortSlots } from "../../workloads/workload/restore.ts";
import { isSlotStopped } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { nameOfWorkload } from "../../workloads/names/resolve.ts";
import * as commands from "./commands.ts";
import { ServiceSlotsStopped } from "./events.ts";
import { computeSides, countUnstopped } from "./sides.ts";
import { visibleService, type Service, endsUpStopped } from "./state.ts";
import { belowMinimum, deploymentRefusal, restartWarnings, planStart, startRefusal } from "./stop-rules.ts";

interface Target {
  readonly workload: Workload;
  /** Of which the workload is a release. */
  readonly service: Service | undefined;
  readonly instance: Instance;
  /** All instances of the spec, also this one. */
  readonly instances: readonly Instance[];
  /** As people write it. */
  readonly name: string;
}

export const instanceRules = [
  commands.StopWorkloadInstance.decidedBy(withInstance((world, target) => stopInstance(world, target))),
  commands.StartWorkloadInstance.decidedBy(
    withInstance((world, target, { empty }, context) => startInstance(world, target, empty === true, context)),
  ),
  commands.RestartWorkloadInstance.decidedBy(
    withInstance((world, target, _command, context) => restartInstance(world, target, context)),
  ),
];

function stopInstance(world: World, target: Target): Decision {
  const { service, instance } = target;
  const stopped = stoppedSlotsOf(target);
  if (stopped.includes(instance.slot)) return { events: [], answer: { warnings: [] } };
  if (stopped.length >= stoppedSlotsMax) return tooManyStops(world, target);
  const events = storeStops(target, [...stopped, instance.slot]);
  if (service === undefined || service.row.isStopped === true) return { events, answer: { warnings: [] } };
  const left = countUnstopped(service.row, service.row.total) - 1;
  const refusal = deploymentRefusal(world, service, left === 0 ? "with-users" : "alone");
  return refusal ?? { events, answer: { warnings: belowMinimum(world, service, left) } };
}

/** In a service or a workload that is stopped as a whole, only this instance starts. */
function startInstance(world: World, target: Target, isEmptied: boolean, context: DecideContext): Decision {
  const { workload, service, instance, instances } = target;
  const refusal = specRefusal(world, context.actor, workload.row.spec) ?? (service && startRefusal(world, service));
  if (refusal != null) return refusal;
  const isWhole = isWhollyStopped(target);
  const isStartQueued = service !== undefined && !endsUpStopped(service.row);
  const stopped = isWhole && !isStartQueued ? instances.map(({ slot }) => slot) : stoppedSlotsOf(target);
  if (stopped.length > stoppedSlotsMax) return tooManyStops(world, target);
  // The jobs are in the same entry, and an instance gets no placement while one is open. So it never starts on its old data in between.
  const emptying = isEmptied ? requestEmptying(world, workload, instance.slot, context) : undefined;
  if (emptying !== undefined && "rejected" in emptying) return emptying;

  const events = [
    ...(emptying?.events ?? []),
    ...storeStops(
      target,
      stopped.filter((slot) => slot !== instance.slot),
    ),
  ];
  const start = isWhole && service !== undefined ? planStart(world, service) : undefined;
  if (isWhole) events.push(...(start?.events ?? [WorkloadStarted.of(workload.id, {})]));
  if (instance.finished !== undefined) events.push(PlacementRetired.of(instance.finished.id, {}));
  return { events, answer: { warnings: start?.warnings ?? [], ...(emptying && { jobs: emptying.jobs }) } };
}

/**
 * The workload begins a new run, and the placements of all other instances are carried over to it. So only this instance is behind, and the
 * scheduler restarts it as it restarts any: drained first, and within `maxUnavailable`.
 */
function restartInstance(world: World, target: Target, { actor }: DecideContext): Decision {
  const { workload, service, instance, instances, name } = target;
  const isStopped = isWhollyStopped(target) || stoppedSlotsOf(target).includes(instance.slot);
  if (isStopped || workload.row.wanted !== "running" || isSlotStopped(workload.row, instance.slot))
    return reject("conflict", `${name} is stopped`, `first: aether workload start ${name}`);
  const refusal =
    specRefusal(world, actor, workload.row.spec) ??
    (service && deploymentRefusal(world, service, "alone")) ??
    blockedRestartRefusal(world, workload);
  if (refusal !== null) return refusal;
  const others = instances.flatMap((each) => (each === instance ? [] : each.active));
  const carriedOver = others.map(({ id, row }) => PlacementCarriedOver.of(id, { revision: row.revision, run: row.run + 1 }));
  const warnings = service === undefined ? [] : restartWarnings(world, service);
  return { events: [WorkloadRestarted.of(workload.id, {}), ...carriedOver], answer: { warnings } };
}

const isWhollyStopped = ({ workload, service }: Target): boolean =>
  service === undefined ? workload.row.wanted === "stopped" : service.row.isStopped === true;

const stoppedSlotsOf = ({ workload, service }: Target): readonly string[] => (service ?? workload).row.stoppedSlots ?? [];

function storeStops(target: Target, given: readonly string[]): readonly DomainEvent[] {
  const { workload, service } = target;
  if (service === undefined) return setStoppedSlots(workload.id, workload.row, given);
  const slots = sortSlots(given);
  return isSameJson(stoppedSlotsOf(target), slots) ? [] : [ServiceSlotsStopped.of(service.id, { slots })];
}

const tooManyStops = (world: World, { workload }: Target): Rejection =>
  reject(
    "too_large",
    `at most ${stoppedSlotsMax} instances can be stopped one by one`,
    `first: aether workload start ${nameOfWorkload(world, workload.id)}`,
  );

function withInstance<C extends Command>(
  rule: (world: World, target: Target, command: C, context: DecideContext) => Decision,
): Decide<C> {
  return (world, command, context) => {
    const target = findTarget(world, command, context);
    return "rejected" in target ? target : (actorRefusal(world, context) ?? rule(world, target, command, context));
  };
}

/** A service's name means the release that serves. */
function findTarget(world: World, { id, type }: Command, { actor }: DecideContext): Target | Rejection {
  const [owner = "", slot = ""] = id.split(".");
  const named = visibleService(world, actor, owner);
  const workload = visibleWorkload(world, actor, (named && computeSides(world, named).running[0]?.workload) ?? owner);
  if (workload === undefined && named !== undefined)
    return reject(
      "not_found",
      `${fullNameOf(world, owner)} has no instances`,
      `see: aether app show ${fullNameOf(world, owner)}`,
    );
  if (workload === undefined) return noWorkload(owner);
  const { spec, wanted } = workload.row;
  const service = findOwningService(world, workload);
  const wholeName = fullNameOf(world, service?.id ?? workload.id);
  if (isRemoved(wanted)) {
    const hint =
      service === undefined
        ? `first: aether workload recover ${nameOfWorkload(world, workload.id)}`
        : `see: aether app show ${wholeName}`;
    return reject("conflict", `workload ${workload.id} is removed`, hint);
  }
  if (spec.type === "job") {
    const verb = type.replace("WorkloadInstance", "").toLowerCase();
    return reject(
      "conflict",
      `${wholeName} is a job, whose instances run together`,
      `use: ${["aether", "workload", verb, wholeName].join(" ")}`,
    );
  }
  const listed = listInstances(world, workload);
  const instances = [...listed, ...unlistedInstances(spec, listed)].filter(({ inSpec }) => inSpec);
  const instance = instances.find((each) => each.slot === slot);
  if (instance === undefined)
    return reject("not_found", `${wholeName} has no instance ${slot}`, `see: aether workload show ${wholeName}`);
  return { workload, service, instance, instances, name: instanceNameOf(world, workload, slot) };
}
