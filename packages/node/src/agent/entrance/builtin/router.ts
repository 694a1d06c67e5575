/** Chooses the pool of a request or connection in the built-in proxy. */
import { randomUUID } from "node:crypto";
import type { IncomingMessage } from "node:http";
import {
  anyHost,
  fallbacksOf,
  isHttp,
  planOf,
  sideOfBucket,
  visitorCookie,
  wholeWeight,
  type Plan,
} from "@aether/core/routing/plan";
import type { Rule } from "@aether/core/routing/spec";
import type { SideReading } from "@aether/core/routing/traffic";
import { challengePath, healthPath, ownAnswers } from "../own-paths.ts";
import type { Cut, Draining, ProxyTable } from "../ports.ts";
import { bucketOf, cookieAttributes, digestOf } from "../visitors.ts";
import { Pool } from "./pool.ts";

interface Service extends Plan {
  readonly salt: string | null;
  readonly pools: ReadonlyMap<string, Pool>;
}

export interface OwnAnswer {
  readonly status: number;
  readonly text: string;
}

/** `cookie`: for a visitor who has none yet. `fallback`: for when all instances of `pool` have failed. */
export interface Destination {
  readonly pool: Pool;
  readonly fallback?: Pool | undefined;
  readonly cookie?: string | undefined;
}

export const noInstance: OwnAnswer = { status: 503, text: `${ownAnswers.noInstance}\n` };

export class Router {
  /** By routing and side. A pool stays while it is listed or drains. */
  readonly #pools = new Map<string, Map<string, Pool>>();
  #listed = new Set<Pool>();
  /** Each host's prefixes, the longest first. They end with a slash. */
  #hosts = new Map<string, (readonly [string, Service])[]>();
  #ports = new Map<number, Service>();
  #challenges = new Map<string, string>();

  get ports(): readonly number[] {
    return [...this.#ports.keys()];
  }

  apply({ routings, challenges }: ProxyTable): void {
    [this.#hosts, this.#ports, this.#listed, this.#challenges] = [
      new Map(),
      new Map(),
      new Set(),
      new Map(Object.entries(challenges)),
    ];
    for (const [id, routing] of Object.entries(routings)) {
      const pools = this.#pools.get(id) ?? new Map<string, Pool>();
      this.#pools.set(id, pools);
      for (const { name, instances } of routing.sides) {
        const pool = pools.get(name) ?? new Pool();
        pools.set(name, pool);
        pool.list(instances, routing.concurrency);
        this.#listed.add(pool);
      }
      const plan = planOf(routing);
      const service = {
        ...plan,
        pools,
        salt: routing.sticky === null || plan.shares.length <= 1 ? null : digestOf(routing.sticky),
      };
      for (const route of routing.routes) {
        if (!isHttp(route)) this.#ports.set(route.port, service);
        else
          this.#hosts.set(route.host, [
            ...(this.#hosts.get(route.host) ?? []),
            [route.path === "/" ? "/" : `${route.path}/`, service],
          ]);
      }
    }
    for (const prefixes of this.#hosts.values()) prefixes.sort(([a], [b]) => b.length - a.length);
    for (const pools of this.#pools.values()) for (const pool of pools.values()) if (!this.#listed.has(pool)) pool.list([], 0);
  }

  ofRequest(request: IncomingMessage): Destination | OwnAnswer {
    const [, authority, path = ""] = /^(?:[a-z]+:\/\/([^/?]*))?([^?]*)/i.exec(request.url ?? "") ?? [];
    // The instance must not read another host than the one that it was chosen by (RFC 9112, 3.2).
    const hosts = request.headersDistinct["host"] ?? [];
    const named = (authority ?? hosts[0])?.toLowerCase();
    if (hosts.some((host) => host.toLowerCase() !== named)) return { status: 400, text: "the request names two hosts\n" };
    if (path === healthPath) return { status: 200, text: `${ownAnswers.healthy}\n` };
    const proof = path.startsWith(challengePath) ? this.#challenges.get(path.slice(challengePath.length)) : undefined;
    if (proof !== undefined) return { status: 200, text: proof };
    const [name = ""] = (request.headers.host ?? "").toLowerCase().split(":", 1);
    const below = `${path}/`;
    const on = (host: string) => this.#hosts.get(host)?.find(([prefix]) => below.startsWith(prefix))?.[1];
    const service = on(name.endsWith(".") ? name.slice(0, -1) : name) ?? on(anyHost);
    if (service === undefined) return { status: 404, text: `${ownAnswers.noRoute}\n` };
    const ruled = destinationOf(service, service.rules.find((rule) => matches(request, rule))?.side);
    if (ruled !== undefined) return ruled;
    const known = service.salt === null ? "" : (cookiesOf(request, visitorCookie).at(-1) ?? "");
    const fresh = service.salt !== null && known === "" ? randomUUID() : undefined;
    const drawn = draw(service, fresh ?? known);
    return drawn === undefined ? noInstance : { ...drawn, cookie: fresh && `${visitorCookie}=${fresh}; ${cookieAttributes}` };
  }

  ofConnection(port: number, client: string): Destination | undefined {
    const service = this.#ports.get(port);
    return service && draw(service, client);
  }

  draining(): readonly Draining[] {
    const found = new Map<string, Draining>();
    for (const [routing, pools] of this.#pools) {
      for (const [side, pool] of pools) {
        const targets = pool.draining();
        if (targets.length === 0 && !this.#listed.has(pool)) pools.delete(side);
        for (const { id: instance, ...open } of targets) {
          const { requests = 0, connections = 0 } = found.get(`${routing} ${instance}`) ?? {};
          const sum = { requests: requests + open.requests.size, connections: connections + open.connections.size };
          found.set(`${routing} ${instance}`, { routing, instance, ...sum });
        }
      }
      if (pools.size === 0) this.#pools.delete(routing);
    }
    return [...found.values()];
  }

  cut(cut: Cut): void {
    for (const pool of this.#pools.get(cut.routing)?.values() ?? []) pool.cut(cut);
  }

  traffic = (routings: readonly string[]): readonly SideReading[] =>
    routings.flatMap((routing) =>
      [...(this.#pools.get(routing) ?? [])].map(([side, pool]) => ({ routing, side, series: pool.series, ...pool.traffic })),
    );
}

function draw(service: Service, visitor: string): Destination | undefined {
  const bucket = service.salt === null ? Math.floor(Math.random() * wholeWeight) : bucketOf(visitor, service.salt);
  return destinationOf(service, sideOfBucket(service, bucket));
}

function destinationOf(service: Service, side = ""): Destination | undefined {
  const pool = service.pools.get(side);
  return pool && { pool, fallback: service.pools.get(fallbacksOf(service, side)[0] ?? "") };
}

function matches(request: IncomingMessage, { by, name, value }: Rule): boolean {
  return ((by === "header" ? request.headersDistinct[name.toLowerCase()] : cookiesOf(request, name)) ?? []).includes(value);
}

const cookiesOf = ({ headers }: IncomingMessage, name: string): readonly string[] =>
  (headers.cookie ?? "")
    .split(";")
    .flatMap((pair) => (pair.trimStart().startsWith(`${name}=`) ? [pair.trim().slice(name.length + 1)] : []));
