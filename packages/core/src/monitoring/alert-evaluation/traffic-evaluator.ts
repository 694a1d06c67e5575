/**
 * Evaluates a rule about the errors or the latency of services, from what the entrances count in each round of telemetry.
 *
 * A service is evaluated over its *window*: the newest rounds that hold enough requests, from the last five minutes. So a busy service is
 * evaluated by one round, and a quiet one by several. A round without requests is no evidence, so one burst of errors raises nothing.
 * What a single client provokes does not count (delivery/routing/clients.ts).
 */
import { failsForVisitors, withoutEachClient } from "../../delivery/routing/clients.ts";
import { isHttp } from "../../delivery/routing/plan.ts";
import { routings, type RoutingRow } from "../../delivery/routing/state.ts";
import { addTraffic, latencyBoundsMs, latencyQuantileMs, noTraffic } from "../../delivery/routing/traffic.ts";
import type { Traffic } from "../../delivery/routing/traffic-shape.ts";
import type { Finding, Severity } from "../../kernel/condition.ts";
import { traceWork } from "../../scheduling/workload/trace.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { breachText } from "../alert-rule/wording.ts";
import { RuleEvaluator } from "./rule-evaluator.ts";
import type { Breach } from "./streaks.ts";

/** By service, what the entrances have counted since they were last read. */
export type TrafficRound = ReadonlyMap<string, Traffic>;

interface Counted {
  readonly at: number;
  /** Of the service's routing at that time. */
  readonly revision: number;
  readonly traffic: Traffic;
}

const windowMsMax = 300_000;
/** Fewer requests say nothing. */
const requestsMin = 5;
/** A window is large enough once a service at the rule's limit would have so many bad requests in it. */
const badRequestsMin = 5;
const latencyShare = 0.95;

export class TrafficEvaluator extends RuleEvaluator {
  readonly noun = routings.name;
  protected readonly isLasting = false;
  /** By service, the newest round first. */
  readonly #windows = new Map<string, readonly Counted[]>();
  #firstRoundAt: number | undefined;

  take(round: TrafficRound, now: number, clusterNow: number): void {
    for (const service of [...this.#windows.keys(), ...this.firingSubjects()]) if (this.isGone(service)) this.#forget(service);
    this.#firstRoundAt ??= now;
    const hasWatchedLong = now - this.#firstRoundAt > windowMsMax;
    for (const [service, reading] of round) {
      const row = this.world.get(routings, service)?.row;
      if (row === undefined || this.isGone(service) || !this.covers(service)) continue;
      const traffic = withHangsAsErrors(reading);
      const window = this.#advance(service, { at: now, revision: row.revision, traffic });
      const sum = window.reduce((total, counted) => addTraffic(total, counted.traffic), noTraffic);
      const hasEvidence = traffic.requests > 0 && sum.requests >= requestsMin;
      // A member that has just started has not seen the requests that raised the alert.
      const isQuiet = sum.requests < requestsMin && sum.errors === 0 && (hasWatchedLong || this.streaks.has(service));
      if (hasEvidence) this.see(service, this.#breach(service, row, sum, clusterNow), now);
      else if (isQuiet) this.see(service, null, now);
    }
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
    this.streaks.delete(service);
    this.dueAt = -Infinity;
  }

  #advance(service: string, newest: Counted): readonly Counted[] {
    const { measure, warning, critical } = this.rule;
    const badShare = measure === "errors" ? (warning ?? critical ?? 100) / 100 : 1 - latencyShare;
    // Other instances serve now, and none has failed a request. So a repair ends the alert also while nobody visits.
    const isOutdated = ({ revision }: Counted): boolean => revision !== newest.revision && newest.traffic.errors === 0;
    const window: Counted[] = [];
    let requests = 0;
    for (const counted of [newest, ...(this.#windows.get(service) ?? [])]) {
      if (requests * badShare >= badRequestsMin || newest.at - counted.at > windowMsMax || isOutdated(counted)) break;
      if (counted.traffic.requests > 0) window.push(counted);
      requests += counted.traffic.requests;
    }
    this.#windows.set(service, window);
    return window;
  }

  #breach(service: string, { routing }: RoutingRow, traffic: Traffic, clusterNow: number): Breach | null {
    const { measure, warning = null, critical = null, band = 0 } = this.rule;
    const paths = routing.routes.filter(isHttp).map(({ path }) => path);
    const value = measure === "errors" ? (100 * traffic.errors) / traffic.requests : provenLatencyMs(traffic);
    const reaches = (limit: number | null, level: number): boolean => {
      if (limit === null) return false;
      const lowered = this.loggedLevel(service) >= level ? limit - (band < limit ? band : limit / 2) : limit;
      return measure === "errors" ? failsForVisitors(traffic, lowered / 100, paths) : value >= lowered;
    };
    const isCritical = reaches(critical, 2);
    if (!isCritical && !reaches(warning, 1)) return null;
    const name = fullNameOf(this.world, service);
    const { origin, isPlanned = false } = traceWork(this.world, service, clusterNow);
    const finding = (severity: Severity): Finding => ({
      summary: breachText(this.rule, name, value, this.rule[severity] ?? critical ?? value),
      next: { when: "to see why", command: `aether why ${name}` },
      effect: "visitors",
      origin,
    });
    return { level: isCritical && !isPlanned ? 2 : 1, finding };
  }
}

/** A visitor who gives up is no error. But a service that answers nothing, while several visitors give up, fails them all. */
function withHangsAsErrors(traffic: Traffic): Traffic {
  const { requests, unanswered = 0, clients = [] } = traffic;
  if (requests > 0 || clients.filter(({ hung }) => hung > 0).length < 2) return traffic;
  return { ...noTraffic, requests: unanswered, errors: unanswered };
}

/** The entrances count in buckets, so this is the lower bound of the percentile's bucket, with the slowest client left out. */
function provenLatencyMs(traffic: Traffic): number {
  const upperMs = Math.min(...[traffic, ...withoutEachClient(traffic)].map((each) => latencyQuantileMs(each, latencyShare) ?? 0));
  return latencyBoundsMs.findLast((bound) => bound < upperMs) ?? 0;
}
