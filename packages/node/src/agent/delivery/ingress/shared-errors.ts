/**
 * Counts the errors of a candidate that the stable release has too. During a hold the stable release has no visitors who would show that.
 * So the entrance sends it some of the GET requests that the candidate has just failed, without the visitors' headers. A request that may
 * have an effect is never sent twice: it counts as shared if the stable release has itself failed it several times.
 */
import { isGuarded } from "@aether/core/internal/delivery/routing/guards";
import { isHttp } from "@aether/core/internal/delivery/routing/plan";
import { isRepeatable, parseRequest, type FailedRequest } from "./failed-requests.ts";
import { sideOfRelease } from "./header-sides.ts";
import type { EntrancePorts, ProxyReading, ProxyRouting, ProxyTable } from "./ports.ts";

type Side = ProxyRouting["sides"][number];
type Ports = Pick<EntrancePorts, "clock" | "repeatRequest">;

interface Comparison {
  readonly candidate: string;
  /** The candidate's failures that have been compared, by request. */
  compared: ReadonlyMap<string, number>;
  readonly failedByStable: Set<string>;
  /** It includes those whose comparison is under way, so that a slow stable release cannot cause a rollback. */
  sharedErrors: number;
  running: number;
}

/** The most frequent of the new failures stand for all of them. */
const sampleSize = 4;
const runningMax = 4;
const stableFailuresMin = 5;
const stableRequestsMax = 256;
/** A member waits 800 ms for the counters. */
const waitMs = 250;

export class SharedErrors {
  readonly #ports: Ports;
  /** By routing. */
  readonly #comparisons = new Map<string, Comparison>();

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Adds `sharedErrors` to the readings of candidates. */
  async addTo(readings: readonly ProxyReading[], routings: ProxyTable["routings"]): Promise<readonly ProxyReading[]> {
    for (const [id, { candidate }] of this.#comparisons)
      if (sideOfRelease(routings[id], "candidate")?.name !== candidate) this.#comparisons.delete(id);
    return Promise.all(
      readings.map(async (reading) => {
        if (reading.failures === undefined) return reading;
        const routing = routings[reading.routing];
        const stable = sideOfRelease(routing, "stable");
        if (stable === undefined || sideOfRelease(routing, "candidate")?.name !== reading.side) return reading;
        const ofStable = readings.find((each) => each.routing === reading.routing && each.side === stable.name);
        // A program behind a gate trusts whatever reaches it. A stripped path does not tell its route, so one guard covers them all.
        const hasGuard = routing?.routes.filter(isHttp).some(isGuarded) === true;
        const askable = hasGuard ? { ...stable, instances: [] } : stable;
        return { ...reading, sharedErrors: await this.#count(reading, askable, ofStable?.failures ?? []) };
      }),
    );
  }

  async #count(
    { routing, side, failures = [] }: ProxyReading,
    stable: Side,
    ofStable: readonly FailedRequest[],
  ): Promise<number> {
    const comparison: Comparison = this.#comparisons.get(routing) ?? {
      candidate: side,
      compared: new Map(),
      failedByStable: new Set(),
      sharedErrors: 0,
      running: 0,
    };
    this.#comparisons.set(routing, comparison);
    for (const { request, count } of ofStable)
      if (count >= stableFailuresMin && comparison.failedByStable.size < stableRequestsMax)
        comparison.failedByStable.add(request);
    const fresh = listFresh(failures, comparison.compared);
    if (comparison.running >= runningMax) return comparison.sharedErrors + sumOf(fresh);
    comparison.compared = new Map(failures.map(({ request, count }) => [request, count]));
    if (fresh.length === 0) return comparison.sharedErrors;
    const timeout = Promise.withResolvers<void>();
    const cancel = this.#ports.clock.after(waitMs, timeout.resolve);
    await Promise.race([this.#compare(comparison, fresh, stable), timeout.promise]);
    cancel();
    return comparison.sharedErrors;
  }

  async #compare(comparison: Comparison, fresh: readonly FailedRequest[], stable: Side): Promise<void> {
    const sample = fresh.toSorted((a, b) => b.count - a.count).slice(0, sampleSize);
    comparison.sharedErrors += sumOf(fresh);
    comparison.running++;
    const areShared = await Promise.all(sample.map(({ request }) => this.#isShared(request, stable, comparison)));
    const ownShare = sumOf(sample.filter((_, at) => !areShared[at])) / sumOf(sample);
    comparison.sharedErrors -= Math.round(ownShare * sumOf(fresh));
    comparison.running--;
  }

  async #isShared(
    request: string,
    { instances: [instance], https, http2 }: Side,
    { failedByStable }: Comparison,
  ): Promise<boolean> {
    const { method, host, url } = parseRequest(request);
    const canRepeat = isRepeatable(request) && http2 !== true;
    if (!canRepeat || instance === undefined) return failedByStable.has(request);
    const status = await this.#ports
      .repeatRequest?.({ instance, isHttps: https === true, method, host, url })
      .catch(() => undefined);
    return status !== undefined && status >= 500;
  }
}

const sumOf = (failures: readonly FailedRequest[]): number => failures.reduce((sum, { count }) => sum + count, 0);

const listFresh = (failures: readonly FailedRequest[], compared: ReadonlyMap<string, number>): readonly FailedRequest[] =>
  failures.flatMap(({ request, count }) => {
    const before = compared.get(request) ?? 0;
    return count === before ? [] : { request, count: count > before ? count - before : count };
  });
