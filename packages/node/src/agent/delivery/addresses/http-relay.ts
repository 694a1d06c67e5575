/**
 * HAProxy as the relay of HTTP forwards, on a node of the private network that has it. The kernel redirects their new connections to its one
 * listener. The relay in Node keeps its own, so it takes over whenever HAProxy cannot, and no open connection notices either change.
 */
import { randomInt } from "node:crypto";
import type { HostPort } from "@aether/core/internal/kernel/address";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { defaultDrain } from "@aether/core/internal/delivery/routing/plan";
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";
import { waitUntil } from "@aether/system/internal/wait";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { obstacleAt } from "../../helper-process/free-port.ts";
import { renderRelayConfiguration } from "../ingress/haproxy/configuration.ts";
import { Haproxy, haproxyObstacle } from "../ingress/haproxy/haproxy.ts";
import { proxyUids } from "../ingress/network-ports.ts";
import type { ProxyRouting, ProxyTable } from "../ingress/ports.ts";
import { spawnGuarded } from "../../helper-process/guard.ts";
import type { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { httpRelayFolder } from "./kernel.ts";
import type { Forward } from "./table.ts";

const listenerFile = "listener.json";
/** The ids of the routings that this HAProxy has. */
const routingsFile = "routings.json";
const startMs = 5_000;
const retryMs = 60_000;
/** Among the relay's own ports. */
const ports = [32_001, 32_768] as const;
/** The relay in Node ends no connection for its silence, so these are as long as an entrance's may be. */
const weekMs = 7 * 86_400_000;
const limits = { headerBytes: 65_536, headerMs: weekMs, keepAliveMs: weekMs, silenceMs: weekMs, tunnelMs: weekMs };

export class HttpRelay {
  readonly #folder: ProxyFolder;
  readonly #warn: (why: string) => void;
  #haproxy: Haproxy | undefined;
  #retryAt = 0;

  constructor(dataDir: string, warn: (why: string) => void) {
    this.#folder = httpRelayFolder(dataDir);
    this.#warn = warn;
  }

  /** Resolves with where HAProxy serves the HTTP ones of these forwards, or undefined if it does not. Never rejects. */
  async apply(host: string, forwards: readonly Forward[]): Promise<HostPort | undefined> {
    const isRunning = this.#folder.runs("proxy");
    const routings = buildRoutings(forwards, isRunning ? this.#readRoutings() : []);
    if (!isRunning && (Object.keys(routings).length === 0 || performance.now() < this.#retryAt)) return undefined;
    try {
      const stored = isRunning ? (JSON.parse(this.#folder.read(listenerFile)) as HostPort) : undefined;
      const listener = stored?.host === host ? stored : await this.#start(host, routings);
      if (listener === undefined) return undefined;
      const haproxy = (this.#haproxy ??= this.#openDriver());
      const table = tableOf(listener, routings);
      // The second attempt begins by reading what HAProxy has. Unlike a restart it costs no connection.
      await haproxy.apply(table).catch(() => haproxy.apply(table));
      this.#folder.update(routingsFile, JSON.stringify(Object.keys(routings)));
      // This deletes the servers that have nothing open any more.
      await haproxy.draining().catch(() => undefined);
      return listener;
    } catch (error) {
      this.#warn(reasonOf(error));
      this.#retryAt = performance.now() + retryMs;
      await this.#folder.clear().catch(() => undefined);
      return undefined;
    }
  }

  async traffic(service: string): Promise<readonly SideReading[]> {
    if (this.#haproxy === undefined || !this.#folder.runs("proxy")) return [];
    const readings = await this.#haproxy.traffic(this.#readRoutings().filter((routing) => routing.startsWith(`${service}/`)));
    return readings.map((reading) => ({ ...reading, routing: service }));
  }

  #readRoutings = (): readonly string[] => JSON.parse(this.#folder.read(routingsFile) || "[]") as string[];

  #openDriver = (): Haproxy => new Haproxy(this.#folder, { render: renderRelayConfiguration, uid: proxyUids.agent });

  /** Undefined: HAProxy is not installed, or the node's address does not exist yet. */
  async #start(host: string, routings: ProxyTable["routings"]): Promise<HostPort | undefined> {
    const folder = this.#folder;
    await folder.clear();
    const listener = { host, port: randomInt(...ports) };
    if ((await obstacleAt(host, listener.port)) !== null) return undefined;
    if ((await haproxyObstacle()) !== null) {
      this.#retryAt = performance.now() + retryMs;
      return undefined;
    }
    const haproxy = (this.#haproxy = this.#openDriver());
    const command = await haproxy.prepare(tableOf(listener, routings));
    folder.write(listenerFile, JSON.stringify(listener));
    spawnGuarded(folder, { policy: "once" }, command);
    const isInTime = await waitUntil(async () => !folder.runs("proxy") || (await succeeds(haproxy.ping())), startMs);
    if (isInTime && folder.runs("proxy")) return listener;
    throw new Error(`HAProxy does not start: ${folder.lastWordsOf("proxy") || "it says nothing"}`);
  }
}

const tableOf = ({ host, port }: HostPort, routings: ProxyTable["routings"]): ProxyTable => ({
  settings: { address: host, httpPort: port, httpsPort: 0, proxy: "haproxy", limits },
  routings,
  certificates: {},
  challenges: {},
});

const routingIdOf = ({ service, host, port }: Pick<Forward, "service" | "host" | "port">): string => `${service}/${host}-${port}`;

/**
 * A route's host is what was dialled: the lasting port by a task on the host, and the relay's port by the router.
 * A port that a release has changed from HTTP to TCP keeps its routing, because connections that are kept alive still come through HAProxy.
 */
function buildRoutings(forwards: readonly Forward[], carried: readonly string[]): ProxyTable["routings"] {
  const entries = forwards
    .filter((forward) => forward.protocol === "http" || (forward.protocol === "tcp" && carried.includes(routingIdOf(forward))))
    .map(({ service, host, port, relayPort, sides }): readonly [string, ProxyRouting] => [
      routingIdOf({ service, host, port }),
      {
        tenant: null,
        routes: [port, relayPort].map((dialled) => ({ host: `${host}-${dialled}`, path: "/" })),
        sides: sides.map(({ workload, weight, instances }) => ({
          name: workload,
          weight,
          instances: instances.map((instance) => ({ ...instance, id: `${instance.host}-${instance.port}` })),
        })),
        rules: [],
        sticky: null,
        drain: defaultDrain,
        concurrency: 0,
      },
    ]);
  return Object.fromEntries(entries);
}
