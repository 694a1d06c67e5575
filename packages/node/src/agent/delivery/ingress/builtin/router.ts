/**
 * Chooses the pool of a request or connection in the built-in proxy. A routing is one service's routes and sides, and each side has a pool
 * of instances. See docs/internals/delivery.md.
 */
import { randomUUID } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { defaultLimits, limitsOf, type Limits } from "@aether/core/internal/delivery/ingress/limits";
import { http2Key, usesHttp2 } from "@aether/core/internal/delivery/routing/features";
import {
  anyHost,
  fallbacksOf,
  isHeld,
  isHttp,
  planTrafficSplit,
  routeText,
  sideOfBucket,
  visitorCookie,
  wildcardOver,
  type Plan,
} from "@aether/core/internal/delivery/routing/plan";
import { wholeWeight } from "@aether/core/internal/delivery/routing/bounds";
import type { HttpRoute, Rule } from "@aether/core/internal/delivery/routing/spec";
import { byClientMark } from "@aether/core/internal/delivery/routing/counters";
import { redirectStatus } from "../forwarding.ts";
import { challengePath, healthPath, limitAnswers, ownAnswers } from "../own-paths.ts";
import type { Cut, Draining, ProxyReading, ProxyTable } from "../ports.ts";
import { bucketOf, cookieAttributes, digestOf } from "../sticky-sessions.ts";
import { GateCheck, withPage } from "./gate.ts";
import { isTooLarge } from "./headers.ts";
import { Holds } from "./holds.ts";
import { Pool } from "./pool.ts";
import { findRedirect, Visitors } from "./visitor.ts";

/** A routing, prepared for requests. Its `Plan` has the rules, and each side's share of the traffic. */
interface Service extends Plan {
  readonly id: string;
  /** What a visitor's id is hashed with, so that the visitor stays on one side. Null: the side is drawn at random each time. */
  readonly salt: string | null;
  readonly pools: ReadonlyMap<string, Pool>;
  readonly limits: Limits;
  readonly isHttp2: boolean;
  readonly hasSeveralRoutes: boolean;
}

/** What a route leads to. `check` is its gate, if it has one. */
interface RouteEntry {
  readonly service: Service;
  readonly check: GateCheck | undefined;
}

interface HttpRouteEntry extends RouteEntry {
  readonly route: HttpRoute;
  /** The route's path, with a slash at its end. */
  readonly prefix: string;
}

/** An answer that the proxy gives itself, without asking an instance. */
export interface OwnAnswer {
  readonly status: number;
  readonly text: string;
  readonly location?: string;
  /** By lower-case name. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The password is still being checked, or the service restarts. This gives the real answer, or undefined if the request is to be routed again. */
  readonly afterWait?: Promise<OwnAnswer | undefined>;
}

/** `cookie`: for a visitor who has none yet. `fallback`: for when all instances of `pool` have failed. */
export interface Destination {
  readonly pool: Pool;
  readonly fallback?: Pool | undefined;
  readonly cookie?: string | undefined;
  readonly limits?: Limits;
  /** The URL to send in place of the request's own, when the route strips its prefix. */
  readonly url?: string | undefined;
  /** The forwarding headers: names and values in turn. */
  readonly forwarding?: readonly string[];
  readonly visitorAddress?: string;
  /** The `routeText`, if other routes lead to the same pool. */
  readonly route?: string | undefined;
  /** The request's host, which an instance that speaks HTTPS is asked for (SNI). */
  readonly serverName?: string;
  /** The header Authorization holds the route's password, which the instance does not get. */
  readonly hidesAuthorization?: boolean;
  readonly errorPage?: string | undefined;
}

export const noInstance: OwnAnswer = { status: 503, text: `${ownAnswers.noInstance}\n` };
export const noHttp2 = `the built-in proxy cannot serve ${http2Key}`;

export class Router {
  /** By routing and side. A pool stays while it is listed or drains. */
  readonly #pools = new Map<string, Map<string, Pool>>();
  #listed = new Set<Pool>();
  /** Each host's routes, the longest prefix first. */
  #hosts = new Map<string, HttpRouteEntry[]>();
  #ports = new Map<number, RouteEntry>();
  /** The answers to ACME's HTTP-01 challenges, by token. */
  #challenges = new Map<string, string>();
  /** The routings whose requests wait for an instance. */
  #held = new Set<string>();
  readonly #holds = new Holds();
  #visitors = new Visitors();
  #limits: Limits = defaultLimits;
  #httpsPort = 443;

  get ports(): readonly number[] {
    return [...this.#ports.keys()];
  }

  apply({ settings, routings, challenges, gates = {} }: ProxyTable): void {
    this.#visitors = new Visitors(settings.trustedProxies);
    this.#limits = limitsOf(settings);
    this.#httpsPort = settings.httpsPort;
    this.#hosts = new Map();
    this.#ports = new Map();
    this.#listed = new Set();
    this.#challenges = new Map(Object.entries(challenges));
    for (const [id, routing] of Object.entries(routings)) {
      const pools = this.#pools.getOrInsertComputed(id, () => new Map<string, Pool>());
      for (const { name, instances, https } of routing.sides) {
        const pool = pools.getOrInsertComputed(name, () => new Pool());
        pool.list(https ? instances.map((one) => ({ ...one, https })) : instances, routing.concurrency, this.#limits.queueMs);
        this.#listed.add(pool);
      }
      const plan = planTrafficSplit(routing);
      const service = {
        ...plan,
        id,
        pools,
        limits: this.#limits,
        isHttp2: usesHttp2(routing),
        hasSeveralRoutes: routing.routes.length > 1,
        salt: routing.sticky === null || plan.shares.length <= 1 ? null : digestOf(routing.sticky),
      };
      for (const route of routing.routes) {
        const gate = gates[routeText(route)];
        const check = gate && new GateCheck(gate);
        if (isHttp(route)) {
          const prefix = route.path === "/" ? "/" : `${route.path}/`;
          this.#hosts.getOrInsert(route.host, []).push({ service, check, route, prefix });
        } else {
          this.#ports.set(route.port, { service, check });
        }
      }
    }
    for (const entries of this.#hosts.values()) entries.sort((a, b) => b.prefix.length - a.prefix.length);
    for (const pools of this.#pools.values()) for (const pool of pools.values()) if (!this.#listed.has(pool)) pool.list([], 0);
    this.#held = new Set(Object.entries(routings).flatMap(([id, routing]) => (isHeld(routing) ? id : [])));
    this.#holds.keepOnly(this.#held);
  }

  /**
   * The first step that has an answer ends the request:
   * 1. A request that is too large, or names two hosts, is refused.
   * 2. The proxy answers its own paths for every host, so that no redirect or gate keeps out a health check or an ACME challenge.
   * 3. The host and the path choose the route.
   * 4. The route may redirect. That comes before its gate, so that no password is asked for over plain HTTP.
   * 5. The gate may refuse the visitor.
   * 6. A side is chosen. If there is none, the request waits or is refused.
   */
  ofRequest(request: IncomingMessage): Destination | OwnAnswer {
    if (isTooLarge(request, this.#limits)) return { status: 431, text: `${limitAnswers(this.#limits).largeRequest}\n` };
    const [, authority, path = "", query = ""] = /^(?:[a-z]+:\/\/([^/?]*))?([^?]*)(.*)/is.exec(request.url ?? "") ?? [];
    if (namesTwoHosts(request, authority)) return { status: 400, text: "the request names two hosts\n" };

    const ownAnswer = this.#answerOwnPath(path);
    if (ownAnswer !== undefined) return ownAnswer;

    const hostName = readHostName(request);
    const entry = this.#findRoute(hostName, path);
    if (entry === undefined) return { status: 404, text: `${ownAnswers.noRoute}\n` };
    const { service, route, check } = entry;
    const stripped = route.stripPrefix && route.path !== "/" ? route.path : "";
    const { proto, address, headers: forwarding } = this.#visitors.of(request, stripped);

    const redirect = findRedirect(request, { proto, name: hostName, httpsPort: this.#httpsPort }, route);
    if (redirect.kind === "lacks-host") return { status: 400, text: `${limitAnswers(this.#limits).badRequest}\n` };
    if (redirect.kind === "moved") return { status: redirectStatus, text: "", location: redirect.origin + path + query };

    const refusal = check?.validateRequest(request, { name: hostName, path, address });
    if (refusal !== undefined) return refusal;

    if (service.isHttp2) return { status: 502, text: `${noHttp2}\n` };
    const url = stripped === "" ? undefined : (path.slice(stripped.length) || "/") + query;
    const destination = chooseSide(request, service);
    const errorPage = check?.gate.errorPage;
    if (destination === undefined) return this.#hold(service, withPage(noInstance, errorPage));
    return {
      ...destination,
      url,
      forwarding,
      visitorAddress: address,
      route: service.hasSeveralRoutes ? routeText(route) : undefined,
      serverName: hostName,
      hidesAuthorization: check?.gate.credentials !== undefined,
      errorPage,
    };
  }

  #answerOwnPath(path: string): OwnAnswer | undefined {
    if (path === healthPath) return { status: 200, text: `${ownAnswers.healthy}\n` };
    if (!path.startsWith(challengePath)) return undefined;
    const proof = this.#challenges.get(path.slice(challengePath.length));
    return proof === undefined ? undefined : { status: 200, text: proof };
  }

  /** The host's own routes come first, then those of its wildcard, then those for any host. */
  #findRoute(hostName: string, path: string): HttpRouteEntry | undefined {
    // With a slash at the end of both, a prefix matches only whole segments of the path.
    const below = `${path}/`;
    const routeOn = (host: string) => this.#hosts.get(host)?.find(({ prefix }) => below.startsWith(prefix));
    return routeOn(hostName) ?? routeOn(wildcardOver(hostName)) ?? routeOn(anyHost);
  }

  /** Any answer only closes the connection. */
  ofConnection(port: number, client: string): Destination | OwnAnswer {
    const entry = this.#ports.get(port);
    if (entry === undefined || entry.check?.admitsConnection(client) === false) return noInstance;
    return draw(entry.service, client) ?? this.#hold(entry.service, noInstance);
  }

  /** Puts the refusal off while the service restarts. The request has no pool yet, so its wait counts for no release. */
  #hold({ id, limits }: Service, refusal: OwnAnswer): OwnAnswer {
    if (!this.#held.has(id)) return refusal;
    return { ...refusal, afterWait: this.#holds.wait(id, limits.queueMs).then((isOver) => (isOver ? undefined : refusal)) };
  }

  /** Returns the unlisted instances that still have something open. It also forgets the unlisted pools that have none. */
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

  traffic = (routings: readonly string[]): readonly ProxyReading[] => {
    // The mark is no routing. A caller adds it to the list to ask for the counts by client and by route too.
    const isByClient = routings.includes(byClientMark);
    return routings.flatMap((routing) =>
      [...(this.#pools.get(routing) ?? [])].map(([side, pool]) => ({
        routing,
        side,
        series: pool.series,
        ...pool.traffic,
        ...(isByClient && pool.clients.read()),
      })),
    );
  };
}

/** The instance must not read another host than the one that it was chosen by (RFC 9112, 3.2). `authority`: that of an absolute URL. */
function namesTwoHosts(request: IncomingMessage, authority: string | undefined): boolean {
  const hostHeaders = request.headersDistinct["host"] ?? [];
  const first = (authority ?? hostHeaders[0])?.toLowerCase();
  return hostHeaders.some((host) => host.toLowerCase() !== first);
}

/** The header Host as routes spell it: in lower case, without a port and without dots at its end. */
const readHostName = ({ headers }: IncomingMessage): string =>
  (headers.host ?? "").toLowerCase().split(":", 1).join("").replace(/\.+$/, "");

/**
 * A rule that matches a header or cookie decides. Otherwise the side is drawn, and a new visitor of a sticky service gets an id in a cookie.
 */
function chooseSide(request: IncomingMessage, service: Service): Destination | undefined {
  const ruled = findDestination(service, service.rules.find((rule) => matches(request, rule))?.side);
  if (ruled !== undefined) return ruled;
  const known = service.salt === null ? "" : (readCookies(request, visitorCookie).at(-1) ?? "");
  const fresh = service.salt !== null && known === "" ? randomUUID() : undefined;
  const drawn = draw(service, fresh ?? known);
  return drawn && { ...drawn, cookie: fresh && `${visitorCookie}=${fresh}; ${cookieAttributes}` };
}

/** Chooses a side by weight. Each side owns a range of buckets, and the bucket is random or, for a sticky service, a hash of `visitor`. */
function draw(service: Service, visitor: string): Destination | undefined {
  const bucket = service.salt === null ? Math.floor(Math.random() * wholeWeight) : bucketOf(visitor, service.salt);
  return findDestination(service, sideOfBucket(service, bucket));
}

function findDestination(service: Service, side = ""): Destination | undefined {
  const pool = service.pools.get(side);
  return pool && { pool, limits: service.limits, fallback: service.pools.get(fallbacksOf(service, side)[0] ?? "") };
}

function matches(request: IncomingMessage, { by, name, value }: Rule): boolean {
  return ((by === "header" ? request.headersDistinct[name.toLowerCase()] : readCookies(request, name)) ?? []).includes(value);
}

const readCookies = ({ headers }: IncomingMessage, name: string): readonly string[] =>
  (headers.cookie ?? "")
    .split(";")
    .flatMap((pair) => (pair.trimStart().startsWith(`${name}=`) ? [pair.trim().slice(name.length + 1)] : []));
