/**
 * Translates the proxy's table into HAProxy's servers and map rows. Each side of a routing gets a pool: a numbered set of backends.
 * Users' text gets here only as hex digits, Base64, `\xHH` or a digest, so that no host, path or header can become configuration or a command.
 */
import { addressText } from "@aether/core/internal/kernel/address";
import { anyHost, fallbacksOf, isHeld, isHttp, planTrafficSplit, routeText } from "@aether/core/internal/delivery/routing/plan";
import type { HttpRoute, Instance, Routing, Rule } from "@aether/core/internal/delivery/routing/spec";
import type { Dialled } from "../network-ports.ts";
import type { ProxyTable } from "../ports.ts";
import { digestOf } from "../sticky-sessions.ts";
import { addGate } from "./gate-rules.ts";
import { heldPrefix } from "./hold.ts";

/**
 * A lane is a kind of connection: HTTP requests (h), upgraded connections (u) and TCP (t). A pool has one backend for each, such as `h3`,
 * because HAProxy can count and close connections only by server.
 */
export const lanes = ["h", "u", "t"] as const;
/** Replaces the lanes h and u for a side that speaks HTTP/2. Only its calls pass the filter that reads gRPC's status. */
export const http2Lane = "g";
export const lanesOf = ({ http2 }: Pick<Server, "http2">): readonly string[] => (http2 ? [http2Lane, "t"] : lanes);
export const isRequestLane = (lane: string): boolean => lane === "h" || lane === http2Lane;
export const mapNames = ["lanes", "pages", "gates", "rules", "holds", "routes", "ports", "challenges"] as const;
export type MapName = (typeof mapNames)[number];

export interface Server {
  readonly pool: number;
  readonly address: string;
  /** In the private network. */
  readonly source?: string;
  readonly concurrency: number;
  readonly routing: string;
  readonly instance: string;
  /** Only in a side with fallbacks. HAProxy uses backup servers once it has marked all watched ones as down. */
  readonly role?: "watched" | "backup";
  readonly http2?: true;
  readonly https?: true;
}

export const backupPrefix = "b";
/** Backup servers for each side. Few are enough, because they serve only until the routing has changed. */
const backupsMax = 4;

/** What HAProxy's worker should have for one table. */
export interface Layout {
  /** By name. */
  readonly servers: ReadonlyMap<string, Server>;
  /** The rows of each map file, as key and value. The order of the rows matters in `rules`. */
  readonly maps: Readonly<Record<MapName, ReadonlyMap<string, string>>>;
}

export const sideKey = (routing: string, side: string): string => `${routing} ${side}`;

/** The tags of routes that share their pools, by `routeText`. A digest stays the same when other routes come and go. */
export const tagRoutes = ({ routes }: Pick<Routing, "routes">): ReadonlyMap<string, string> =>
  new Map(routes.length < 2 ? [] : routes.map(routeText).map((route) => [route, digestOf(route)]));

/** `pools` gives each side's pool, by {@link sideKey}. Routes to TCP ports that are not in `tcpPorts` are left out. */
export function buildLayout(
  { routings, challenges, gates = {} }: ProxyTable,
  pools: ReadonlyMap<string, number>,
  tcpPorts: readonly number[],
  countsRoutes = false,
): Layout {
  const servers = new Map<string, Server>();
  const maps = { rules: new Map<string, string>(), routes: new Map<string, string>(), ports: new Map<string, string>() };
  const gateMaps = { gates: new Map<string, string>(), pages: new Map<string, string>() };
  const holds = new Map<string, string>();
  const http2Pools = new Map<string, string>();
  for (const [id, routing] of Object.entries(routings)) {
    const poolOf = (side: string): number => pools.get(sideKey(id, side)) ?? 0;
    for (const { name, instances, http2, https } of routing.sides) {
      if (http2) http2Pools.set(String(poolOf(name)), http2Lane);
      const add = (instance: Dialled<Instance>, role?: Server["role"]): void => {
        const server = {
          pool: poolOf(name),
          address: addressText(instance),
          routing: id,
          instance: instance.id,
          ...(role && { role }),
          ...(http2 && { http2 }),
          ...(https && { https }),
          ...(instance.localAddress !== undefined && { source: instance.localAddress }),
        };
        const prefix = role === "backup" ? backupPrefix : "s";
        servers.set(prefix + digestOf(JSON.stringify(server)), { ...server, concurrency: routing.concurrency });
      };
      // A side's fallbacks are the other sides with a share of the traffic. They serve when none of its own instances takes a connection.
      const fallbacks = fallbacksOf(planTrafficSplit(routing), name);
      const backups = routing.sides.flatMap((other) =>
        fallbacks.includes(other.name) && other.http2 === http2 && other.https === https ? other.instances : [],
      );
      for (const instance of instances) add(instance, backups.length > 0 ? "watched" : undefined);
      for (const instance of backups.slice(0, backupsMax)) add(instance, "backup");
    }
    const row = withHold(id, routing, formatMapRow(routing, poolOf, maps.rules), holds);
    const tags = countsRoutes ? tagRoutes(routing) : undefined;
    for (const route of routing.routes) {
      const tag = tags?.get(routeText(route));
      const gate = gates[routeText(route)];
      const gatedRow = gate === undefined ? row : `${row}|${addGate(gate, gateMaps)}`;
      if (isHttp(route))
        maps.routes.set(
          `${route.host === anyHost ? "" : hex(route.host)}:${hex(route.path === "/" ? "/" : `${route.path}/`)}`,
          withOptions(route, gatedRow) + (tag === undefined ? "" : `~${tag}`),
        );
      else if (tcpPorts.includes(route.port)) maps.ports.set(String(route.port), gatedRow);
    }
  }
  const answers = Object.entries(challenges).map(
    ([token, answer]) => [hex(token), Buffer.from(answer).toString("base64")] as const,
  );
  return { servers, maps: { ...maps, ...gateMaps, holds, lanes: http2Pools, challenges: new Map(answers) } };
}

/** Adds the routing's row to `holds`, and returns the row for its routes (hold.ts). */
function withHold(id: string, routing: Routing, row: string, holds: Map<string, string>): string {
  const key = heldPrefix + digestOf(id);
  holds.set(key, isHeld(routing) ? `${heldPrefix}${routing.heldSince}` : row);
  return isHeld(routing) ? key : row;
}

/**
 * Returns "HTTPS|HOST|PREFIX|ROW" for a route that redirects, strips its path or has a gate, and otherwise the row as it is.
 * HTTPS is "s" for a redirect to HTTPS. HOST is the host to redirect to and PREFIX the path to strip, both in Base64.
 * An option that is not set is "-". A gate follows the row (gate-rules.ts).
 */
function withOptions({ path, redirectHttps, redirectHost, stripPrefix }: HttpRoute, row: string): string {
  const texts = [redirectHost, stripPrefix && path !== "/" ? path : undefined];
  const options = [redirectHttps ? "s" : "-", ...texts.map((one) => (one === undefined ? "-" : btoa(one)))];
  return options.every((option) => option === "-") && !row.includes("|") ? row : [...options, row].join("|");
}

/**
 * Returns the value of a routing's rows: "POOL", or "RULES:SALT:POOL:BELOW:POOL:BELOW…". One row changes a split at once. Pool 0 answers
 * 503.
 * A request draws a number below 10,000, and goes to the first POOL whose BELOW is higher. With a SALT, the number is a hash of the
 * visitor's id. RULES is the prefix of the rows for the routing's header and cookie rules, which this function adds to `ruleRows`. Either
 * may be "-".
 */
function formatMapRow(routing: Routing, poolOf: (side: string) => number, ruleRows: Map<string, string>): string {
  const { shares, rules } = planTrafficSplit(routing);
  const pools = shares.length === 0 ? ["0:10000"] : shares.map(({ side, below }) => `${poolOf(side)}:${below}`);
  if (rules.length === 0 && shares.length <= 1) return String(shares[0] === undefined ? 0 : poolOf(shares[0].side));
  const patterns = rules.map((rule) => [buildPattern(rule), String(poolOf(rule.side))] as const);
  const set = rules.length === 0 ? "-" : digestOf(JSON.stringify(patterns));
  for (const [pattern, pool] of patterns) if (!ruleRows.has(`^${set}${pattern}`)) ruleRows.set(`^${set}${pattern}`, pool);
  return [set, routing.sticky === null || shares.length <= 1 ? "-" : digestOf(routing.sticky), ...pools].join(":");
}

/** The PCRE pattern of a rule. It is matched against the text of all headers, each as "name: value\r\n" with its name in lower case. */
function buildPattern({ by, name, value }: Rule): string {
  const line = "(?s:.*\\n)?";
  if (by === "header") return `${line}${escaped(`${name.toLowerCase()}: ${value}`)}\\r`;
  return `${line}cookie:(?:[^\\r]*\\x3B)?\\x20*${escaped(`${name}=${value}`)}\\x20*[\\x3B\\r]`;
}

const hex = (text: string): string => Buffer.from(text).toString("hex").toUpperCase();
const escaped = (text: string): string => hex(text).replaceAll(/../g, "\\x$&");
