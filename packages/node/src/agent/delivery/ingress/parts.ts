/**
 * A proxy knows one port for each instance. So the agent gives it a service with named ports as several routings, the service's *parts*, and
 * adds their counters up again. The first part has the service's id. It is always there, also without routes, and has every instance.
 */
import { addTraffic } from "@aether/core/internal/delivery/routing/counters";
import { routeText } from "@aether/core/internal/delivery/routing/plan";
import type { Route, Routing, Side, Target } from "@aether/core/internal/delivery/routing/spec";
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";
import type { ProxyRouting, ProxyTable } from "./ports.ts";

/** No routing's id has a slash. */
export const serviceOfPart = (part: string): string => part.split("/", 1).join("");

/** A part is named for the port in its routes, so that it keeps its connections and counters while releases come and go. */
export function splitIntoParts(id: string, routing: Routing): readonly (readonly [string, ProxyRouting])[] {
  if (routing.sides.every(({ targets }) => targets === undefined)) return [[id, routing]];
  const plainRoutes = new Array<Route>();
  const parts = new Map<string, { readonly name: string; readonly routes: Route[]; readonly sides: ProxyRouting["sides"] }>();
  for (const route of routing.routes) {
    const targets = routing.sides.map((side) => side.targets?.find((target) => target.route === routeText(route)));
    if (targets.every((target) => target === undefined)) {
      plainRoutes.push(route);
      continue;
    }
    const key = JSON.stringify([route.to, targets.map((target) => target && [target.port, target.http2, target.https])]);
    const namesakes = [...parts.values()].filter(({ routes }) => routes[0]?.to === route.to).length;
    const name = `${id}/${route.to ?? ""}/${namesakes}`;
    const part = parts.get(key) ?? { name, routes: [], sides: routing.sides.map((side, at) => sideFor(side, targets[at])) };
    part.routes.push(route);
    parts.set(key, part);
  }
  const first = { ...routing, routes: plainRoutes, sides: routing.sides.map((side) => sideFor(side, undefined)) };
  return [[id, first], ...[...parts.values()].map(({ name, routes, sides }) => [name, { ...routing, routes, sides }] as const)];
}

function sideFor({ name, weight, instances, http2 }: Side, target: Target | undefined): ProxyRouting["sides"][number] {
  if (target === undefined) return { name, weight, instances, ...(http2 && { http2 }) };
  const atTarget = instances.flatMap(({ ports = {}, ...instance }) => {
    const port = Object.hasOwn(ports, target.port) ? ports[target.port] : undefined;
    return port === undefined ? [] : { ...instance, port };
  });
  return { name, weight, instances: atTarget, ...(target.http2 && { http2: true }), ...(target.https && { https: true }) };
}

/** One reading for each side. It has the series of the first part, since a proxy starts the counts of all parts again at once. */
export function sumOverParts(readings: readonly SideReading[], parts: ProxyTable["routings"] = {}): readonly SideReading[] {
  const sums = new Map<string, SideReading>();
  const firstPartsFirst = readings.toSorted((a, b) => Number(a.routing.includes("/")) - Number(b.routing.includes("/")));
  const split = new Set(readings.flatMap(({ routing }) => (routing.includes("/") ? serviceOfPart(routing) : [])));
  for (const part of firstPartsFirst) {
    const routing = serviceOfPart(part.routing);
    const reading = split.has(routing) ? withOnlyRoute(part, parts[part.routing]?.routes ?? []) : part;
    const sum = sums.get(`${routing} ${reading.side}`);
    sums.set(`${routing} ${reading.side}`, sum === undefined ? { ...reading, routing } : { ...sum, ...addTraffic(sum, reading) });
  }
  return [...sums.values()];
}

/** The counters of a part with one route are that route's, in either proxy. A member that asks for no `clients` knows no `routes`. */
function withOnlyRoute(reading: SideReading, [route, ...others]: readonly Route[]): SideReading {
  const { requests, errors, clients } = reading;
  if (route === undefined || others.length > 0 || clients === undefined) return reading;
  const requestsByClient = clients.map((client) => client.requests);
  const errorsByClient = clients.map((client) => client.errors);
  return { ...reading, routes: [{ route: routeText(route), requests, errors, requestsByClient, errorsByClient }] };
}
