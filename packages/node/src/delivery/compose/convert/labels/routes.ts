/** Gives a service the routes that proxies.ts has found for it, and tells how they differ from those that it runs with. */
import { isHttp, routeText } from "@aether/core/internal/delivery/routing/plan";
import { child, type Node, type Place } from "../../read/tree.ts";
import { overridesOf, type Conversion, type Table, type Take } from "../conversion.ts";
import { keyOf } from "../image-settings.ts";
import { serviceName } from "../names.ts";
import { LoginObstacle, Obstacle } from "./claim.ts";
import { routeId, type LabelledRoute } from "./resolve-claims.ts";

interface Served {
  readonly ports: readonly Table[];
  readonly routes: readonly Table[] | undefined;
}

const byHand =
  "write its routes yourself, with the password or allow that they need: x-aether: {routes: [{host: NAME, tls: acme}]}";
const byHandWithLogin =
  "store its users, one a line: aether secret set PROJECT/users -; then write its routes yourself: " +
  "x-aether: {routes: [{host: NAME, tls: acme, password_secret: PROJECT/users}]}";

/** Adds the routes that the service's labels ask for, and the ports that they lead to. Routes below `x-aether` replace them. */
export function addLabelledRoutes(c: Conversion, take: Take, service: Node, served: Served): Served {
  const outcome = c.project.labelOutcomes.get(keyOf(c, service));
  if (outcome === undefined) return served;
  const ofSwarm = c.open(child(service, "deploy"), "deploy")("labels");
  const { place } = take("labels") ?? ofSwarm ?? service;
  if ("routes" in overridesOf(service)) return served;
  if (outcome.routes instanceof Obstacle) {
    noteObstacle(c, service, place, outcome.routes, served);
    return served;
  }
  if (outcome.routes.length === 0) {
    for (const route of listLostRoutes(c, service, served))
      c.note("changed", place, `${route} loses its route, because the proxy does not expose ${service.place.key}`, byHand);
    return served;
  }
  const ports = [...served.ports];
  const resolved = outcome.routes.map((route) => ({ ...route, port: route.port ?? choosePort(served.ports) }));
  const named = resolved.map((route) => ({ route, name: findOrAddPort(ports, route.port, route.isHttpsPort) }));
  // Without `to` a route leads to the first port. A plain TCP port beside one for HTTP must be named.
  const isFirstImplied = ports[0]?.["protocol"] !== "tcp" || ports.every(({ protocol }) => !String(protocol).startsWith("http"));
  const routes = named.map(({ route, name }) => toRoute(route, isFirstImplied && name === ports[0]?.["name"] ? undefined : name));
  for (const route of resolved) noteRoute(c, service, place, route, outcome.isProxyUnread);
  return { ports, routes: [...(served.routes ?? []), ...routes] };
}

/** The routes with which the service runs, without that of its published port 80. */
function listLostRoutes(c: Conversion, service: Node, served: Served): readonly string[] {
  const running = c.network?.routes?.get(serviceName(c.project, keyOf(c, service))) ?? [];
  const all = running.filter(isHttp).map(routeText);
  return all.filter((route) => served.routes === undefined || route !== "*/");
}

function noteObstacle(c: Conversion, service: Node, place: Place, obstacle: Obstacle, served: Served): void {
  const { message, remedy } = obstacle;
  const ownRoutes = obstacle instanceof LoginObstacle ? byHandWithLogin : byHand;
  const lost = listLostRoutes(c, service, served).join(", ");
  const effect = lost === "" ? `${service.place.key} gets no route` : `${service.place.key} stops serving ${lost}`;
  c.note("changed", place, `${effect}, because ${message}`, remedy === undefined ? ownRoutes : `${remedy}; or ${ownRoutes}`);
  if (lost !== "") c.routeChanges.push({ kind: "closed", text: `${effect}, because ${message}` });
}

function noteRoute(c: Conversion, service: Node, place: Place, route: LabelledRoute, isProxyUnread: boolean): void {
  const { host = "every host", path, port, wasWider } = route;
  const name = `${host}${path === "/" ? "" : path}`;
  const running = c.network?.routes;
  const isNew = running !== undefined && ![...running.values()].flat().some((each) => routeText(each) === routeId(route));
  const effect = `${name} becomes a route to port ${port} of ${keyOf(c, service)}`;
  const doubts = [
    isNew && "the project has not served it so far",
    isProxyUnread && "the project does not contain the proxy, so a login in the proxy's own settings is not carried over",
  ].filter((doubt) => doubt !== false);
  if (doubts.length === 0) c.note("assumed", place, effect, "the entrances serve it, and ignore the other labels");
  else c.note("changed", place, [effect, ...doubts].join("; "), `if it must not be open to all, ${byHand}`);
  if (wasWider)
    c.note(
      "changed",
      place,
      `the route to ${path} takes ${path}/… and not ${path}2, which PathPrefix takes too`,
      `name each such path in the labels; if there is none, write the prefix as ${path}/`,
    );
  if (isNew) c.routeChanges.push({ kind: "opened", text: `${name} is published from the labels of ${service.place.key}` });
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

function toRoute({ host, path, hasTls, hasPlain, isSelfSigned, strippedPath, allow }: LabelledRoute, to: unknown): Table {
  const authority = isSelfSigned === true || privateHost.test(host ?? "") ? "cluster" : "acme";
  const tls = hasTls && host !== undefined ? authority : undefined;
  return {
    host,
    path,
    tls,
    redirect_https: tls && hasPlain ? false : undefined,
    strip_prefix: strippedPath === undefined ? undefined : true,
    allow,
    to,
  };
}
