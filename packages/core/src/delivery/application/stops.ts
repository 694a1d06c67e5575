/**
 * Carries out the stops, starts and restarts of an application's services (docs/internals/delivery.md).
 *
 * An order is queued, then begun, then ended. A queued stop begins when the service's users have stopped. A queued start or restart begins
 * when the services that it uses have ended theirs. Services that use each other, directly or not, do not wait for each other.
 * A start also waits for the service's queued deployment, so that the earlier release does not meet a migration.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { findBlockingStop } from "../../workloads/workload/stopped-instances.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { WorkloadRestarted, WorkloadSchedulePaused, WorkloadScheduleResumed } from "../../workloads/workload/events.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { activeOf, deploymentsOf, type Deployment, isForward } from "../deployment/state.ts";
import { workloadName } from "../release/release.ts";
import { ServiceOrderBegun, ServiceOrderEnded, type OrderKind } from "./events.ts";
import { isBusy, jobsOf } from "./jobs.ts";
import { computeSides, type Side, type Sides } from "./sides.ts";
import { endsUpStopped, services, type Service } from "./state.ts";
import { listUsedServices } from "../../workloads/spec/bindings.ts";
import { comesAfter, hasLiveInstance } from "./service-order.ts";
import { titleOfDeployment } from "../../workloads/names/resolve.ts";

export interface StopInTheWay {
  readonly waitsFor: string;
  readonly needsPerson: boolean;
}

export function planStops(world: World, service: Service, sides: Sides, isDue: (at: number) => boolean): readonly DomainEvent[] {
  return [...planOrder(world, service, sides, isDue), ...planPauses(world, service)];
}

function planOrder(world: World, service: Service, sides: Sides, isDue: (at: number) => boolean): readonly DomainEvent[] {
  const { order, settings } = service.row;
  if (order === undefined) return [];
  if (!order.hasBegun) return findTurnObstacle(world, service) === undefined ? beginOrder(world, service, order.kind) : [];
  const ended = [ServiceOrderEnded.of(service.id, {})];
  if (order.kind === "stop") return hasLiveInstance(world, service) ? [] : ended;
  if (sides.running.every((side) => isUp(world, side))) return ended;
  // A service that does not come up must not keep the others down for ever. Each instance that becomes ready renews the time.
  const progressAt = Math.max(service.at, ...sides.running.flatMap(({ ready }) => ready.map(({ at }) => at)));
  return isDue(progressAt + settings.rollout.deadlineMs) ? ended : [];
}

export function beginOrder(world: World, service: Service, kind: OrderKind): readonly DomainEvent[] {
  const sides = kind === "restart" ? computeSides(world, service).running : [];
  const restarted = sides.filter(({ workload }) => world.get(workloads, workload)?.row.wanted === "running");
  return [ServiceOrderBegun.of(service.id, { kind }), ...restarted.map(({ workload }) => WorkloadRestarted.of(workload, {}))];
}

/** What a queued order waits for, in words. Undefined when it is its turn. */
export function findTurnObstacle(world: World, service: Service): string | undefined {
  const kind = service.row.order?.kind;
  // The deployment of a stopped service reaches its hold within moments. The service then starts with the new release alone.
  const deployment = findForwardDeployment(world, service.id);
  const isInTheWay = deployment !== undefined && !(kind === "start" && deployment.row.state === "holding");
  if (isInTheWay) return `${titleOfDeployment(world, deployment.id)} to end`;
  const queued = kind === "start" ? findDeploymentBeforeStart(world, service) : undefined;
  if (queued !== undefined) return `${titleOfDeployment(world, queued.id)} and its jobs to end`;
  const ordered = world.by(services, "application", service.row.application).filter(({ row }) => row.order !== undefined);
  if (kind !== "stop") {
    const used = ordered.find((other) => other.row.order?.kind !== "stop" && comesAfter(world, service, other));
    return used && `${fullNameOf(world, used.id)} to be ready`;
  }
  const user = ordered.find((other) => other.row.order?.kind === "stop" && comesAfter(world, other, service));
  if (user !== undefined) return `${fullNameOf(world, user.id)} to stop`;
  const job = jobsOf(world, service.row).find((each) => usedIdsOf(each.row.spec).includes(service.id) && isBusy(world, each));
  const hint = `to stop now: aether app stop ${fullNameOf(world, service.id)}`;
  return job && `the run of job ${fullNameOf(world, job.id)} to end; ${hint}`;
}

/** The deployment that has begun and still heads for its candidate. */
export function findForwardDeployment(world: World, service: string): Deployment | undefined {
  const deployment = activeOf(world, service);
  return deployment !== undefined && isForward(deployment.row.state) ? deployment : undefined;
}

export const findQueuedDeployment = (world: World, service: string): Deployment | undefined =>
  deploymentsOf(world, service, "open").find(({ row }) => row.state === "queued");

/**
 * The queued deployment that a stopped service takes before it starts. Undefined also if that deployment could not end before the start:
 * its steps need instances, or its jobs use a service that stays stopped or that waits for this one.
 */
export function findDeploymentBeforeStart(world: World, service: Service): Deployment | undefined {
  const deployment = service.row.isStopped === true ? findQueuedDeployment(world, service.id) : undefined;
  if (deployment === undefined || hasSteps(deployment)) return undefined;
  const awaited = new Set(listUsedByJobs(world, service, deployment));
  if (listUnavailable(world, service, [...awaited]).some(({ row }) => endsUpStopped(row))) return undefined;
  for (const id of awaited) {
    const used = world.get(services, id);
    if (used?.row.application !== service.row.application) continue;
    for (const next of listUsedBeforeStart(world, used)) awaited.add(next);
  }
  return awaited.has(service.id) ? undefined : deployment;
}

function listUsedBeforeStart(world: World, service: Service): readonly string[] {
  const { stable } = service.row;
  const queued = findQueuedDeployment(world, service.id);
  const ofStable = stable === null ? [] : usedIdsOf(stable.spec);
  if (queued === undefined) return ofStable;
  return [...ofStable, ...usedIdsOf(queued.row.release.spec), ...listUsedByJobs(world, service, queued)];
}

/** The services that the jobs use which have yet to run before this deployment. */
const listUsedByJobs = (world: World, service: Service, { id }: Deployment): readonly string[] =>
  jobsOf(world, service.row).flatMap(({ row: { staged } }) =>
    staged?.spec?.before !== undefined && staged.deployments.includes(id) ? usedIdsOf(staged.spec) : [],
  );

/** Services of other applications are not waited for. */
const listUnavailable = (world: World, user: Service, ids: readonly string[]): readonly Service[] =>
  ids
    .flatMap((id) => world.get(services, id) ?? [])
    .filter((used) => used.row.application === user.row.application && isUnavailable(used));

const hasSteps = ({ row: { rollout } }: Deployment): boolean =>
  rollout.steps.length > 1 || rollout.steps.some(({ gate }) => gate);

/**
 * What keeps a queued deployment from beginning, with the way out. It would fail, and be rolled back, if it began without a service that
 * its instances or its jobs use. A stopped service takes a release without running it, so it needs nothing but what those jobs use.
 */
export function findStopInTheWay(world: World, service: Service, deployment: Deployment): StopInTheWay | undefined {
  const { row } = deployment;
  const { isStopped, order } = service.row;
  const name = fullNameOf(world, service.id);
  if (order?.hasBegun === false && order.kind !== "stop" && findDeploymentBeforeStart(world, service) === undefined)
    return { waitsFor: `the ${order.kind} of ${name}`, needsPerson: false };
  const isStopping = order?.kind === "stop" && !order.hasBegun;
  if (isStopping || (isStopped === true && hasSteps(deployment))) return stoppedInTheWay(name);

  const usedByInstances = isStopped === true ? [] : usedIdsOf(row.release.spec);
  const [used] = listUnavailable(world, service, [...usedByInstances, ...listUsedByJobs(world, service, deployment)]);
  if (used !== undefined) {
    const usedName = fullNameOf(world, used.id);
    return endsUpStopped(used.row) ? stoppedInTheWay(usedName) : { waitsFor: `${usedName} to start`, needsPerson: false };
  }

  const shared =
    row.release.inPlace && isStopped !== true ? world.get(workloads, workloadName(service.id, row.release)) : undefined;
  const stop = shared && findBlockingStop(world, shared);
  return stop && { waitsFor: `an instance: ${stop.why}; ${stop.hint}`, needsPerson: true };
}

const stoppedInTheWay = (name: string): StopInTheWay => ({
  waitsFor: `${name}, which is stopped; first: aether app start ${name}`,
  needsPerson: true,
});

/** A scheduled job is paused while all services of its application are stopped, or one that it uses. A run that has begun goes on. */
function planPauses(world: World, service: Service): readonly DomainEvent[] {
  const all = world.by(services, "application", service.row.application).filter(({ row }) => !row.removing);
  const unavailable = all.filter(isUnavailable).map(({ id }) => id);
  const isAllStopped = all.length > 0 && unavailable.length === all.length;
  return jobsOf(world, service.row).flatMap(({ id, row }) => {
    const lacksService = isAllStopped || usedIdsOf(row.spec).some((used) => unavailable.includes(used));
    const isPaused = lacksService && row.spec.schedule !== undefined;
    if (isPaused === (row.isPaused === true)) return [];
    return (isPaused ? WorkloadSchedulePaused : WorkloadScheduleResumed).of(id, {});
  });
}

/** From the order to stop until the end of the start. */
const isUnavailable = ({ row }: Service): boolean =>
  row.isStopped === true || (row.order !== undefined && row.order.kind !== "restart");

/** Whether all instances of the side are ready, and none still has a restart before it. */
function isUp(world: World, { workload, ready, size }: Side): boolean {
  const run = world.get(workloads, workload)?.row.run;
  return ready.filter(({ row }) => row.run === run).length >= size;
}

export const usedIdsOf = (spec: WorkloadSpec): readonly string[] => listUsedServices(spec.template);
