/**
 * Adds to a verdict the services that do not serve and have no alert. An alert waits for its rule's time, and leaves out a single client who
 * repeats one path, because anybody could page the operator in that way. `aether health` pages nobody, so it warns of both at once.
 */
import { toOutage, type Outage } from "../../delivery/application/outage.ts";
import { serviceDown } from "../../delivery/application/conditions.ts";
import {
  decideServing,
  findFailingRequests,
  isHeldBack,
  isStopped,
  listCompanions,
  listToVisit,
  visitFor,
  type Visit,
} from "../../delivery/application/serving.ts";
import { endsUpStopped, isPreview, services } from "../../delivery/application/state.ts";
import { failsForOneClient } from "../../delivery/routing/clients.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { Traffic } from "../../delivery/routing/traffic-shape.ts";
import { alertId, subjectOf } from "../../kernel/alert-id.ts";
import { nodeOrigin } from "../../kernel/condition.ts";
import type { Identity } from "../../kernel/event.ts";
import { someOf } from "../../kernel/text/some-of.ts";
import type { World } from "../../kernel/world.ts";
import { hasReadyInstance, isDown, listNeeded } from "../../scheduling/workload/trace.ts";
import { quoteNode } from "../../storage/volume/lacks.ts";
import { explainAwaitedDisk } from "../../storage/cloud-disk/show.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { isUnready } from "../../workloads/placement/state.ts";
import { alertRuleTable } from "../alert-rule/rules.ts";
import { alerts, isCovered, silencePatterns } from "../alert/state.ts";
import { maySeeThing } from "../finding/visibility.ts";
import { findFailuresSince, sumCounts, type CountedRequests } from "./failed-requests.ts";
import { hasFault, isInterrupted, listActive } from "./interruptions.ts";
import type { Reason, Verdict } from "./shapes.ts";
import { buildReason, withStatus } from "./wording.ts";

/** What this member has counted at the entrances, which is in no row. */
export interface RecentTraffic {
  readonly now: number;
  /** Changes when the counts may have. */
  readonly version: number;
  /** The newest requests. None once a service has had only successes for some seconds. */
  readonly countsOf: (service: string) => readonly CountedRequests[];
}

const routeFailing = "route-failing";
/** Without a later visitor, failed requests count for so long, as they do for the alert. */
const rememberedMs = 300_000;
/** The entrances and a service's clients need a moment to follow a change. */
const settleMs = 5_000;
/** Fewer may be an accident. */
const errorsMin = 3;
const namedMax = 3;

export function withFailingServices(world: World, verdict: Verdict, traffic: RecentTraffic, reader: Identity): Verdict {
  // Without a quorum, nobody records which instances are ready.
  if (!verdict.quorum.holds) return verdict;
  const { now } = traffic;
  const ids = Array.from(world.all(services), ({ id }) => id).filter((id) =>
    maySeeThing(world, reader, { noun: services.name, id }),
  );
  const down = ids.flatMap((id) => findDown(world, id, now) ?? []);
  // Every release and restart passes through a start, so a start counts only beside a finding about a node.
  const hasNodeFinding = verdict.reasons.some(({ origin }) => origin?.startsWith(nodeOrigin("")));
  const { passing = [], harmful = [] } = Object.groupBy(down, ({ id, outlook }) => {
    const isOrdinary = outlook === "starting" && !hasNodeFinding && !hasFault(world, id);
    const isPlanned = isPreview(world, id) || [...listNeeded(world, id)].some((each) => isInterrupted(world, each, now));
    return isOrdinary || isPlanned ? "passing" : "harmful";
  });
  const failing = ids
    .filter((id) => !harmful.some((outage) => outage.id === id))
    .flatMap((id) => findFailing(world, id, traffic, reader) ?? []);
  const stops = describeStops(world, ids, failing);
  const others = failing.filter(({ id }) => !stops.reasons.some(({ thing }) => thing?.id === id));
  const reasons = [
    ...verdict.reasons,
    ...toReason(serviceDown.name, harmful),
    ...toReason(
      routeFailing,
      others.map((outage) => withStoppedCompanion(world, ids, outage)),
    ),
    ...stops.reasons,
  ];
  const notes = [...stops.notes, ...toReason(serviceDown.name, passing).map(({ summary }) => summary), ...(verdict.notes ?? [])];
  return withStatus({ ...verdict, reasons, ...(notes.length > 0 && { notes }) });
}

/** A stop is deliberate, so it raises no alert. It is a note while a running service uses what is stopped, and a warning once that fails requests. */
function describeStops(world: World, ids: readonly string[], failures: readonly Outage[]) {
  const reasons: Reason[] = [];
  const notes: string[] = [];
  const stopped = new Set(ids.filter((id) => isStoppedService(world, id)));
  if (stopped.size === 0) return { reasons, notes };
  const running = ids.filter((id) => !stopped.has(id) && hasReadyInstance(world, id));
  const uses = running.flatMap((user) => Array.from(listNeeded(world, user).intersection(stopped), (used) => ({ user, used })));
  for (const [used, users] of Map.groupBy(uses, (use) => use.used)) {
    const name = fullNameOf(world, used);
    const next = { when: "to start it", command: `aether app start ${name}` };
    const failing = failures.find(({ id }) => users.some(({ user }) => user === id));
    if (failing === undefined) {
      const names = users.map(({ user }) => fullNameOf(world, user));
      notes.push(
        `${name} is stopped, and ${someOf(names, namedMax)} ${names.length === 1 ? "uses" : "use"} it; run: ${next.command}`,
      );
    } else {
      const finding = { summary: `${name} is stopped, and ${failing.why}`, next, effect: "visitors" } as const;
      reasons.push(buildReason(routeFailing, "warning", finding, { noun: services.name, id: failing.id }));
    }
  }
  return { reasons, notes };
}

/** The services of a Compose project need each other without declaring it, so this may be the cause. */
function withStoppedCompanion(world: World, visible: readonly string[], outage: Outage): Outage {
  const stopped = listCompanions(world, outage.id).find((id) => visible.includes(id) && isStopped(world, id));
  if (stopped === undefined) return outage;
  const state = isStoppedService(world, stopped) ? "stopped" : "scaled to 0";
  return { ...outage, why: `${outage.why}, while ${fullNameOf(world, stopped)} is ${state}` };
}

function isStoppedService(world: World, id: string): boolean {
  const service = world.get(services, id);
  return service !== undefined && endsUpStopped(service.row);
}

/** Here and in {@link findFailing}, `why` is a whole sentence. */
function findDown(world: World, id: string, now: number): Outage | undefined {
  const service = world.get(services, id);
  if (service === undefined || !isDown(world, id) || isLeftToAlerts(world, serviceDown.name, id)) return undefined;
  if (serviceDown.check(service.row, id, world, now) === null) return undefined;
  const [outage] = decideServing(world, [id], new Map(), now).outages;
  return outage && { ...outage, why: `service ${outage.name} ${describeDown(world, outage)}` };
}

/** An instance also counts as starting while it finds no node, gets no disk or fails its checks. None of these is sure to end. */
function describeDown(world: World, { id, outlook, why }: Outage): string {
  const [instance] = listActive(world, id);
  if (outlook !== "starting" || instance === undefined) return `is down: ${why}`;
  const obstacle = explainAwaitedDisk(world, instance.row);
  const progress = obstacle ?? (quoteNode(world, instance.row) || why);
  const isHindered = obstacle !== undefined || isUnready(instance.row);
  return isHindered ? `is down: ${progress}` : `is down, and is starting by itself: ${progress}`;
}

function findFailing(world: World, id: string, traffic: RecentTraffic, reader: Identity): Outage | undefined {
  const visit = recallErrorsSinceStop(world, id, traffic, reader) ?? recallFailingVisit(world, id, traffic, reader);
  if (visit === undefined || isLeftToAlerts(world, routeFailing, id) || areErrorsExplained(world, id, traffic.now))
    return undefined;
  const why = `${fullNameOf(world, id)} ${describeErrors(visit.visitors)}`;
  return toOutage(world, id, { rule: routeFailing, why, outlook: "failing" });
}

function recallFailingVisit(world: World, id: string, traffic: RecentTraffic, reader: Identity): Visit | undefined {
  const visit = recallErrors(world, id, traffic, reader);
  return findFailingRequests(world, id, visit) && visit;
}

/** While a service that it needs is stopped, the errors are not those of an outage that has ended, so no change excuses them. */
function recallErrorsSinceStop(world: World, id: string, traffic: RecentTraffic, reader: Identity): Visit | undefined {
  const recent = listRecent(id, traffic);
  if (recent.length === 0) return undefined;
  const stopped = [...listNeeded(world, id)].filter((needed) => isStoppedService(world, needed));
  const stopTimes = stopped.flatMap((needed) => world.get(services, needed)?.at ?? []);
  const visitors = stopTimes.length === 0 ? undefined : findFailuresSince(recent, Math.min(...stopTimes));
  return visitors && toVisit(visitors, reader);
}

/** Only the operator's own word or act excuses failed requests. Another outage does not, and neither does a stop of another service. */
function areErrorsExplained(world: World, id: string, now: number): boolean {
  if (isHeldBack(world, id) || (isDown(world, id) && isLeftToAlerts(world, serviceDown.name, id))) return true;
  const isKnownDown = (needed: string): boolean =>
    !hasReadyInstance(world, needed) &&
    (world.get(routings, needed)?.row.maintenance !== undefined || isSilenced(world, serviceDown.name, needed));
  return (
    [...listNeeded(world, id)].some(isKnownDown) || listCompanions(world, id).some((each) => isInterrupted(world, each, now))
  );
}

/** The visit that the counted requests stand for, if enough of them have failed. It costs the service no request. */
export function recallVisit(
  world: World,
  id: string,
  traffic: Omit<RecentTraffic, "version">,
  reader: Identity,
): Visit | undefined {
  const visit = recallErrors(world, id, traffic, reader);
  return visit === undefined || listToVisit(world, [id], traffic.now).length === 0 ? undefined : visit;
}

/** Also while something that the service needs is down or stopped. */
function recallErrors(world: World, id: string, traffic: Omit<RecentTraffic, "version">, reader: Identity): Visit | undefined {
  const recent = listRecent(id, traffic);
  if (recent.length === 0) return undefined;
  const changedAt = findLastChange(world, id);
  const sinceChange = recent.filter(({ since }) => since >= changedAt);
  const settled = sinceChange.filter(({ since }) => since >= changedAt + settleMs);
  // The first errors after a change are excused only by a request that has succeeded with them or after them.
  const lastSuccess = sinceChange.findIndex((count) => count.traffic.errors < count.traffic.requests);
  const unexcused = lastSuccess < 0 ? sinceChange : sinceChange.slice(0, lastSuccess);
  return toVisit(sumCounts(unexcused.length > settled.length ? unexcused : settled), reader);
}

const listRecent = (id: string, { now, countsOf }: Omit<RecentTraffic, "version">): readonly CountedRequests[] =>
  countsOf(id).filter(({ since }) => now - since <= rememberedMs);

const toVisit = (visitors: Traffic, reader: Identity): Visit | undefined =>
  visitors.errors < errorsMin ? undefined : visitFor(reader, { visitors, frontPages: [] });

/** The client may be the only visitor or a scanner, which only a person can tell apart. */
function describeErrors(visitors: Traffic): string {
  const { errors, requests, failedPaths = [] } = visitors;
  const who = failsForOneClient(visitors) ? ", all from one client" : "";
  const where = failedPaths.length > 0 ? `, at ${failedPaths.join(" and ")}` : "";
  return `has failed ${errors} of its last ${requests} requests${who}${where}`;
}

/** Errors from before a change of the routes, or of an instance that the service may need, are those of an outage that has ended. */
function findLastChange(world: World, id: string): number {
  const instances = listCompanions(world, id).flatMap((each) => listActive(world, each));
  const times = instances.filter((instance) => isReady(world, instance)).map(({ at }) => at);
  return Math.max(world.get(routings, id)?.at ?? 0, ...times);
}

/** Whether an alert names the service already, or the operator wants to hear nothing of it. */
function isLeftToAlerts(world: World, rule: string, service: string): boolean {
  if (world.get(alertRuleTable, rule)?.row.enabled === false) return true;
  if (isSilenced(world, rule, service)) return true;
  return world.by(alerts, "firing", rule).some(({ id, row }) => subjectOf(id) === service || row.subjects.includes(service));
}

const isSilenced = (world: World, rule: string, service: string): boolean =>
  isCovered(silencePatterns(world), alertId(rule, service));

/** One reason for all. It has no origin, because at the head of a node's findings it would hide their remedy. */
function toReason(rule: string, [first, ...others]: readonly Outage[]): readonly Reason[] {
  if (first === undefined) return [];
  const names = others.map(({ name }) => name);
  const summary = names.length === 0 ? first.why : `${first.why}; likewise ${someOf(names, namedMax)}`;
  const next = { when: "to see why", command: `aether why ${first.name}` };
  return [buildReason(rule, "warning", { summary, next, effect: "visitors" }, { noun: services.name, id: first.id })];
}
