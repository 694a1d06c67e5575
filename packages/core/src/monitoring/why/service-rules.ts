/** What can be wrong with a service of an application: its orders, its instances, the way to it, and its deployments. */
import { agents } from "../../cluster/agent/state.ts";
import { ServiceOrderBegun, ServiceOrderQueued, ServiceRemovalOrdered } from "../../delivery/application/events.ts";
import { ServiceSlotsStopped } from "../../delivery/application/events.ts";
import { quoteNode } from "../../storage/volume/lacks.ts";
import { instanceOf, placements } from "../../workloads/placement/state.ts";
import { findDeploymentLines } from "../../delivery/application/failure.ts";
import { findCancellingJob, findJobGate } from "../../delivery/application/job-gate.ts";
import { isTakenBack } from "../../delivery/application/jobs.ts";
import { computeSides, type Side, type Sides } from "../../delivery/application/sides.ts";
import { services, type Service } from "../../delivery/application/state.ts";
import { DeploymentAdvanced } from "../../delivery/deployment/events.ts";
import { isTakenAlong } from "../../delivery/deployment/joint-rollback.ts";
import { deployments, deploymentsOf, type Deployment } from "../../delivery/deployment/state.ts";
import { deploymentId, serviceOf, workloadName } from "../../delivery/release/release.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { isHttp } from "../../delivery/routing/plan.ts";
import type { Route } from "../../delivery/routing/spec.ts";
import { describeSilence } from "../../scheduling/workload/silence.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { PlacementReported } from "../../workloads/placement/events.ts";
import type { Workload } from "../../workloads/placement/instances.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { allOf, because, change, isMild, link, restoreCommand, startOfStreak } from "./chain.ts";
import type { Explanation, Inquiry, Rule } from "./chain.ts";
import { correctBlueprint, describeRelease, describeScaling, eventsOfService } from "./definitions.ts";
import { workTopic } from "./history.ts";
import { asEvidence } from "./evidence.ts";
import { listUnmetNeeds } from "./needs.ts";
import { explainRequests } from "./request-rules.ts";
import { routeRules } from "./route-rules.ts";
import { isFailure } from "./runs.ts";
import type { Link } from "./shapes.ts";
import { findCause } from "./suspects.ts";
import {
  explainLongRun,
  listFaultsAround,
  countServing,
  describeShortage,
  explainInstances,
  explainSource,
  explainEnvironment,
} from "./workload-rules.ts";
import { awaitedServiceOf } from "../../workloads/placement/causes.ts";

interface Subject {
  readonly service: Service;
  readonly name: string;
  readonly thing: string;
  readonly sides: Sides;
}

/** With `routes`, the way to the service is checked only for those. */
export function explainService(service: Service, inquiry: Inquiry, routes?: readonly Route[]): readonly Explanation[] {
  const { world } = inquiry;
  const sides = computeSides(world, service);
  const subject = { service, name: fullNameOf(world, service.id), thing: `app-service/${service.id}`, sides };
  const [order] = allOf([removed, stopped, scaledToZero], subject, inquiry);
  if (order !== undefined) return [{ ...order, gravity: "down" }];
  const routed = routes ?? service.row.stable?.routes ?? [];
  const serving = sides.running[0] && world.get(workloads, sides.running[0].workload);
  return [
    ...allOf([failingInstances, stoppedInstance], subject, inquiry),
    ...(routed.length === 0 ? [] : allOf(routeRules, { service: service.id, routes: routed }, inquiry)),
    ...allOf([failingCandidate, waitingDeployment, failingRequests], subject, inquiry),
    ...(serving === undefined ? [] : explainEnvironment(serving, inquiry)),
    ...explainSource(`application/${service.row.application}`, subject.name, inquiry),
    ...allOf([takenBack], subject, inquiry),
  ];
}

const removed: Rule<Subject> = ({ service, name, thing }, inquiry) => {
  if (!service.row.removing) return undefined;
  const [order] = eventsOfService(inquiry, service.id, ServiceRemovalOrdered);
  return change(inquiry, link(thing, `${name} is being removed`, order), order, order && restoreCommand(inquiry, thing, order));
};

const stopped: Rule<Subject> = ({ service: { id, row }, name, thing }, inquiry) => {
  if (row.isStopped !== true) return undefined;
  const orders = eventsOfService(inquiry, id, ServiceOrderQueued, ServiceOrderBegun).filter(({ event }) => event.kind === "stop");
  // The leader begins an order that a person has queued.
  const order = orders.find(({ actor }) => actor.role !== "member") ?? orders[0];
  return change(inquiry, link(thing, `${name} is stopped`, order), order, `aether app start ${name}`);
};

const scaledToZero: Rule<Subject> = ({ service, name, thing }, inquiry) => {
  if (service.row.total > 0) return undefined;
  const symptom = link(thing, `${name} has no instances`);
  const scaling = describeScaling(inquiry, service)?.explanation;
  if (scaling !== undefined) return because(symptom, scaling);
  return { links: [symptom], cause: "change", next: `aether app scale ${name} --instances N` };
};

const stoppedInstance: Rule<Subject> = ({ service: { id, row }, name, thing, sides }, inquiry) => {
  const slot = row.stoppedSlots?.find((each) => Number(each) < row.total);
  if (slot === undefined) return undefined;
  const [order] = eventsOfService(inquiry, id, ServiceSlotsStopped);
  const stop = change(inquiry, link(thing, `${name}.${slot} is stopped`, order), order, `aether workload start ${name}.${slot}`);
  return { ...stop, gravity: sides.running.every(({ size }) => size === 0) ? "down" : "mild" };
};

function explainSide(side: Side | undefined, inquiry: Inquiry): Explanation | undefined {
  const workload = side && inquiry.world.get(workloads, side.workload);
  return workload && explainInstances(workload, inquiry);
}

/** Of the release that serves, or is to serve alone. */
const failingInstances: Rule<Subject> = ({ name, thing, sides }, inquiry) => {
  const [side] = sides.running;
  const cause = explainSide(side, inquiry);
  if (side === undefined || cause === undefined || isMild(cause)) return cause;
  const all = [sides.stable, sides.candidate].flatMap((each) => each?.ready ?? []);
  const ready = countServing(new Set(all.map(({ id }) => id)).size, cause, inquiry);
  const answers503 = ready === 0 && sides.stable?.release.routes.some(isHttp) === true && !mayServeUnheard(side, inquiry);
  const state = answers503 ? "answers 503: no instance is ready" : describeShortage(side.workload, ready, side.size, inquiry);
  return because(link(thing, `${name} ${state}`), cause, ready === 0 ? "down" : undefined);
};

/** An entrance that is silent too has not been told to drop the instances of silent nodes. */
const mayServeUnheard = ({ workload }: Side, { world }: Inquiry): boolean =>
  describeSilence(world, workload) !== undefined &&
  [...world.all(entrances)].some(({ id }) => world.get(agents, id)?.row.contact !== "reachable");

/** Of a release that runs beside the stable one. */
const failingCandidate: Rule<Subject> = ({ name, sides: { deployment, running } }, inquiry) => {
  const cause = explainSide(running[1], inquiry);
  if (deployment === undefined || cause === undefined || isTakenBack(deployment.row.state)) return undefined;
  return because(
    link(`deployment/${deployment.id}`, `release ${deployment.row.release.number} of ${name} does not get ready`),
    cause,
  );
};

const waitingDeployment: Rule<Subject> = ({ service, name }, inquiry) => {
  const deployment = deploymentsOf(inquiry.world, service.id, "open").at(-1);
  if (deployment === undefined) return undefined;
  const { id, row } = deployment;
  const thing = `deployment/${id}`;
  const title = `release ${row.release.number} of ${name}`;
  const gate = row.state === "queued" ? findJobGate(inquiry.world, service, deployment, inquiry.now) : undefined;
  const job = gate !== undefined && "waitsFor" in gate ? explainJob(gate.job, inquiry) : undefined;
  if (job !== undefined) return because(link(thing, `${title} waits for a job`), job);
  if (row.waiting === null) return undefined;
  const step = eventsOfService(inquiry, service.id, DeploymentAdvanced).find(({ event }) => event.id === id);
  if (row.waiting.for === "paused")
    return change(inquiry, link(thing, `${title} is paused`, step), step, `aether app resume ${name}`);
  const wait = link(thing, `${title} waits${row.reason === "" ? " for an approval" : `: ${row.reason}`}`, step);
  const next = row.waiting.for === "gate" ? `aether app promote ${name}` : `aether app status ${name}`;
  // A wait is no fault, and an undo would hide the way to go on.
  return because(wait, { ...describeRelease(inquiry, deployment).explanation, undo: undefined, next });
};

const explainJob = (job: Workload | undefined, inquiry: Inquiry): Explanation | undefined =>
  job && (inquiry.explainWork(job.id) ?? explainLongRun(job, inquiry));

/** The newest deployment has failed, and the release before it runs, if there is one. A person's own cancellation is no failure. */
const takenBack: Rule<Subject> = ({ service, name }, inquiry) => {
  const [newest] = deploymentsOf(inquiry.world, service.id);
  if (newest === undefined || !isTakenBack(newest.row.state)) return undefined;
  const turn = newest.row.timeline.find(({ what }) => what === "rolling-back" || what === "cancelled");
  const { stable } = service.row;
  if (stable !== null && turn?.by != null) return undefined;
  const explanation = explainTakenBack(newest, inquiry);
  const thing = `app-service/${service.id}`;
  if (stable === null) return because(link(thing, `${name} does not run`), explanation, "down");
  if (newest.row.state !== "rolled-back") return { ...explanation, gravity: "mild" };
  // A deployment of the good file changes nothing, so the cluster cannot know whether the advice has been followed.
  const next = explanation.next === correctBlueprint ? "nothing, unless your file still has that change" : explanation.next;
  return because(link(thing, `${name} is back on release ${stable.number}`), { ...explanation, next }, "mild");
};

export function explainTakenBack(deployment: Deployment, inquiry: Inquiry): Explanation {
  const { world } = inquiry;
  const { id, row } = deployment;
  const steps = eventsOfService(inquiry, serviceOf(id), DeploymentAdvanced).filter(({ event }) => event.id === id);
  const turn = startOfStreak(steps, ({ event }) => isTakenBack(event.state)) ?? { at: row.since };
  const title = `release ${row.release.number} of ${fullNameOf(world, serviceOf(id))}`;
  const symptom = link(
    `deployment/${id}`,
    `${title} ${row.state === "failed" ? "has failed" : "was rolled back"}: ${row.reason}`,
    turn,
  );
  const lastLines = findDeploymentLines(world, deployment);
  const sibling = row.together
    .flatMap((each) => world.get(deployments, each) ?? [])
    .find((each) => isTakenBack(each.row.state) && !isTakenAlong(each.row));
  if (isTakenAlong(row) && sibling !== undefined) return because(symptom, explainTakenBack(sibling, inquiry));
  const isForNeed = hasAwaitedService(deployment, turn.at, inquiry);
  const [need] = isForNeed ? listUnmetNeeds(row.release.spec.template, [], inquiry) : [];
  const failure = findLastFailure(deployment, turn.at, inquiry);
  const release = asEvidence(describeRelease(inquiry, deployment));
  const words = [row.reason, failure?.text, ...(lastLines?.lines ?? [])].join("\n");
  const lastStep = row.timeline.findLast(({ at }) => at < turn.at) ?? turn;
  const onset = { at: lastStep.at, workedUntil: findLastGoodStart(deployment, inquiry), words };
  const cause =
    explainJob(findCancellingJob(world, deployment), inquiry) ??
    need ??
    findCause([symptom.thing], onset, [release], inquiry) ??
    release.explanation;
  return {
    ...because(symptom, failure === undefined ? cause : because(failure, cause)),
    lastLines: cause.lastLines ?? lastLines,
  };
}

/** Of the release before the deployment. That may only have gone on working because it was not started again, so only a start counts. */
function findLastGoodStart({ id, row }: Deployment, { world }: Inquiry): number {
  const deployedAt = world.get(deployments, deploymentId(serviceOf(id), row.from ?? 0))?.row.since ?? 0;
  const service = world.get(services, serviceOf(id));
  const stable = service && computeSides(world, service).stable;
  const ready = stable?.release.number === row.from ? stable.ready : [];
  return Math.max(deployedAt, ...ready.map((placement) => placement.row.since));
}

/** Whether the failed instance still waited for a service when the leader gave the release up. Below level 9 no row names that instance. */
function hasAwaitedService({ id, row }: Deployment, untilAt: number, { history }: Inquiry): boolean {
  const isOfFailed = (placement: string): boolean => row.failedPlacement === undefined || placement === row.failedPlacement;
  const last = history
    .of(workTopic(workloadName(serviceOf(id), row.release)), PlacementReported)
    .find(({ at, event }) => at >= row.requestedAt && at <= untilAt && isOfFailed(event.id));
  return last !== undefined && awaitedServiceOf(last.event.state) !== undefined;
}

/** An instance that has just been restarted says nothing of what was wrong before. The log has it. */
function findLastFailure({ id, row }: Deployment, untilAt: number, { world, history }: Inquiry): Link | undefined {
  const { failedPlacement } = row;
  const failed = failedPlacement === undefined ? undefined : instanceOf(failedPlacement);
  const reports = history
    .of(workTopic(workloadName(serviceOf(id), row.release)), PlacementReported)
    .filter(({ at, event }) => at >= row.requestedAt && at <= untilAt && instanceOf(event.id) === failed);
  // The deployment's reason already quotes a last report that has a message.
  const last = reports.find(({ event }) => event.id === failedPlacement)?.event.state;
  if (last?.phase !== "running" || last.message !== "") return undefined;
  const report = reports.find(({ event: { state } }) => isFailure(state) && state.message !== "");
  if (report === undefined) return undefined;
  const message = report.event.state.message.replace(/; it restarts after .*/, "");
  const placement = world.get(placements, report.event.id)?.row;
  return link(`placement/${report.event.id}`, placement === undefined ? message : quoteNode(world, placement, message), report);
}

const failingRequests: Rule<Subject> = ({ service, sides }, inquiry) => {
  const [side] = sides.running;
  const workload = side && inquiry.world.get(workloads, side.workload);
  if (side === undefined || workload === undefined) return undefined;
  return explainRequests(
    service.id,
    side,
    listFaultsAround(workload, inquiry).filter((each) => !isMild(each)),
    inquiry,
  );
};
