/**
 * Says why a service or a workload does not serve as declared. The rule `service-down` asks here, and so does serving.ts.
 *
 * The checks follow the way from the data to the visitor: secrets, volumes, instances, the release, and the entrances. A change that is ordered
 * and has not begun counts too, because the instances that it will stop are still ready.
 */
import { agents } from "../../cluster/agent/state.ts";
import { isSettled } from "../../cluster/generation/state.ts";
import type { World } from "../../kernel/world.ts";
import { summariseWorkload } from "../../scheduling/workload/show.ts";
import { describeSilence } from "../../scheduling/workload/silence.ts";
import { isDataGone } from "../../storage/backup/gone-data.ts";
import { scopeOfVolume } from "../../storage/backup/sets/scope.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { volumesOfWorkload, workloadsOfVolume } from "../../workloads/placement/volume-users.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { secretPathsOf } from "../../workloads/spec/secrets.ts";
import { serviceIdOf, workloads, wantsInstances } from "../../workloads/workload/state.ts";
import { findServiceFailure } from "./failure.ts";
import { computeSides, type Side } from "./sides.ts";
import { services, type Service, endsUpStopped } from "./state.ts";
import { findStopInTheWay } from "./stops.ts";
import { deploymentsOf, type Deployment } from "../deployment/state.ts";
import { entrances } from "../ingress/state.ts";
import { routeAddresses } from "../routing/addresses.ts";
import { entrancesBehind } from "../routing/confirmation.ts";
import { routings } from "../routing/state.ts";
import type { Finding } from "../../kernel/condition.ts";
import { listNeeded } from "../../scheduling/workload/trace.ts";
import { describeMissingData, volumeUnavailable } from "../../storage/backup/unavailable.ts";
import { nameOfWorkload, titleOfDeployment } from "../../workloads/names/resolve.ts";
import { findClosedRoute, findMissingEntrance, routeClosed, routesUnserved } from "../routing/conditions.ts";

interface Cause {
  readonly why: string;
  /** `starting` ends by itself, and `failing` may. `lasting` needs a person. So does `blocked`, in which the instances cannot even start. */
  readonly outlook: "starting" | "failing" | "lasting" | "blocked";
  readonly command?: string;
  /** The rule that has found it, unless that is `service-down`. */
  readonly rule?: string;
  /** Its instances are on silent nodes, and may still run. */
  readonly isUnheard?: true;
}

export interface Outage extends Cause {
  readonly command: string;
  readonly id: string;
  /** As people write it. */
  readonly name: string;
  readonly application: string | null;
  /** Only in the list for one volume. */
  readonly needsVolume?: boolean;
}

/** `id` is that of a service or a workload. A release counts through its service. */
export function findOutage(world: World, id: string, now: number): Outage | undefined {
  const service = world.get(services, id);
  const workload = world.get(workloads, id);
  let cause: Cause | undefined;
  if (service !== undefined) cause = checkService(world, service, now);
  else if (workload !== undefined && workload.row.spec.service === undefined) cause = checkWorkload(world, workload, now);
  return cause && toOutage(world, id, cause);
}

export function toOutage(world: World, id: string, cause: Cause): Outage {
  const name = fullNameOf(world, id);
  const command = cause.command ?? `aether why ${name}`;
  return { id, name, application: world.get(services, id)?.row.application ?? null, ...cause, command };
}

/** Whether a restore of the volume can interrupt the service or workload. */
export function isAffectedBy(world: World, id: string, volume: string): boolean {
  const application = scopeOfVolume(world, volume)?.application;
  if (application === undefined) return workloadsOfVolume(world, volume).includes(id);
  return world.get(services, id)?.row.application === application;
}

/** Whether the service or workload mounts the volume, or uses a service that needs it. */
export function needsVolume(world: World, id: string, volume: string): boolean {
  const needed = listNeeded(world, id);
  return workloadsOfVolume(world, volume).some((user) => needed.has(serviceIdOf(world, user)));
}

const causeOf = (condition: { readonly name: string }, { summary, next }: Finding, outlook: Cause["outlook"]): Cause => ({
  rule: condition.name,
  why: summary,
  command: next.command,
  outlook,
});

const starting = (why: string): Cause => ({ why, outlook: "starting" });

function checkService(world: World, service: Service, now: number): Cause | undefined {
  const { id, row } = service;
  if (row.removing) return starting("it is being removed");
  if (endsUpStopped(row) || row.total === 0) return undefined;
  if (row.restored !== null) return starting("it returns to the restored release");
  const { running } = computeSides(world, service);
  for (const side of running) {
    const cause = checkSide(world, side, now);
    if (cause !== undefined) return cause;
  }
  const open = deploymentsOf(world, id, "open");
  const returning = open.find((each) => each.row.cause === "restore" || each.row.state === "rolling-back");
  if (returning !== undefined) return checkStops(world, service, returning) ?? describeReturn(world, returning);
  const [first] = running;
  if (first !== undefined) return checkRoutes(world, id, first) ?? checkRestoredRelease(world, id);
  const [opened] = open;
  if (opened === undefined) return { why: "it has no release", outlook: "lasting", command: "aether deploy" };
  return checkStops(world, service, opened) ?? starting("its first deployment waits");
}

/** A deployment that is queued behind a stopped service does not begin by itself. */
function checkStops(world: World, service: Service, deployment: Deployment): Cause | undefined {
  const stop = deployment.row.state === "queued" ? findStopInTheWay(world, service, deployment) : undefined;
  if (stop?.needsPerson !== true) return undefined;
  const command = `aether app status ${nameOfWorkload(world, deployment.id)}`;
  return { why: `${titleOfDeployment(world, deployment.id)} waits for ${stop.waitsFor}`, outlook: "lasting", command };
}

const describeReturn = (world: World, { id, row }: Deployment): Cause => ({
  why: `${titleOfDeployment(world, id)} is ${row.state}`,
  outlook: row.waiting === null ? "starting" : "lasting",
  command: `aether app status ${nameOfWorkload(world, id)}`,
});

function checkSide(world: World, side: Side, now: number): Cause | undefined {
  const workload = world.get(workloads, side.workload);
  const cause = workload && checkWorkload(world, workload, now);
  if (cause === undefined)
    return side.ready.length < side.size ? starting(`${side.ready.length} of ${side.size} ready`) : undefined;
  const failure = cause.outlook === "blocked" ? undefined : findServiceFailure(world, [side]);
  return failure === undefined ? cause : { why: failure.reason, outlook: "failing" };
}

function checkWorkload(world: World, workload: Workload, now: number): Cause | undefined {
  const { type, template, tenant } = workload.row.spec;
  if (type === "job" || !wantsInstances(workload.row)) return undefined;
  const changed = secretPathsOf(template, tenant).find((path) => world.get(secrets, path)?.row.untoldAfter != null);
  if (changed !== undefined) return starting(`its secret ${changed} has just changed`);
  const { state, ready, desired, waiting } = summariseWorkload(world, workload, now);
  if (["running", "succeeded", "stopping", "stopped"].includes(state)) return undefined;

  const gone = volumesOfWorkload(world, workload.id).find((volume) => isDataGone(world, volume));
  if (gone !== undefined) return causeOf(volumeUnavailable, describeMissingData(world, gone.id), "blocked");
  if (!isSettled(world) || world.count(agents) === 0)
    return { why: "no agent has joined, or not all have reported", outlook: "blocked", command: "aether node list" };
  const details = [`${state}, ${ready} of ${desired} ready`, ...(waiting?.reasons.map(({ text }) => text) ?? [])];
  if (state === "starting") return starting(details.join("; "));
  const silence = describeSilence(world, serviceIdOf(world, workload.id));
  if (silence === undefined) return { why: details.join("; "), outlook: "failing" };
  return { why: [silence, ...details].join("; "), outlook: "failing", isUnheard: true };
}

function checkRoutes(world: World, service: string, { release, ready }: Side): Cause | undefined {
  if (release.routes.length === 0 || ready.length === 0) return undefined;
  const lack = findMissingEntrance(world);
  if (lack !== null) return causeOf(routesUnserved, lack, world.count(entrances) === 0 ? "lasting" : "failing");
  if (routeAddresses(world, release.routes).length === 0)
    return { why: "no entrance serves", outlook: "failing", command: "aether ingress list" };
  const routing = world.get(routings, service)?.row;
  const closure = routing && findClosedRoute(world, routing);
  if (closure) return causeOf(routeClosed, closure, "failing");
  const routed = routing?.routing.sides.flatMap(({ instances }) => instances) ?? [];
  const isRouted = routed.some((instance) => ready.some(({ id }) => id === instance.id));
  return isRouted && entrancesBehind(world, service).length === 0 ? undefined : starting("not all entrances lead to it yet");
}

function checkRestoredRelease(world: World, service: string): Cause | undefined {
  const [newest] = deploymentsOf(world, service);
  if (newest?.row.cause !== "restore" || newest.row.state !== "rolled-back") return undefined;
  const why = `another release serves, because the restored one was rolled back: ${newest.row.reason}`;
  return { why, outlook: "lasting", command: `aether app status ${nameOfWorkload(world, newest.id)}` };
}
