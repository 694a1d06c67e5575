/** Labels of Traefik and caddy-docker-proxy become routes: docs/guides/delivery/compose-networks.md#labels-of-traefik-and-caddy. */
import * as Schema from "effect/Schema";
import { routeKeys } from "@aether/core/internal/delivery/blueprint/schema";
import { pathFault } from "@aether/core/internal/delivery/routing/path";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { merge } from "../../read/merge.ts";
import type { Project } from "../../read/project.ts";
import {
  child,
  ComposeFault,
  entriesOf,
  itemsOf,
  scalarText,
  tableAt,
  textAt,
  textsOf,
  withFields,
  type Node,
} from "../../read/tree.ts";
import { overridesOf, type Conversion, type Table, type Take } from "../conversion.ts";
import { readCaddyLabels } from "./caddy.ts";
import type { LabelledRoute, Labels, Reading } from "./labelled-route.ts";
import { readTraefikLabels } from "./traefik.ts";

interface Served {
  readonly ports: readonly Table[];
  readonly routes: readonly Table[] | undefined;
}

const byHand = "write its routes yourself: x-aether: {routes: [{host: NAME, tls: acme}]}";

/** Adds the routes that the service's labels ask for, and the ports that they lead to. Routes below `x-aether` replace them. */
export function addLabelledRoutes(c: Conversion, take: Take, service: Node, served: Served): Served {
  const reading = readLabels(c.project, service);
  if ("routes" in reading && reading.routes.length === 0) return served;
  const { place } = take("labels") ?? service;
  if ("routes" in overridesOf(service)) return served;
  const merged = "obstacle" in reading ? reading : mergeRoutes(reading.routes);
  if ("obstacle" in merged) {
    c.note("changed", place, `${service.place.key} gets no route, because none can do what ${merged.obstacle} asks`, byHand);
    return served;
  }
  const fault = merged.routes.map((route) => findFault(c.project, service, route)).find((each) => each !== undefined);
  if (fault !== undefined) {
    c.note("changed", place, `${service.place.key} gets no route, because ${fault}`, byHand);
    return served;
  }
  if (c.network?.withholdsLabelRoutes === true) {
    const message = `${service.place.key} gets no route from its labels, because the project runs without one`;
    c.note("changed", place, message, "to publish these hosts, deploy once with --label-routes");
    return served;
  }
  const ports = [...served.ports];
  const resolved = merged.routes.map((route) => ({ ...route, port: route.port ?? choosePort(served.ports) }));
  const named = resolved.map((route) => ({ route, name: findOrAddPort(ports, route.port, route.isHttpsPort) }));
  // Without `to` a route leads to the first port, which a cluster of 0.6.0 can do too. A plain TCP port beside one for HTTP must be named.
  const isFirstImplied = ports[0]?.["protocol"] !== "tcp" || ports.every(({ protocol }) => !String(protocol).startsWith("http"));
  const routes = named.map(({ route, name }) => toRoute(route, isFirstImplied && name === ports[0]?.["name"] ? undefined : name));
  const usesRouteControls = resolved.some(({ isHttpsPort }) => isHttpsPort) || routes.some((route) => route["to"] !== undefined);
  if (usesRouteControls && c.network?.supports("routeControls") === false) {
    c.note(
      "changed",
      place,
      `${service.place.key} gets no route: this cluster routes plain HTTP to a first port only`,
      "upgrade it",
    );
    return served;
  }
  for (const { host = "every host", path, port } of resolved) {
    const message = `${host}${path === "/" ? "" : path} becomes a route to port ${port} of ${service.place.key}`;
    c.note("changed", place, message, "the entrances serve it, and ignore the other labels; see: aether ingress list");
  }
  return { ports, routes: [...(served.routes ?? []), ...routes] };
}

const isHost: (value: unknown) => boolean = Schema.is(routeKeys.host.schema);
const isPath: (value: unknown) => boolean = Schema.is(routeKeys.path.schema);
const areNetworks: (value: unknown) => boolean = Schema.is(routeKeys.allow.schema);

/** The blueprint would be refused with such a route. Docker and 0.6.0 run a project whatever its labels say. */
function findFault(project: Project, service: Node, { host = "*", path, allow }: LabelledRoute): string | undefined {
  if (!isHost(host)) return `"${host}" is no DNS name`;
  if (!isPath(path) || pathFault(path) !== undefined) return `"${path}" is no plain path`;
  if (allow !== undefined && !areNetworks(allow)) return "its allowed addresses cannot be read";
  const all = [...project.services.values()];
  const rival = all.find((other, at) => {
    const written = child(child(other, "x-aether"), "routes");
    if (written !== undefined)
      return itemsOf(written).some((route) => (textAt(route, "host") ?? "*") === host && (textAt(route, "path") ?? "/") === path);
    const reading = at < all.indexOf(service) ? readLabels(project, other) : { routes: [] };
    return "routes" in reading && reading.routes.some((route) => (route.host ?? "*") === host && route.path === path);
  });
  return rival && `${rival.place.key} asks for ${host}${path} too`;
}

const labelsOf = (service: Node): Labels =>
  new Map([...entriesOf(child(service, "labels"))].map(([key, node]) => [key, scalarText(node) ?? ""]));

function readLabels(project: Project, service: Node): Reading {
  const own = labelsOf(service);
  if (own.size === 0) return { routes: [] };
  const all = new Map([...project.services.values()].flatMap((each) => [...labelsOf(each)]));
  const traefik = readTraefikLabels(own, all);
  const isGuarded = "routes" in traefik && traefik.routes.length > 0 && [...project.services.values()].some(guardsAll);
  if (isGuarded) return { obstacle: "the middleware of Traefik's entry point" };
  return "obstacle" in traefik || traefik.routes.length > 0 ? traefik : readCaddyLabels(own);
}

/** A proxy has one router for HTTP and one for HTTPS where one route does both. */
function mergeRoutes(routes: readonly LabelledRoute[]): Reading {
  const merged = new Map<string, LabelledRoute>();
  for (const route of routes) {
    const id = `${route.host ?? ""}${route.path}`;
    const other = merged.get(id) ?? route;
    const both = { hasTls: route.hasTls || other.hasTls, hasPlain: route.hasPlain || other.hasPlain };
    if (!isSameJson({ ...route, ...both }, { ...other, ...both })) return { obstacle: `the second label for ${id}` };
    merged.set(id, { ...route, ...both });
  }
  return { routes: [...merged.values()] };
}

/** Traefik takes the lowest port. Without any, 80 is that of most images. */
function choosePort(ports: readonly Table[]): number {
  const numbers = ports.flatMap((port) => (port["protocol"] === "udp" ? [] : Number(port["to"])));
  return numbers.length === 0 ? 80 : Math.min(...numbers);
}

/** Returns its name. */
function findOrAddPort(ports: Table[], to: number, isHttps: boolean): unknown {
  const protocols = isHttps ? ["https"] : ["tcp", "http"];
  const found = ports.find((port) => port["to"] === to && protocols.includes(String(port["protocol"])));
  if (found !== undefined) return found["name"];
  const name = `${protocols[0]}-${to}`;
  ports.push({ name, protocol: protocols[0], to, private: true });
  return name;
}

/** No public authority signs such a name. */
const privateHost = /^[^.]+$|\.(?:localhost|local|lan|home|home\.arpa|internal|test)$/;

function toRoute({ host, path, hasTls, hasPlain, isSelfSigned, stripsPrefix, allow }: LabelledRoute, to: unknown): Table {
  const authority = isSelfSigned === true || privateHost.test(host ?? "") ? "cluster" : "acme";
  const tls = hasTls && host !== undefined ? authority : undefined;
  return {
    host,
    path,
    tls,
    redirect_https: tls && hasPlain ? false : undefined,
    strip_prefix: stripsPrefix || undefined,
    allow,
    to,
  };
}

/** Under Swarm a proxy reads `deploy.labels`, so they join the service's own. */
export function withDeployLabels(project: Project): Project {
  const services = Array.from(project.services, ([key, service]) => {
    const deploy = child(service, "deploy");
    const labels = child(deploy, "labels");
    if (deploy === undefined || labels === undefined) return [key, service] as const;
    const moved = { labels: merge(child(service, "labels"), labels), deploy: withFields(deploy, { labels: undefined }) };
    return [key, withFields(service, moved)] as const;
  });
  return { ...project, services: new Map(services) };
}

/**
 * Leaves out a proxy that finds its sites in the labels of the project's containers. Containers get no labels here, so it would find none,
 * and would only hold the ports of the entrances, which do its work.
 */
export function withoutLabelProxies(project: Project): Project {
  const proxies = [...project.services].filter(([, service]) => readsLabels(service) && !guardsAll(service));
  const isRouted = ([key, service]: readonly [string, Node]): boolean => {
    const reading = readLabels(project, service);
    return proxies.every(([proxy]) => proxy !== key) && ("obstacle" in reading || reading.routes.length > 0);
  };
  if (proxies.length === 0 || ![...project.services].some(isRouted)) return project;
  const gone = Object.fromEntries(proxies.map(([key]) => [key, undefined]));
  // Another service may use a middleware that the proxy's labels define.
  const middlewares = proxies.flatMap(([, proxy]) =>
    [...entriesOf(child(proxy, "labels"))].filter(([key]) => key.startsWith("traefik.http.middlewares.")),
  );
  const kept = [...project.services].flatMap(([key, service]) => {
    if (Object.hasOwn(gone, key)) return [];
    const awaited = child(service, "depends_on");
    const labels = child(service, "labels");
    const changed = {
      depends_on: awaited && withFields(awaited, gone),
      labels: labels && tableAt(labels, [...middlewares, ...entriesOf(labels)]),
    };
    return [[key, withFields(service, changed)] as const];
  });
  const written = child(project.root, "services");
  const warnings = proxies.map(([key, { place }]) => {
    const message = `${key} is left out: the entrances serve the hosts in the labels, with their certificates`;
    return new ComposeFault(place, message, "for anything else that it did, see docs/guides/delivery/ingress.md");
  });
  return {
    ...project,
    root: withFields(project.root, { services: written && withFields(written, gone) }),
    services: new Map(kept),
    warnings: [...project.warnings, ...warnings],
  };
}

function readsLabels(service: Node): boolean {
  const image = textAt(service, "image") ?? "";
  if (/(?:^|\/)caddy-docker-proxy(?:[:@]|$)/.test(image)) return true;
  const hasSocket = itemsOf(child(service, "volumes")).some((mount) => textAt(mount, "target")?.endsWith("/docker.sock"));
  return /(?:^|\/)traefik(?:[:@]|$)/.test(image) && (hasSocket || /providers[._]docker/i.test(settingsOf(service)));
}

/** A middleware on an entry point holds for every router, and may ask for a login. */
const guardsAll = (service: Node): boolean =>
  readsLabels(service) && /entrypoints[._].*[._]http[._]middlewares/i.test(settingsOf(service));

const settingsOf = (service: Node): string =>
  [...textsOf(child(service, "command")), ...entriesOf(child(service, "environment")).keys()].join("\n");
