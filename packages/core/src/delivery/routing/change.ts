/**
 * For the rules of other nouns: the events that change a routing, or the refusal (docs/internals/delivery.md). A routing holds one
 * service's routes, and the *sides* that they lead to: groups of instances, each with a weight. An *entrance* is a node whose proxy serves them.
 *
 * `setRouting` checks the limit of routings, then the sides, and then the routes, if these have changed. `routesRefusal` checks the routes:
 * 1. as a list: no route is there twice, and a tenant has not too many;
 * 2. one by one: the tenant may have the host or port, and no other routing has the route;
 * 3. against the cluster and its entrances, which must be able to serve their features.
 *
 * The first refusal is the answer. A routing whose `tenant` is null belongs to the cluster's operators. It may have hosts and ports
 * that a tenant may not.
 */
import { proxyOf } from "../ingress/proxy-kind.ts";
import { isIpAddress } from "../ingress/settings.ts";
import { entrances } from "../ingress/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { outdatedEntranceRefusal } from "../../old-data/outdated-entrances.ts";
import { dynamicPorts } from "../../workloads/spec/needs.ts";
import { cloudTlsRefusal } from "./cloud-tls.ts";
import { RoutingRemoved, RoutingSet } from "./events.ts";
import { http2Key, usesHttp2 } from "./features.ts";
import { isAsStrict, isGuarded, pageBytesOf } from "./guards.ts";
import { isWildcard, wildcardOver, anyHost, isHttp, routeText } from "./plan.ts";
import { isPortOfMembers, isPortOfOthers } from "../../workloads/tenant/ports.ts";
import { instancesMax, type HttpRoute, type Route, type Routing } from "./spec.ts";
import { wholeWeight } from "./bounds.ts";
import { routings, routingsMax } from "./state.ts";
import { allowedByRoutes, hiddenVisitorRefusal } from "../ingress/hidden-visitors.ts";
import { theCluster } from "../../cluster/cluster/state.ts";

/** The part of a routing that can be checked before any instance is started. */
type Routes = Pick<Routing, "tenant" | "routes">;

/** The ports below this belong to the node's own services. */
const tenantPortMin = 1_024;
/** Each route may cost a listener on every entrance, or a certificate and its secret. */
const tenantRoutesMax = 256;
/** Every entrance gets all pages in one frame, and a service's pages are in each entry that changes its instances. */
const pagesKiBMax = { "a service": 128, "a tenant": 1_024, "a cluster": 4_096 };
const takenHint = "choose another, or see: aether ingress route list";

/**
 * Gives the events and the routing's revision after them. An unchanged routing gives no events, and keeps its revision. Call this at most
 * once for each id in one decision, since `world` does not show the decision's own events.
 */
export function setRouting(
  world: World,
  id: string,
  routing: Routing,
): Rejection | { readonly events: readonly DomainEvent[]; readonly revision: number } {
  const row = world.get(routings, id)?.row;
  if (row !== undefined && isSameJson(row.routing, routing)) return { events: [], revision: row.revision };
  if (row === undefined && world.count(routings) >= routingsMax)
    return reject("too_many", `${routingsMax} services have routes`, "remove one first");
  const fault = sidesFault(routing);
  if (fault !== undefined) return reject("invalid", `routing ${id}: ${fault}`);

  // Routes that were accepted once are not checked again when only instances or weights change, even if they would be refused by now.
  const areRoutesAccepted = row !== undefined && hasSameRoutes(row.routing, routing);
  const refusal = areRoutesAccepted ? undefined : routesRefusal(world, id, routing);
  if (refusal !== undefined) return refusal;
  const revision = (row?.revision ?? 0) + 1;
  return { events: [RoutingSet.of(id, { revision, routing })], revision };
}

/** Nothing confirms a removal. To stop instances without a loss, first set a routing without them and wait until they are drained. */
export const removeRouting = (world: World, id: string): readonly DomainEvent[] =>
  world.get(routings, id) === undefined ? [] : [RoutingRemoved.of(id, {})];

/** Why the routing `id` cannot have these routes. The refusal never names what another tenant has. */
export function routesRefusal(world: World, id: string, routing: Pick<Routing, "tenant" | "routes">): Rejection | undefined {
  const { tenant, routes } = routing;
  const repeated = firstRepeated(routes.map(routeText));
  if (repeated !== undefined) return reject("invalid", `the route ${repeated} is there twice`, "remove one");

  // A routing without a tenant is held to the same limit, but only with its own routes.
  const tenantsOthers = tenant === null ? [] : world.by(routings, "tenant", tenant).filter((other) => other.id !== id);
  const routeCount = tenantsOthers.reduce((sum, { row }) => sum + row.routing.routes.length, routes.length);
  if (routeCount > tenantRoutesMax)
    return reject("too_many", `a tenant has at most ${tenantRoutesMax} routes`, "remove some first");

  for (const route of routes) {
    const refusal = isHttp(route) ? httpRouteRefusal(world, id, routing, route) : portRefusal(world, id, tenant, route.port);
    if (refusal !== undefined) return refusal;
  }
  return (
    pagesRefusal(world, id, routing) ??
    http2Refusal(world, routing) ??
    cloudTlsRefusal(world, routes) ??
    newGuardRefusal(world, id, routes) ??
    allowRefusal(world, id, routes)
  );
}

function newGuardRefusal(world: World, id: string, routes: readonly Route[]): Rejection | undefined {
  const present = world.get(routings, id)?.row.routing.routes ?? [];
  const stricter = routes.find(
    (route) => isGuarded(route) && present.some((before) => routeText(before) === routeText(route) && !isAsStrict(before, route)),
  );
  return stricter && outdatedEntranceRefusal(world, `the new guard of ${routeText(stricter)}`);
}

export const allowRefusal = (world: World, id: string, routes: readonly Route[]): Rejection | undefined =>
  hiddenVisitorRefusal(theCluster(world)?.row.configuration, [allowedByRoutes(id, routes)]);

function pagesRefusal(world: World, id: string, { tenant, routes }: Routes): Rejection | undefined {
  if (pageBytesOf(routes) === 0) return undefined;
  const others = world.by(routings, "needs", "pages").flatMap((other) => (other.id === id ? [] : other.row.routing));
  const sharers = {
    "a service": [],
    "a tenant": others.filter((other) => tenant !== null && other.tenant === tenant),
    "a cluster": others,
  };
  for (const holder of ["a service", "a tenant", "a cluster"] as const) {
    const bytes = pageBytesOf([...routes, ...sharers[holder].flatMap((other) => other.routes)]);
    if (bytes > 1_024 * pagesKiBMax[holder])
      return reject(
        "too_large",
        `the error and maintenance pages of ${holder} may have ${pagesKiBMax[holder]} KiB in all`,
        "make them smaller, or give them to fewer routes",
      );
  }
  return undefined;
}

/** A side can ask for HTTP/2 while the routes stay the same, and not every entrance can serve that. So that counts too. */
const hasSameRoutes = (before: Routing, after: Routing): boolean =>
  before.tenant === after.tenant && isSameJson(before.routes, after.routes) && usesHttp2(before) === usesHttp2(after);

/** What is wrong with the sides, or with the rules that send requests to a side. A routing may have no sides at all. */
function sidesFault({ sides, rules }: Routing): string | undefined {
  const sideNames = sides.map(({ name }) => name);
  const instanceIds = sides.flatMap((side) => side.instances.map(({ id }) => id));
  const repeated = firstRepeated(sideNames) ?? firstRepeated(instanceIds);
  if (repeated !== undefined) return `${repeated} is there twice`;
  if (instanceIds.length > instancesMax) return `it has more than ${instancesMax} instances`;
  const totalWeight = sides.reduce((sum, { weight }) => sum + weight, 0);
  if (sides.length > 0 && totalWeight !== wholeWeight) return `its weights add up to ${totalWeight}, not to ${wholeWeight}`;
  const strayRule = rules.find(({ side }) => !sideNames.includes(side));
  if (strayRule !== undefined) return `a rule names the side ${strayRule.side}, which it does not have`;
  return undefined;
}

/** The route is checked by itself first, and then against other routes. */
function httpRouteRefusal(world: World, id: string, routing: Routes, route: HttpRoute): Rejection | undefined {
  const { tenant } = routing;
  const refusal = isWildcard(route.host) ? wildcardRefusal(tenant, route) : undefined;
  return refusal ?? hostRefusal(tenant, route) ?? hostConflict(world, id, routing, route);
}

/** A wildcard is a host such as `*.example.com`. */
function wildcardRefusal(tenant: string | null, { host }: HttpRoute): Rejection | undefined {
  const endsInNumber = /\.\d+$/.test(host);
  if (endsInNumber) return reject("invalid", `${host} would take IP addresses`, "write a domain after the star");
  const coversTopLevelDomain = host.split(".").length < 3;
  if (tenant !== null && coversTopLevelDomain)
    return reject("forbidden", `a tenant cannot have the host ${host}`, "name a domain of your own, such as *.example.com");
  return undefined;
}

/** A tenant gets no host by which the cluster itself is reached. `anyHost` is the bare `*`, which takes the requests for all other hosts. */
function hostRefusal(tenant: string | null, { host, tls }: HttpRoute): Rejection | undefined {
  if (tenant !== null && host === anyHost) return reject("forbidden", "a tenant's route must name its host", "give it a host");
  if (tenant !== null && (host === "localhost" || isIpAddress(host)))
    return reject("forbidden", `a tenant cannot have the host ${host}`, "give it a DNS name of your own");
  if (host === anyHost && tls !== undefined) return reject("invalid", "a route with TLS must name its host", "give it a host");
  return undefined;
}

/**
 * A host belongs to one tenant with all its paths, and the routings without a tenant count as one further tenant here. Routings of that
 * tenant may share the host if their paths differ, and if all routes with TLS have the same source of the certificate.
 */
function hostConflict(world: World, id: string, own: Routes, route: HttpRoute): Rejection | undefined {
  const { host, path, tls } = route;
  const othersOnHost = world.by(routings, "host", host).filter((other) => other.id !== id);
  if (isHostOfOtherTenant(world, id, own.tenant, host))
    return reject("conflict", `the host ${host} is taken${isWildcard(host) ? ", or a name that it covers" : ""}`, takenHint);

  // The others are all of the same tenant now, so the refusal may name them.
  const holder = othersOnHost.find(({ row }) => routesOnHost(row.routing.routes, host).some((other) => other.path === path));
  if (holder !== undefined) return reject("conflict", `${holder.id} has the route ${routeText(route)}`, takenHint);

  if (tls === undefined) return undefined;
  const siblings = routesOnHost([...own.routes, ...othersOnHost.flatMap(({ row }) => row.routing.routes)], host);
  if (siblings.some((other) => other.tls !== undefined && !isSameJson(other.tls, tls)))
    return reject("conflict", `another route of ${host} has another source of its certificate`, "a host has one certificate");
  return undefined;
}

/**
 * For the routing `id` of `tenant`. A wildcard and the names directly below it belong to one tenant too. Otherwise either would get requests,
 * or a certificate, that are meant for the other.
 */
export function isHostOfOtherTenant(world: World, id: string, tenant: string | null, host: string): boolean {
  return [...world.by(routings, "host", host), ...listOverlapping(world, host)].some(
    (other) => other.id !== id && other.row.routing.tenant !== tenant,
  );
}

/** The routings with the wildcard above this name, or with a name below this wildcard. */
export const listOverlapping = (world: World, host: string) =>
  isWildcard(host) ? world.by(routings, "wildcard", host) : world.by(routings, "host", wildcardOver(host));

const routesOnHost = (routes: readonly Route[], host: string): readonly HttpRoute[] =>
  routes.filter(isHttp).filter((route) => route.host === host);

/** A TCP route's port belongs to one routing, and must not be a port on which an entrance serves HTTP or HTTPS. */
function portRefusal(world: World, id: string, tenant: string | null, port: number): Rejection | undefined {
  const [dynamicPortMin, dynamicPortMax] = dynamicPorts;
  if (tenant !== null && port < tenantPortMin)
    return reject("forbidden", `a tenant cannot have port ${port}`, `choose one from ${tenantPortMin} on`);
  if (tenant !== null && port >= dynamicPortMin && port <= dynamicPortMax)
    return reject("forbidden", `the ports ${dynamicPortMin} to ${dynamicPortMax} are for instances`, "choose another");

  const isOfOtherRouting = world.by(routings, "port", String(port)).some((holder) => holder.id !== id);
  const isOfEntrance = world.countBy(entrances, "port", String(port)) > 0;
  const isTaken = isOfOtherRouting || isOfEntrance || (tenant !== null && isBarredForTenant(world, tenant, port));
  return isTaken ? reject("conflict", `port ${port} is taken`, takenHint) : undefined;
}

/**
 * A tenant gets no port that the cluster itself has, or that others' workloads have as a fixed port. A tenant's route keeps its port even if
 * another's workload has asked for that port since, but never the port of a member or of its dashboard.
 */
function isBarredForTenant(world: World, tenant: string, port: number): boolean {
  const isRoutedByTenant = world.by(routings, "port", String(port)).some(({ row }) => row.routing.tenant === tenant);
  return isRoutedByTenant ? isPortOfMembers(world, port) : isPortOfOthers(world, tenant, port);
}

/** Sorted, so that a refusal always names the same one. An entrance that is closing does not count. */
const openEntrances = (world: World) =>
  [...world.all(entrances)].filter(({ row }) => !row.closing).toSorted((a, b) => (a.id < b.id ? -1 : 1));

/** Every entrance serves every route, so for HTTP/2 to instances each must run HAProxy. */
function http2Refusal(world: World, routing: Pick<Routing, "routes">): Rejection | undefined {
  if (!usesHttp2(routing)) return undefined;
  // The proxy that the entrance reports counts, and its setting only while it has reported none.
  const builtin = openEntrances(world).find(({ row }) => (row.report?.state.proxy ?? proxyOf(world, row)) === "builtin");
  if (builtin === undefined) return undefined;
  return reject(
    "conflict",
    `the entrance ${builtin.id} runs the built-in proxy, which cannot serve ${http2Key}`,
    `install HAProxy there, then: aether ingress open ${builtin.id} --proxy haproxy; or give the service a TCP route`,
  );
}

function firstRepeated(texts: readonly string[]): string | undefined {
  const seen = new Set<string>();
  for (const text of texts) {
    if (seen.has(text)) return text;
    seen.add(text);
  }
  return undefined;
}
