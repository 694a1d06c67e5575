/**
 * Adds to a verdict the services that do not serve and have no alert. An alert waits for its rule's time, and leaves out a single client who
 * repeats one path, because anybody could page the operator in that way. `aether health` pages nobody, so it warns of both at once,
 * and of the faults in pending-faults.ts.
 */
import { toOutage, type Outage } from "../../delivery/application/outage.ts";
import { serviceDown } from "../../delivery/application/conditions.ts";
import { decideServing, isHeldBack, isStopped, listCompanions, visitFor } from "../../delivery/application/serving.ts";
import { endsUpStopped, isPreview, services, type ServiceRow } from "../../delivery/application/state.ts";
import { failsForOneClient } from "../../delivery/routing/clients.ts";
import { routings } from "../../delivery/routing/state.ts";
import type { Traffic } from "../../delivery/routing/traffic-shape.ts";
import type { Identity } from "../../kernel/event.ts";
import type { Noun } from "../../kernel/noun.ts";
import { someOf } from "../../kernel/text/some-of.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { listActive } from "../../scheduling/workload/instance-faults.ts";
import { describeSilence } from "../../scheduling/workload/silence.ts";
import { hasReadyInstance, isDown, listNeeded } from "../../scheduling/workload/trace.ts";
import { quoteNode } from "../../storage/volume/lacks.ts";
import { explainAwaitedDisk } from "../../storage/cloud-disk/show.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { isUnready } from "../../workloads/placement/state.ts";
import { maySeeThing } from "../finding/visibility.ts";
import { countLastRequests, findFailures, listRecent, type RecentCounts } from "./failed-requests.ts";
import { isInterrupted } from "./interruptions.ts";
import { isLeftToAlerts, isSilenced, listPendingFaults } from "./pending-faults.ts";
import type { Reason, Verdict } from "./shapes.ts";
import { buildReason, withStatus } from "./wording.ts";

export interface RecentTraffic extends RecentCounts {
  /** Changes when the counts may have. */
  readonly version: number;
  readonly countsOf: NonNullable<RecentCounts["countsOf"]>;
}

/** A service without a ready instance. One that is excused is only noted, and all others are a warning. */
interface Unready extends Outage {
  readonly isExcused: boolean;
}

/** As in "service NAME STATE: CAUSE". */
interface Downtime {
  readonly state: string;
  readonly cause: string;
}

const routeFailing = "route-failing";
const namedMax = 3;

export function withFailingServices(
  world: World,
  verdict: Verdict,
  traffic: RecentTraffic,
  reader: Identity,
  nouns: readonly Noun[],
): Verdict {
  // Without a quorum, nobody records which instances are ready.
  if (!verdict.quorum.holds) return verdict;
  const { now } = traffic;
  const ids = Array.from(world.all(services), ({ id }) => id).filter((id) =>
    maySeeThing(world, reader, { noun: services.name, id }),
  );
  const down = ids.flatMap((id) => findDown(world, id, now) ?? []);
  const { passing = [], harmful = [] } = Object.groupBy(down, ({ isExcused }) => (isExcused ? "passing" : "harmful"));
  const failing = ids
    .filter((id) => !harmful.some((outage) => outage.id === id))
    .flatMap((id) => findFailing(world, id, traffic, reader) ?? []);
  const stops = describeStops(world, ids, failing);
  const others = failing.filter(({ id }) => !stops.reasons.some(({ thing }) => thing?.id === id));
  const reasons = [
    ...verdict.reasons,
    ...toReason(serviceDown.name, harmful),
    ...listPendingFaults(world, reader, now, nouns),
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
function findDown(world: World, id: string, now: number): Unready | undefined {
  const service = world.get(services, id);
  if (service === undefined || isLeftToAlerts(world, serviceDown.name, id)) return undefined;
  const downtime = findDowntime(world, service, now);
  if (downtime === undefined) return undefined;
  const excuse = findExcuse(world, id, now);
  // Only a warning calls a service down, so that no note contradicts a healthy verdict.
  const state = excuse === undefined ? downtime.state : `is not ready ${excuse}`;
  const why = `service ${fullNameOf(world, id)} ${state}: ${downtime.cause}`;
  return { ...toOutage(world, id, { why, outlook: "failing" }), isExcused: excuse !== undefined };
}

/** Undefined also for an outage that the alert leaves out, such as one in maintenance. */
function findDowntime(world: World, { id, row }: Stored<ServiceRow>, now: number): Downtime | undefined {
  const hasNoneReady = isDown(world, id);
  if (isHeldBack(world, id) || (hasNoneReady && serviceDown.check(row, id, world, now) === null)) return undefined;
  // Instances count as ready until their node is declared lost, and their visitors may have failed for half a minute by then.
  const silence = describeSilence(world, id);
  if (silence !== undefined) return { state: "may be down", cause: silence };
  const [outage] = hasNoneReady ? decideServing(world, [id], new Map(), now).outages : [];
  if (outage === undefined) return undefined;
  const [instance] = listActive(world, id);
  if (outage.outlook !== "starting" || instance === undefined) return { state: "is down", cause: outage.why };
  // An instance also counts as starting while it finds no node, gets no disk or fails its checks. None of these is sure to end.
  const awaitedDisk = explainAwaitedDisk(world, instance.row);
  if (awaitedDisk !== undefined) return { state: "is down", cause: awaitedDisk };
  const state = isUnready(instance.row) ? "is down" : "is down, and is starting by itself";
  return { state, cause: quoteNode(world, instance.row) || outage.why };
}

/** A start that nobody has ordered, as after a node's return, ends an outage of which visitors still suffer. So it is no excuse. */
function findExcuse(world: World, id: string, now: number): string | undefined {
  if (isPreview(world, id)) return "in its preview";
  return [...listNeeded(world, id)].some((each) => isInterrupted(world, each, now)) ? "during planned work" : undefined;
}

function findFailing(world: World, id: string, traffic: RecentTraffic, reader: Identity): Outage | undefined {
  const failures = findFailures(world, id, listRecent(id, traffic));
  if (failures === undefined || isLeftToAlerts(world, routeFailing, id) || areErrorsExplained(world, id, traffic.now))
    return undefined;
  const { visitors } = visitFor(reader, { visitors: failures, frontPages: [] });
  const why = `${fullNameOf(world, id)} ${describeErrors(visitors)}`;
  return toOutage(world, id, { rule: routeFailing, why, outlook: "failing" });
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

/** The client may be the only visitor or a scanner, which only a person can tell apart. */
function describeErrors(visitors: Traffic): string {
  const { failedPaths = [] } = visitors;
  const who = failsForOneClient(visitors) ? ", all from one client" : "";
  const where = failedPaths.length > 0 ? `, at ${failedPaths.join(" and ")}` : "";
  return `has failed ${countLastRequests(visitors)}${who}${where}`;
}

/** One reason for all. It has no origin, because at the head of a node's findings it would hide their remedy. */
function toReason(rule: string, [first, ...others]: readonly Outage[]): readonly Reason[] {
  if (first === undefined) return [];
  const names = others.map(({ name }) => name);
  const summary = names.length === 0 ? first.why : `${first.why}; likewise ${someOf(names, namedMax)}`;
  const next = { when: "to see why", command: `aether why ${first.name}` };
  return [buildReason(rule, "warning", { summary, next, effect: "visitors" }, { noun: services.name, id: first.id })];
}
