/**
 * Drives HAProxy in master-worker mode. Servers and map rows are changed in the running worker. Only a change of the `Frame` (the number of
 * pools, the TCP ports, the rules, HTTP/2) takes a reload, after which the old worker runs on until its connections have ended.
 * A pool is the number of one side of a service. It has a backend for each lane, which is a kind of traffic, such as `h` for HTTP requests.
 * So the path of a server is, for example, `h3/NAME`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { addTraffic, byClientMark, noTraffic, withoutNegatives } from "@aether/core/internal/delivery/routing/counters";
import { usesHttp2 } from "@aether/core/internal/delivery/routing/features";
import { isHttp } from "@aether/core/internal/delivery/routing/plan";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { waitUntil } from "@aether/system/internal/wait";
import { runTool } from "../../../workloads/runtime/tool.ts";
import { answerMs } from "../../../helper-process/control-socket.ts";
import { ipv6Faults, ipv6Socket, obstacleAt, tryListening } from "../../../helper-process/free-port.ts";
import { hasHashes } from "../gates.ts";
import type { ProxyProgram } from "../guarded-proxy.ts";
import { proxyUids } from "../network-ports.ts";
import type { Cut, Draining, ProxyReading, ProxyTable } from "../ports.ts";
import type { ProxyFolder } from "../../../helper-process/proxy-folder.ts";
import { HaproxyCertificates } from "./certificates.ts";
import { changesTo, type WorkerState } from "./changes.ts";
import { renderConfiguration, latencyMap, reloadingVariable, rulesDigest, type Frame } from "./configuration.ts";
import { clientsTraffic, poolOfRow, poolTraffic, routesTraffic } from "./counters.ts";
import { hashScript, hashScriptFile } from "./gate-rules.ts";
import { grpcScript, grpcScriptFile } from "./grpc.ts";
import { holdScript, holdScriptFile } from "./hold.ts";
import { isRequestLane, lanesOf, buildLayout, mapNames, tagRoutes, type Layout } from "./layout.ts";
import { Pools, sideKeys } from "./pools.ts";
import { RuntimeApi, type AnswerRow, type Stat } from "./runtime-api.ts";
import { sharedRead } from "./shared-read.ts";

/**
 * Before a reload, answers carry `Connection: close` for this long. `option idle-close-on-response` would save idle connections too, but
 * their next request would follow the old maps after the new revision is confirmed.
 */
const noticeMs = 500;
/** A resting HAProxy is asked this often whether it answers. One that hangs is given up only after `answerMs` anyway. */
const pingMs = 2_000;
/** HAProxy's own cache holds only ten of our buffers. glibc would give the others to the kernel, and fault them in again for the next requests. */
const keepFreeBuffers = `MALLOC_TRIM_THRESHOLD_=${8 * 1024 * 1024}`;

/** Why the HAProxy on the PATH cannot be used, or null. */
export async function haproxyObstacle(): Promise<string | null> {
  try {
    const build = await runTool("haproxy", ["-vv"], { timeout: answerMs });
    const [, major, minor] = /version (\d+)\.(\d+)/.exec(build) ?? [];
    const fits = Number(major) * 100 + Number(minor) >= 206 && / \+OPENSSL\b/.test(build) && / \+(?:STATIC_)?PCRE/.test(build);
    return fits ? null : "HAProxy must be 2.6 or later, with OpenSSL and PCRE";
  } catch (error) {
    return errorText(error);
  }
}

const hasLua = async (): Promise<boolean> => / \+LUA\b/.test(await runTool("haproxy", ["-vv"], { timeout: answerMs }));

/** What differs between an entrance and the relay of lasting addresses. */
export interface Role {
  readonly render: typeof renderConfiguration;
  /** The user that may send from its source address. */
  readonly uid: number;
  /** Whether its rules know the tags of routes. */
  readonly countsRoutes?: boolean;
}

export class Haproxy implements ProxyProgram {
  readonly #folder: ProxyFolder;
  readonly #role: Role;
  readonly #api: RuntimeApi;
  readonly #pools: Pools;
  readonly #certificates: HaproxyCertificates;
  /** The worker's servers and maps. Null after a failure and in a new agent; they are then read from HAProxy. */
  #state: WorkerState | null = null;
  #applied: { readonly layout: Layout; readonly sides: ReadonlySet<string>; readonly table: ProxyTable } | null = null;
  #mayHaveOldWorkers = true;
  #pingAt = 0;
  /** A member asks for many routings in many questions at once. */
  readonly #readCounters = sharedRead(() => this.#counters());

  constructor(folder: ProxyFolder, role: Role = { render: renderConfiguration, uid: proxyUids.entrance, countsRoutes: true }) {
    this.#role = role;
    this.#folder = folder;
    this.#api = new RuntimeApi(folder);
    this.#pools = new Pools(folder);
    this.#certificates = new HaproxyCertificates(folder, this.#api);
  }

  async prepare(table: ProxyTable): Promise<readonly string[]> {
    const { frame, layout } = await this.#plan(table);
    this.#writeFiles(table, frame, layout);
    this.#folder.write("certificates.list", "");
    this.#pools.frame = frame;
    this.#pools.save();
    return ["env", keepFreeBuffers, "haproxy", "-W", "-db", "-S", "unix@master.sock,mode,600", "-f", "haproxy.cfg"];
  }

  async ping(): Promise<void> {
    await this.#api.workerPid();
    await this.#api.workers();
  }

  async finish(): Promise<void> {
    const master = /^(\d+) +master /m.exec(await this.#api.askMaster("show proc"))?.[1];
    if (master !== undefined) process.kill(Number(master), "SIGUSR1");
  }

  async apply(table: ProxyTable): Promise<readonly string[]> {
    const { frame, layout, faults } = await this.#plan(table);
    this.#pools.save();
    if (!isDeepStrictEqual(frame, this.#pools.frame)) await this.#reload(table, frame, layout);
    const { commands, next } = changesTo(this.#state ?? (await this.#readState()), layout);
    this.#state = null;
    await this.#api.run(commands);
    this.#state = next;
    this.#folder.emptyLog("proxy");
    this.#applied = { layout, sides: new Set(sideKeys(table.routings)), table };
    return [...faults, ...(await this.#certificates.apply(table.certificates))];
  }

  /**
   * Returns the instances that the table no longer lists and that still have something open, in the current worker or an old one. On the way
   * it deletes the unlisted servers that have nothing open, and frees the pools of sides that are gone.
   */
  async draining(): Promise<readonly Draining[]> {
    if (this.#applied === null) throw new Error("HAProxy has no table yet");
    const { layout, sides } = this.#applied;
    const { servers, bySide } = this.#pools;
    // Nothing is left over from earlier tables. HAProxy is still asked, so that this call fails if it does not answer.
    if (servers.size === layout.servers.size && bySide.size === sides.size) return this.#pingIfDue().then(() => []);
    const inUse = new Set([...layout.servers.values()].map(({ pool }) => pool));
    const found = new Map<string, Draining>();
    const remaining = new Set<string>();
    for (const { old, stats } of await this.#allStats()) {
      const pending = new Map(
        stats.flatMap((stat) => (stat.server === null ? [[`${stat.lane}${stat.pool}`, stat.open] as const] : [])),
      );
      for (const { lane, pool, server: name, open, queued, isEnabled } of stats) {
        const server = name === null || layout.servers.has(name) ? undefined : servers.get(name);
        if (server === undefined || name === null) continue;
        // A server that is still enabled may get what waits in its backend.
        const mayGetMore = isEnabled && (old !== undefined || !inUse.has(pool));
        const count = mayGetMore ? (pending.get(`${lane}${pool}`) ?? 0) : open + queued;
        if (count === 0 && old === undefined && (await this.#delete(`${lane}${pool}/${name}`))) continue;
        if (count > 0 || old === undefined) remaining.add(name);
        if (count === 0) continue;
        const { routing, instance } = server;
        const sum = found.get(`${routing} ${instance}`) ?? { routing, instance, requests: 0, connections: 0 };
        const what = isRequestLane(lane) ? "requests" : "connections";
        found.set(`${routing} ${instance}`, { ...sum, [what]: sum[what] + count });
      }
    }
    for (const name of servers.keys()) if (!layout.servers.has(name) && !remaining.has(name)) servers.delete(name);
    await this.#freePools(sides);
    this.#pools.save();
    return [...found.values()];
  }

  async cut({ routing, instance, what }: Cut): Promise<void> {
    const paths = [...this.#pools.servers].flatMap(([name, server]) => {
      const isMeant = server.routing === routing && server.instance === instance;
      const meant = lanesOf(server).filter((lane) => isRequestLane(lane) === (what === "requests"));
      return isMeant ? meant.map((lane) => `${lane}${server.pool}/${name}`) : [];
    });
    this.#state = null;
    for (const path of paths) await this.#api.ask(`disable server ${path};shutdown sessions server ${path}`);
    for (const old of await this.#oldWorkers()) await this.#api.endSessions(old, paths);
  }

  async traffic(routings: readonly string[]): Promise<readonly ProxyReading[]> {
    const { worker, totalOf, rowsOf } = await this.#readCounters();
    const failures = routings.includes(byClientMark) ? await this.#api.failures() : undefined;
    const started = this.#folder.leaderOf("proxy")?.start;
    const asked = new Set(routings);
    const sides = [...this.#pools.bySide].filter(([key]) => asked.has(key.slice(0, key.indexOf(" "))));
    return sides.map(([key, pool]) => {
      const [routing = "", side = ""] = key.split(" ");
      // HAProxy's counters go on when a pool is reused, so what its earlier sides counted in this worker is subtracted.
      const spent = this.#pools.spent.get(pool);
      const before = spent?.worker === worker ? spent.traffic : noTraffic;
      // The series changes whenever the counts start again: with a new process, a new worker, or another use of the pool.
      const series = `${started}.${worker}.${pool}.${spent?.turn ?? 0}`;
      const total = { ...totalOf(pool), ...(failures && { clients: clientsTraffic(rowsOf(pool)) }) };
      const { clients = [], clientErrors = 0, ...traffic } = withoutNegatives(addTraffic(total, before, -1));
      const byClient = failures && { clients, clientErrors, failures: failures.filter((failure) => failure.pool === pool) };
      const applied = this.#applied?.table.routings[routing];
      const routes = byClient && applied ? routesTraffic(tagRoutes(applied), rowsOf(pool)) : [];
      const byRoute = routes.length > 0 && { routes };
      return { routing, side, series, ...traffic, ...byClient, ...byRoute, unanswered: Math.max(0, traffic.unanswered ?? 0) };
    });
  }

  async #pingIfDue(): Promise<void> {
    if (performance.now() < this.#pingAt) return;
    await this.#api.workerPid();
    this.#pingAt = performance.now() + pingMs;
  }

  /**
   * Works out the frame, servers and maps for a table, and records its pools and servers. A TCP port that is taken is left out, as a fault:
   * HAProxy would refuse the whole configuration.
   */
  async #plan(
    table: ProxyTable,
  ): Promise<{ readonly frame: Frame; readonly layout: Layout; readonly faults: readonly string[] }> {
    const pools = this.#pools.assign(table);
    const tcpPorts = new Array<number>();
    const faults = new Array<string>();
    for (const route of Object.values(table.routings).flatMap(({ routes }) => routes)) {
      if (isHttp(route)) continue;
      const fault = this.#pools.frame.tcpPorts.includes(route.port) ? null : await obstacleAt(table.settings.address, route.port);
      if (fault === null) tcpPorts.push(route.port);
      else faults.push(fault);
    }
    const layout = buildLayout(table, this.#pools.bySide, tcpPorts, this.#role.countsRoutes);
    for (const [name, server] of layout.servers) this.#pools.servers.set(name, server);
    let { http2, hashes } = this.#pools.frame;
    if (Object.values(table.routings).some(usesHttp2)) {
      http2 ??= (await hasLua()) ? "judged" : "unjudged";
      if (http2 === "unjudged")
        faults.push("this HAProxy has no Lua, so a gRPC call that fails in its trailer counts as no error");
    }
    if (hasHashes(table.gates)) {
      hashes ??= (await hasLua()) ? "checked" : "unchecked";
      if (hashes === "unchecked") faults.push("this HAProxy has no Lua, so it refuses all users whose passwords are hashed");
    }
    tcpPorts.sort((a, b) => a - b);
    const ipv6Ports = new Array<number>();
    for (const port of table.settings.ipv6 === true ? [table.settings.httpPort, table.settings.httpsPort, ...tcpPorts] : []) {
      const error = this.#pools.frame.ipv6Ports?.includes(port) === true ? null : await tryListening({ ...ipv6Socket, port });
      if (error === null) ipv6Ports.push(port);
      else faults.push(...ipv6Faults(port, error));
    }
    const hasSource = [...layout.servers.values()].some(({ source }) => source !== undefined);
    const uid = hasSource ? this.#role.uid : this.#pools.frame.uid;
    const frame = { pools, tcpPorts, ipv6Ports, rules: rulesDigest(table.settings), http2, hashes, uid };
    return { frame, layout, faults };
  }

  #writeFiles({ settings }: ProxyTable, frame: Frame, { servers, maps }: Layout): void {
    for (const map of mapNames) this.#folder.write(`${map}.map`, [...maps[map]].map((row) => `${row.join(" ")}\n`).join(""));
    this.#folder.write("latency.map", latencyMap);
    this.#folder.write(grpcScriptFile, grpcScript);
    this.#folder.write(hashScriptFile, hashScript);
    this.#folder.write(holdScriptFile, holdScript);
    this.#folder.write("haproxy.cfg", this.#role.render(settings, frame, servers));
  }

  /** `reload` answers nothing in 2.6. It is over when another worker answers, and the old ones take nothing new. */
  async #reload(table: ProxyTable, frame: Frame, layout: Layout): Promise<void> {
    const api = this.#api;
    const before = await api.workerPid();
    // A reload closes a connection between two requests, and the client's next one would be lost on its way.
    await api.run(["experimental-mode on", `set var ${reloadingVariable} bool(1)`]);
    await sleep(noticeMs);
    this.#writeFiles(table, frame, layout);
    this.#state = null;
    this.#mayHaveOldWorkers = true;
    await api.askMaster("reload").catch(() => undefined);
    const isOver = async (): Promise<boolean> => {
      const { current, old } = await api.workers();
      if (current === before || current !== (await api.workerPid())) return false;
      return !old.includes(before) || (await api.ask("show info", before)).includes("\nStopping: 1");
    };
    if (!(await waitUntil(() => isOver().catch(() => false), answerMs / 2)))
      throw new Error(`HAProxy does not reload: ${this.#folder.lastWordsOf("proxy")}`);
    this.#pools.frame = frame;
    this.#mayHaveOldWorkers = true;
    this.#pools.save();
  }

  async #readState(): Promise<WorkerState> {
    const stats = await this.#api.stats();
    const maps = await Promise.all(mapNames.map(async (map) => [map, await this.#api.rows(map)] as const));
    return {
      servers: new Map(
        stats.flatMap((stat) => (stat.server === null ? [] : [[`${stat.lane}${stat.pool}/${stat.server}`, stat] as const])),
      ),
      maps: Object.fromEntries(maps) as unknown as Layout["maps"],
    };
  }

  /** Returns whether the server was deleted. HAProxy refuses that while the server has idle connections. */
  async #delete(path: string): Promise<boolean> {
    const state = this.#state;
    const found = this.#state?.servers.get(path);
    this.#state = null;
    const isDeleted = (await this.#api.ask(`disable server ${path};del server ${path}`)).includes("Server deleted");
    if (isDeleted) state?.servers.delete(path);
    else if (found !== undefined) state?.servers.set(path, { ...found, isEnabled: false });
    this.#state = state;
    return isDeleted;
  }

  /**
   * Frees the pools whose side is gone and whose servers are all deleted. Their counts so far are kept in `spent`, for `traffic` to
   * subtract.
   */
  async #freePools(sides: ReadonlySet<string>): Promise<void> {
    const { bySide, servers, spent } = this.#pools;
    const occupied = new Set([...servers.values()].map(({ pool }) => pool));
    const unused = [...bySide].filter(([key, pool]) => !sides.has(key) && !occupied.has(pool));
    if (unused.length === 0) return;
    const freed = unused.map(([, pool]) => pool);
    // The rows of routes would pile up. They are deleted, so `spent` must hold only what remains.
    const isDeleted = (row: AnswerRow): boolean => row.tag !== "" && freed.includes(poolOfRow(row));
    const { worker, totalOf, rowsOf, rows } = await this.#counters(isDeleted);
    await this.#api.forgetAnswers(rows.filter(isDeleted));
    await this.#api.forgetFailures(freed);
    for (const [key, pool] of unused) {
      spent.set(pool, {
        worker,
        turn: (spent.get(pool)?.turn ?? 0) + 1,
        traffic: { ...totalOf(pool), clients: clientsTraffic(rowsOf(pool)), inFlight: 0, queued: 0, waiting: 0 },
      });
      bySide.delete(key);
    }
  }

  /** Traffic by pool. Totals are the current worker's; old workers add only their open and queued requests. */
  async #counters(isUncounted = (_row: AnswerRow) => false): Promise<{
    readonly worker: number;
    readonly totalOf: (pool: number) => Traffic;
    readonly rowsOf: (pool: number) => readonly AnswerRow[];
    readonly rows: readonly AnswerRow[];
  }> {
    const worker = await this.#api.workerPid();
    const [all, rows] = await Promise.all([this.#allStats("backends"), this.#api.answerRows()]);
    const counted = rows.filter((row) => !isUncounted(row));
    if (worker !== (await this.#api.workerPid())) throw new Error("HAProxy has reloaded meanwhile");
    const backends = all.flatMap(({ old, stats }) => stats.map((stat) => ({ ...stat, old })));
    const byPool = Map.groupBy(backends, ({ pool }) => pool);
    const rowsByPool = Map.groupBy(counted, poolOfRow);
    const rowsOf = (pool: number): readonly AnswerRow[] => rowsByPool.get(pool) ?? [];
    const totalOf = (pool: number): Traffic => poolTraffic(byPool.get(pool) ?? [], rowsOf(pool));
    return { worker, totalOf, rowsOf, rows };
  }

  /** The statistics of every worker. `old` is the pid of an old worker, and undefined for the current one. */
  async #allStats(of?: "backends"): Promise<readonly { readonly old: number | undefined; readonly stats: readonly Stat[] }[]> {
    const all = [];
    for (const old of [undefined, ...(await this.#oldWorkers())]) all.push({ old, stats: await this.#api.stats(old, of) });
    return all;
  }

  async #oldWorkers(): Promise<readonly number[]> {
    if (!this.#mayHaveOldWorkers) return [];
    const { frame } = this.#pools;
    const { old } = await this.#api.workers();
    // If a reload has finished during the call, the list may lack the worker that it replaced.
    if (frame === this.#pools.frame) this.#mayHaveOldWorkers = old.length > 0;
    return old;
  }
}
