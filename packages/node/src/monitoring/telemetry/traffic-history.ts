/** The requests, errors and latency of each service at the entrances, over the last day. Every member keeps its own, in memory. */
import { latencyBoundsMs } from "@aether/core/internal/delivery/routing/latency";
import { routings } from "@aether/core/internal/delivery/routing/state";
import {
  addTraffic,
  latencyQuantileMs,
  noTraffic,
  TrafficMeter,
  type ReadTraffic,
  type TrafficReading,
} from "@aether/core/internal/delivery/routing/traffic";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import { RecentSeries, recentTimes } from "@aether/core/internal/kernel/recent-series";
import type { World } from "@aether/core/internal/kernel/world";
import type { CountedRequests } from "@aether/core/internal/monitoring/health/failed-requests";
import { trafficColumns, type TrafficSeries } from "@aether/core/internal/monitoring/telemetry/routes";
import { readTurns } from "@aether/store/internal/turns";
import type { TrafficRound } from "@aether/core/internal/monitoring/alert-evaluation/traffic-evaluator";
import { routingsPerQuestion } from "../../delivery/routing/read-traffic.ts";
import { RecentFailures } from "./recent-failures.ts";

/** With the most routings that a cluster can have, each is read in every fourth round. */
const routingsPerRound = 250;
/** For so long after an error or a change of its routes, a service is also read between the rounds. */
const unsettledMs = 15_000;
/** Readers share a reading that is younger. */
const sharedMs = 1_000;

/** `at` is cluster time. */
export type TrafficListener = (round: TrafficRound, at: number) => void;

interface Kept {
  /** Tells the routing from an earlier one of its name, which may have been another tenant's. */
  readonly created: number;
  readonly meter: TrafficMeter;
  readonly series: RecentSeries;
  /** When each entrance was last read. */
  readonly readAt: Map<string, number>;
  /** All that this member has seen the entrances count. */
  total: Traffic;
  readonly failures: RecentFailures;
  /** Its `describeTotals`, while nobody visits it. */
  idleTotals?: string | undefined;
}

export class TrafficHistory {
  readonly #world: World;
  readonly #read: ReadTraffic;
  readonly #kept = new Map<string, Kept>();
  readonly #listeners = new Set<TrafficListener>();
  /** The routings that have not been read in this pass over all of them. */
  #waiting: string[] = [];
  /** The routings with failed requests at their last reading. They do not wait for their turn, so that an alert comes within a minute. */
  #failing: readonly string[] = [];
  #catchingUp = { at: -Infinity, done: Promise.resolve() };
  /** Rises whenever `countsOf` may have changed, or grown too old. */
  version = 0;

  constructor(world: World, read: ReadTraffic) {
    this.#world = world;
    this.#read = read;
  }

  /** Returns the unsubscriber. */
  onRound(listener: TrafficListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  async round(at: number): Promise<void> {
    if (this.#waiting.length === 0) await readTurns.run(this.#beginPass());
    const names = [...new Set([...this.#waiting.splice(0, routingsPerRound), ...this.#failing])];
    const idle = await this.#advanceIdle(names, at);
    const active = names.filter((name) => !idle.has(name));
    const readings = await this.#read(active);
    const totals = describeTotals(readings);
    const round = new Map(Array.from(idle, (name) => [name, noTraffic]));
    for (const name of active) {
      if (readTurns.due) await readTurns.next();
      const kept = this.#kept.get(name);
      if (kept === undefined) continue;
      // Each entrance has its own rate, so that what one has counted while it did not answer makes no peak.
      let perSecond = noTraffic;
      let counted = noTraffic;
      let since = -Infinity;
      for (const reading of readings) {
        const before = kept.readAt.get(reading.entrance) ?? at;
        const sides = kept.meter.advance([reading]);
        kept.readAt.set(reading.entrance, at);
        for (const side of sides.values()) counted = addTraffic(counted, side);
        if (before >= at) continue;
        for (const side of sides.values()) perSecond = addTraffic(perSecond, side, 1_000 / (at - before));
        since = Math.max(since, before);
      }
      const isIdle = counted.clients !== undefined && counted.requests === 0 && (counted.waiting ?? 0) === 0;
      kept.idleTotals = isIdle ? totals.get(name) : undefined;
      kept.total = addTraffic(kept.total, counted);
      if (since > -Infinity) kept.series.add(since, at, figuresOf(perSecond));
      if (readings.length > 0) kept.failures.take(readings, at);
      // An entrance's first reading only sets its start, and says nothing of the service.
      if (since > -Infinity || readings.length === 0) round.set(name, counted);
    }
    this.#failing = [...round].flatMap(([name, { errors, unanswered = 0 }]) => (errors + unanswered > 0 ? name : []));
    this.version++;
    for (const listener of this.#listeners) listener(round, at);
  }

  /** For a person who asks now. */
  catchUp(at: number): Promise<void> {
    if (at - this.#catchingUp.at >= sharedMs) this.#catchingUp = { at, done: this.#readFailures(at, Infinity) };
    return this.#catchingUp.done;
  }

  /** Errors count only from a reading after the last change. So such a reading must not wait for the next round. */
  readUnsettled(at: number): Promise<void> {
    return this.#readFailures(at, unsettledMs);
  }

  /** Reads the routings that have changed or failed last, and at most `withinMs` ago. */
  async #readFailures(at: number, withinMs: number): Promise<void> {
    const candidates = Array.from(this.#world.all(routings)).flatMap(({ id, at: changedAt }) => {
      const failures = this.#keep(id)?.failures;
      return failures === undefined ? [] : { id, ageMs: at - Math.max(changedAt, failures.failedAt) };
    });
    // `aether health` waits for this reading, so it is one question, and the other routings wait for their round.
    const wanted = candidates
      .filter(({ ageMs }) => ageMs < withinMs)
      .toSorted((a, b) => a.ageMs - b.ageMs)
      .slice(0, routingsPerQuestion)
      .map(({ id }) => id);
    await this.readFailuresOf(wanted, at);
  }

  async readFailuresOf(services: readonly string[], at: number): Promise<readonly TrafficReading[]> {
    const wanted = services.flatMap((service) => this.#keep(service)?.failures ?? []);
    if (wanted.length === 0) return [];
    const readings = await this.#read(services);
    if (readings.length === 0) return [];
    for (const failures of wanted) failures.take(readings, at);
    this.version++;
    return readings;
  }

  series(service: string, now: number, lastMs: number): TrafficSeries {
    const kept = this.#kept.get(service);
    const { stepMs, times } = recentTimes(now, lastMs);
    const isCurrent = kept !== undefined && kept.created === this.#world.get(routings, service)?.row.created;
    const columns = isCurrent ? kept.series.read(now, lastMs) : [];
    const named = trafficColumns.map((name, at) => [name, columns[at] ?? times.map(() => null)]);
    return { service, stepMs, times, ...Object.fromEntries(named) } as TrafficSeries;
  }

  countsOf(service: string): readonly CountedRequests[] {
    return this.#kept.get(service)?.failures.counts ?? [];
  }

  /** Undefined unless the service has routes, and they are this tenant's. */
  totalOf(service: string, tenant: string | null): Traffic | undefined {
    const kept = this.#kept.get(service);
    const row = this.#world.get(routings, service)?.row;
    return row?.routing.tenant === tenant && row.created === kept?.created ? kept.total : undefined;
  }

  /** Counts by client are several times as large as totals. So idle services are only asked whether their totals have moved. */
  async #advanceIdle(names: readonly string[], at: number): Promise<ReadonlySet<string>> {
    const asked = names.filter((name) => this.#kept.get(name)?.idleTotals !== undefined);
    const readings = asked.length === 0 ? [] : await this.#read(asked, "totals");
    const totals = describeTotals(readings);
    const idle = new Set<string>();
    for (const name of asked) {
      if (readTurns.due) await readTurns.next();
      const kept = this.#kept.get(name);
      if (kept === undefined || kept.idleTotals !== totals.get(name)) continue;
      idle.add(name);
      kept.failures.take([], at);
      const since = Math.max(...kept.readAt.values());
      if (since < at) kept.series.add(since, at, figuresOf({ ...noTraffic, clientErrors: 0 }));
      for (const { entrance } of readings) kept.readAt.set(entrance, at);
    }
    return idle;
  }

  *#beginPass(): Generator<void, void, undefined> {
    for (const name of new Set([...this.#kept.keys(), ...Array.from(this.#world.all(routings), ({ id }) => id)])) {
      this.#keep(name);
      yield;
    }
    this.#waiting = [...this.#kept.keys()];
  }

  /** Begins or ends what is kept of a service, as its routes come and go. */
  #keep(name: string): Kept | undefined {
    const row = this.#world.get(routings, name)?.row;
    if (row === undefined || row.routing.routes.length === 0) this.#kept.delete(name);
    else if (this.#kept.get(name)?.created !== row.created)
      this.#kept.set(name, {
        created: row.created,
        meter: new TrafficMeter(name),
        series: new RecentSeries(trafficColumns.length),
        readAt: new Map(),
        total: noTraffic,
        failures: new RecentFailures(name),
      });
    return this.#kept.get(name);
  }
}

/** In the order of `trafficColumns`. */
function figuresOf(perSecond: Traffic): readonly (number | null)[] {
  const quantile = (share: number): number | null => {
    const ms = latencyQuantileMs(perSecond, share);
    return ms === Infinity ? latencyBoundsMs.at(-1)! : ms;
  };
  const { requests, errors, clientErrors = null, unanswered = 0, waiting = 0 } = perSecond;
  return [requests, errors, quantile(0.5), quantile(0.95), clientErrors, Math.max(0, unanswered + waiting)];
}

/** By routing, a text that changes with every request at any entrance. */
function describeTotals(readings: readonly TrafficReading[]): ReadonlyMap<string, string> {
  const totals = new Map<string, string>();
  for (const { entrance, sides } of readings)
    for (const { routing, side, series, requests, unanswered, waiting } of sides)
      totals.set(routing, [totals.get(routing), entrance, side, series, requests, unanswered, waiting].join(" "));
  return totals;
}
