/**
 * Evaluates a rule about the errors or the latency of services, from what the entrances count in each round of telemetry.
 *
 * A service is evaluated over its *window*: the newest rounds that hold enough requests, from the last five minutes. So a busy service is
 * evaluated by one round, and a quiet one by several. A round without requests is no evidence, so one burst of errors raises nothing.
 * What a single client provokes does not count (delivery/routing/clients.ts).
 */
import { failsForOneClient, failsForVisitors, withoutEachClient } from "../../delivery/routing/clients.ts";
import { latencyBoundsMs } from "../../delivery/routing/latency.ts";
import { isHttp, routeText } from "../../delivery/routing/plan.ts";
import { routings, type RoutingRow } from "../../delivery/routing/state.ts";
import { addTraffic, latencyQuantileMs, noTraffic } from "../../delivery/routing/traffic.ts";
import type { Traffic } from "../../delivery/routing/traffic-shape.ts";
import type { Finding, Severity } from "../../kernel/condition.ts";
import { traceWork } from "../../scheduling/workload/trace.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { breachText } from "../alert-rule/wording.ts";
import { findLastRepair } from "../health/failed-requests.ts";
import { RuleEvaluator } from "./rule-evaluator.ts";
import type { Breach } from "./streaks.ts";
import { trafficOfRoute } from "../../delivery/routing/counters.ts";
import { mayHideVisitors } from "../../delivery/ingress/balancer.ts";

/** By service, what the entrances have counted since they were last read. */
export type TrafficRound = ReadonlyMap<string, Traffic>;

interface Counted {
  readonly at: number;
  /** Of the service's routing at that time. */
  readonly revision: number;
  /** `findLastRepair` at that time. */
  readonly repairedAt: number;
  readonly traffic: Traffic;
}

/** Each has the newest round first, and none is empty. */
type Windows = Map<string, readonly Counted[]>;

const windowMsMax = 300_000;
/** Fewer requests say nothing. */
const requestsMin = 5;
/** A window is large enough once a service at the rule's limit would have so many bad requests in it. */
const badRequestsMin = 5;
const latencyShare = 0.95;

export class TrafficEvaluator extends RuleEvaluator {
  readonly noun = routings.name;
  protected readonly isLasting = false;
  /** By service. */
  readonly #windows: Windows = new Map();
  /** By service, and then by route. */
  readonly #routeWindows = new Map<string, Windows>();
  #firstRoundAt: number | undefined;
  #areVisitorsHidden = false;

  take(round: TrafficRound, now: number, clusterNow: number): void {
    const firing = new Set(this.firingSubjects());
    for (const service of new Set([...this.#windows.keys(), ...this.#routeWindows.keys(), ...firing]))
      if (this.isGone(service)) this.#forget(service);
    this.#firstRoundAt ??= now;
    this.#areVisitorsHidden = mayHideVisitors(this.world);
    const hasWatchedLong = now - this.#firstRoundAt > windowMsMax;
    for (const [service, reading] of round) {
      const traffic = withHangsAsErrors(reading, this.#areVisitorsHidden);
      const isIdle = traffic.requests === 0 && !this.#windows.has(service) && !this.streaks.has(service);
      if (isIdle && !firing.has(service)) continue;
      const row = this.world.get(routings, service)?.row;
      if (row === undefined || this.isGone(service) || !this.covers(service)) continue;
      const newest = { at: now, revision: row.revision, repairedAt: findLastRepair(this.world, service), traffic };
      const sum = this.#advance(this.#windows, service, newest);
      const hasEvidence = traffic.requests > 0 && sum.requests >= requestsMin;
      const breach = hasEvidence ? this.#breach(service, row, sum, clusterNow) : null;
      // What a seldom visited route got during an outage of all routes must not prolong the alert.
      if (breach !== null) this.#routeWindows.delete(service);
      const found = breach ?? this.#findFailingRoute(service, row, newest, clusterNow);
      // A member that has just started has not seen the requests that raised the alert.
      const isQuiet = sum.requests < requestsMin && sum.errors === 0 && (hasWatchedLong || this.streaks.has(service));
      if (found !== "unknown" && (found !== null || hasEvidence || isQuiet)) this.see(service, found, now);
    }
  }

  /** "unknown": a route has been failing, and nobody has visited it in this round. An operator's own rules are about whole services. */
  #findFailingRoute(service: string, row: RoutingRow, newest: Counted, clusterNow: number): Breach | "unknown" | null {
    if (this.rule.name !== "route-failing" || row.routing.routes.length < 2) return null;
    const windows: Windows = this.#routeWindows.get(service) ?? new Map();
    this.#routeWindows.set(service, windows);
    const verdicts = row.routing.routes.map(routeText).flatMap((route): Breach | "unknown" | [] => {
      const traffic = trafficOfRoute(newest.traffic, route);
      const sum = this.#advance(windows, route, { ...newest, traffic });
      // The service has other visitors, so this route's only one does not speak for them.
      if (sum.requests < requestsMin || (failsForOneClient(sum) && !this.#areVisitorsHidden)) return [];
      const breach = this.#breach(service, row, sum, clusterNow, route);
      if (breach === null) return [];
      return traffic.requests > 0 ? breach : "unknown";
    });
    return verdicts.find((verdict) => verdict !== "unknown") ?? verdicts[0] ?? null;
  }

  /** In maintenance, visitors get the page that the operator has chosen. */
  protected isGone(service: string): boolean {
    const row = this.world.get(routings, service)?.row;
    return row === undefined || row.routing.routes.length === 0 || row.maintenance !== undefined;
  }

  protected override covers(service: string): boolean {
    return super.covers(service) || super.covers(fullNameOf(this.world, service));
  }

  #forget(service: string): void {
    this.#windows.delete(service);
    this.#routeWindows.delete(service);
    this.streaks.delete(service);
    this.dueAt = -Infinity;
  }

  /** Returns the sum of the window. */
  #advance(windows: Windows, key: string, newest: Counted): Traffic {
    const { measure, warning, critical } = this.rule;
    const badShare = measure === "errors" ? (warning ?? critical ?? 100) / 100 : 1 - latencyShare;
    // Other instances serve now or a database is repaired, and no request has failed. So the alert ends also while nobody visits.
    const isOutdated = ({ revision, repairedAt }: Counted): boolean =>
      (revision !== newest.revision || repairedAt < newest.repairedAt) && newest.traffic.errors === 0;
    const window: Counted[] = [];
    let requests = 0;
    for (const counted of [newest, ...(windows.get(key) ?? [])]) {
      if (requests * badShare >= badRequestsMin || newest.at - counted.at > windowMsMax || isOutdated(counted)) break;
      if (counted.traffic.requests > 0) window.push(counted);
      requests += counted.traffic.requests;
    }
    if (window.length === 0) windows.delete(key);
    else windows.set(key, window);
    return window.reduce((total, counted) => addTraffic(total, counted.traffic), noTraffic);
  }

  #breach(service: string, { routing }: RoutingRow, traffic: Traffic, clusterNow: number, route?: string): Breach | null {
    const { measure, warning = null, critical = null, band = 0 } = this.rule;
    const paths = routing.routes.filter(isHttp).map(({ path }) => path);
    const value =
      measure === "errors" ? (100 * traffic.errors) / traffic.requests : provenLatencyMs(traffic, this.#areVisitorsHidden);
    const reaches = (limit: number | null, level: number): boolean => {
      if (limit === null) return false;
      const lowered = this.loggedLevel(service) >= level ? limit - (band < limit ? band : limit / 2) : limit;
      return measure === "errors" ? failsForVisitors(traffic, lowered / 100, paths, this.#areVisitorsHidden) : value >= lowered;
    };
    const isCritical = reaches(critical, 2);
    if (!isCritical && !reaches(warning, 1)) return null;
    const name = fullNameOf(this.world, service);
    const { origin, isPlanned = false } = traceWork(this.world, service, clusterNow);
    const finding = (severity: Severity): Finding => ({
      summary: breachText(
        this.rule,
        route === undefined ? name : `${name} at ${route}`,
        value,
        this.rule[severity] ?? critical ?? value,
      ),
      next: { when: "to see why", command: `aether why ${name}` },
      effect: "visitors",
      origin,
    });
    return { level: isCritical && !isPlanned ? 2 : 1, finding };
  }
}

/** A visitor who gives up is no error. But a service that answers nothing, while several visitors give up, fails them all. */
function withHangsAsErrors(traffic: Traffic, areVisitorsHidden: boolean): Traffic {
  const { requests, unanswered = 0, clients = [] } = traffic;
  const visitors = areVisitorsHidden ? unanswered : clients.filter(({ hung }) => hung > 0).length;
  if (requests > 0 || visitors < 2) return traffic;
  return { ...noTraffic, requests: unanswered, errors: unanswered };
}

/** The entrances count in buckets, so this is the lower bound of the percentile's bucket, with the slowest client left out. */
function provenLatencyMs(traffic: Traffic, areVisitorsHidden: boolean): number {
  const remainders = areVisitorsHidden ? [] : withoutEachClient(traffic);
  const upperMs = Math.min(...[traffic, ...remainders].map((each) => latencyQuantileMs(each, latencyShare) ?? 0));
  return latencyBoundsMs.findLast((bound) => bound < upperMs) ?? 0;
}
