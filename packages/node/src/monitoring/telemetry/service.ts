/**
 * Runs the rounds of samples at a member, keeps their history, and serves series from it. A round gathers the newest sample of every agent.
 * A series is one node's measures over time.
 */
import { join } from "node:path";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { noService } from "@aether/core/internal/delivery/application/service-rules";
import { visibleService } from "@aether/core/internal/delivery/application/state";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { fillPath } from "@aether/core/internal/kernel/route";
import type { RecentTraffic } from "@aether/core/internal/monitoring/health/failing-services";
import { keptMeasureNames, roundMs, type SampleRound } from "@aether/core/internal/monitoring/telemetry/measures";
import {
  telemetryRoutes,
  trafficColumns,
  type Series,
  type TrafficSeries,
} from "@aether/core/internal/monitoring/telemetry/routes";
import type { EventStore } from "@aether/store/internal/types";
import type { PeerHttp } from "../../cluster/member/peer-http.ts";
import type { Log } from "../../base/process/log.ts";
import { growthLeft } from "../../base/process/spare-disk.ts";
import { trafficReader } from "../../delivery/routing/read-traffic.ts";
import { handle, handleRaw, provide, type Handler } from "../../cluster/server/handler.ts";
import { Collector, type CollectorPorts } from "./collector.ts";
import { History } from "./history.ts";
import { TrafficHistory } from "./traffic-history.ts";
import { usageSeriesHandlers, type UsageParts } from "./usage-handlers.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

export interface TelemetryParts extends Pick<CollectorPorts, "names" | "newest">, Pick<UsageParts, "ask"> {
  readonly dataDir: string;
  readonly store: Pick<EventStore, "world">;
  /** It is closed with the service. */
  readonly http: PeerHttp;
  /** Where the other members are dialled. */
  readonly others: () => readonly string[];
  /** Cluster time. */
  readonly clock: () => number;
  readonly log: Pick<Log, "warn">;
}

interface SeriesQuery {
  readonly from?: number;
  readonly to?: number;
  readonly lastMs?: number;
  /** "true": only this member's history is read. Members set it when they ask each other. */
  readonly own?: "true" | "false";
}

const askMs = { samples: 4_000, series: 1_500 };
/** A round starts this long after its step begins, so that no member's clock puts it into the step before. */
const roundOffsetMs = 1_000;
const unsettledEveryMs = 2_500;
const readsMax = 32;

export class TelemetryService {
  readonly feed: Collector;
  readonly #parts: TelemetryParts;
  readonly #history: History;
  readonly #traffic: TrafficHistory;
  #timer: NodeJS.Timeout | undefined;
  readonly #unsettledTimer: NodeJS.Timeout;
  /** Null while nothing is being written. */
  #writing: Promise<void> | null;
  /** One read at a time: the log needs the threads that read files, too. */
  #reading: Promise<unknown>;
  #reads = 0;
  #stopped = false;
  #fault = "";

  constructor(parts: TelemetryParts) {
    this.#parts = parts;
    this.feed = new Collector({
      ...parts,
      now: () => performance.now(),
      askOthers: () => this.#askOthers(telemetryRoutes.routes.samples.path, askMs.samples),
    });
    this.#history = new History(join(parts.dataDir, "telemetry"), { growthLeft, onFault: (error) => this.#warn(error) });
    this.#traffic = new TrafficHistory(parts.store.world, trafficReader(parts.store.world, parts.ask));
    this.#reading = this.#writing = this.#write(this.#history.open());
    this.feed.onRound((round) => this.#record(round));
    this.#schedule();
    const readUnsettled = () => void this.#traffic.readUnsettled(parts.clock()).catch((error: Error) => this.#warn(error));
    this.#unsettledTimer = setInterval(readUnsettled, unsettledEveryMs).unref();
  }

  /** The history is kept by name, so the steps before the present host joined are left empty. */
  async series(name: string, query: SeriesQuery): Promise<Series | Rejection> {
    const agent = this.#parts.store.world.get(agents, name)?.row;
    if (agent === undefined)
      return reject("not_found", `there is no agent ${name}, and only agents measure`, "aether node list --role agent");
    const series = await this.#readSeries(name, query);
    return "rejected" in series || agent.nameReusedAt === undefined ? series : emptyBefore(series, agent.nameReusedAt);
  }

  /** Gaps in this member's history are filled from the other members. */
  async #readSeries(name: string, query: SeriesQuery): Promise<Series | Rejection> {
    const now = this.#parts.clock();
    const { to = now, lastMs = 3_600_000, from = Math.max(0, to - lastMs) } = query;
    if (from > to) return reject("invalid", "`from` is after `to`", "both are Unix milliseconds");
    if (this.#reads >= readsMax) return reject("too_many", `${readsMax} series are being read at this member`, "try again");
    this.#reads++;
    const reading = this.#reading.then(() => this.#history.series(name, { from, to, now })).finally(() => this.#reads--);
    this.#reading = reading.catch(() => undefined);
    const own = await reading;
    // The last step may be waiting for its round.
    if (query.own === "true" || !own.cpu.slice(0, -1).includes(null)) return own;
    const path = `${fillPath(telemetryRoutes.routes.series.path, () => encodeURIComponent(name))}?own=true&from=${from}&to=${to}`;
    return ((await this.#askOthers(path, askMs.series)) as readonly (Series | null)[]).reduce(filledFrom(keptMeasureNames), own);
  }

  /** A member that has restarted has the time before from the others. */
  async traffic(name: string, { lastMs = 3_600_000, own }: SeriesQuery, caller: Identity): Promise<TrafficSeries | Rejection> {
    const world = worldFor(this.#parts.store.world, caller);
    if (visibleService(world, caller, name) === undefined) return noService(world, caller, name);
    const series = this.ownTraffic(name, lastMs);
    if (own === "true" || !series.requests.slice(0, -1).includes(null)) return series;
    const path = `${fillPath(telemetryRoutes.routes.traffic.path, () => encodeURIComponent(name))}?own=true&lastMs=${lastMs}`;
    const others = (await this.#askOthers(path, askMs.series)) as readonly (TrafficSeries | null)[];
    return others.reduce(filledFrom(trafficColumns), series);
  }

  /** What this member has counted itself. */
  ownTraffic(service: string, lastMs: number): TrafficSeries {
    return this.#traffic.series(service, this.#parts.clock(), lastMs);
  }

  readonly trafficTotalOf: TrafficHistory["totalOf"] = (service, tenant) => this.#traffic.totalOf(service, tenant);

  /** As last read. */
  get recentTraffic(): RecentTraffic {
    return { now: this.#parts.clock(), version: this.#traffic.version, countsOf: (service) => this.#traffic.countsOf(service) };
  }

  /** Asks the entrances first, for all services at once. */
  readonly readRecentTraffic = async (): Promise<RecentTraffic> => {
    await this.#traffic.catchUp(this.#parts.clock());
    return this.recentTraffic;
  };

  /** A new reading, which `recentTraffic` then includes. */
  readonly readAndCount = (services: readonly string[]) => this.#traffic.readFailuresOf(services, this.#parts.clock());

  readonly onTraffic: TrafficHistory["onRound"] = (listener) => this.#traffic.onRound(listener);

  get usage(): UsageParts {
    const { store, ask, clock } = this.#parts;
    return { world: store.world, ask, latest: this.feed.latest, now: clock() };
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    clearTimeout(this.#timer);
    clearInterval(this.#unsettledTimer);
    this.#parts.http.close();
    await this.#writing;
    await this.#write(this.#history.save());
  }

  #schedule(): void {
    const { clock, store } = this.#parts;
    const run = async (): Promise<void> => {
      if (store.world.countBy(agents, "standing", "active") > 0)
        await Promise.all([this.feed.round(clock()), this.#traffic.round(clock())]).catch((error: Error) => this.#warn(error));
      if (!this.#stopped) this.#schedule();
    };
    this.#timer = setTimeout(() => void run(), roundMs + roundOffsetMs - (clock() % roundMs)).unref();
  }

  /**
   * Skips the round while an earlier write is under way. So a disk that hangs costs rounds of the history, and holds up no other listener.
   */
  #record({ at, samples }: SampleRound): void {
    if (!this.#stopped) this.#writing ??= this.#write(this.#history.record(Math.floor(at), samples.values()));
  }

  #write(work: Promise<void>): Promise<void> {
    return work.catch((error: Error) => this.#warn(error)).finally(() => (this.#writing = null));
  }

  #askOthers(path: string, withinMs: number): Promise<readonly unknown[]> {
    const ask = async (address: string): Promise<unknown> => {
      const reply = await this.#parts.http.ask("GET", address, path, withinMs);
      return reply.ok && reply.status === 200 ? reply.body : null;
    };
    return Promise.all(this.#parts.others().map(ask));
  }

  /** Logs a fault only when it differs from the last one. */
  #warn({ message }: Error): void {
    if (message !== this.#fault) this.#parts.log.warn("telemetry-not-kept", { why: message });
    this.#fault = message;
  }
}

function emptyBefore(series: Series, start: number): Series {
  const isEarlier = (step: number): boolean => (series.times[step] ?? 0) + series.stepMs <= start;
  const columns = keptMeasureNames.map(
    (name) => [name, series[name].map((value, step) => (isEarlier(step) ? null : value))] as const,
  );
  return { ...series, ...Object.fromEntries(columns) };
}

/** Fills the gaps of `own` with another member's values. */
const filledFrom =
  <Name extends string>(names: readonly Name[]) =>
  <S extends Pick<Series, "stepMs" | "times"> & Partial<Record<Name, Series["cpu"]>>>(own: S, other: S | null): S => {
    if (other?.stepMs !== own.stepMs) return own;
    const shift = ((own.times[0] ?? 0) - (other.times[0] ?? 0)) / own.stepMs;
    const columns = names.map(
      (name) => [name, own[name]?.map((value, at) => value ?? other[name]?.[at + shift] ?? null)] as const,
    );
    return { ...own, ...Object.fromEntries(columns) };
  };

export const telemetryHandlers: readonly Handler<TelemetryService>[] = [
  handle(telemetryRoutes.routes.series, (telemetry, { params, query }) => telemetry.series(params.name, query)),
  handle(telemetryRoutes.routes.traffic, (telemetry, { params, query, caller }) => telemetry.traffic(params.name, query, caller)),
  ...provide(usageSeriesHandlers, (telemetry: TelemetryService) => telemetry.usage),
  handleRaw(telemetryRoutes.routes.samples, async ({ feed }, { res }) => {
    res.setHeader("content-type", "application/json").end(JSON.stringify(await feed.own()));
  }),
];
