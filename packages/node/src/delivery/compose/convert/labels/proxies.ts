/**
 * Reads the labels of Traefik and caddy-docker-proxy together with the proxy's own settings, and leaves the proxy out:
 * docs/guides/delivery/compose-networks.md#labels-of-traefik-and-caddy. No route is more open than its host was behind the proxy.
 */
import { basename, resolve } from "node:path";
import type { Computer } from "../../read/computer.ts";
import type { Project } from "../../read/project.ts";
import { child, ComposeFault, entriesOf, itemsOf, scalarText, textAt, textsOf, withFields, type Node } from "../../read/tree.ts";
import { findNetworkOwner } from "../shared-network.ts";
import { readCaddyProxy } from "./caddy-proxy.ts";
import { readCaddyLabels } from "./caddy.ts";
import { catchObstacle, Obstacle, type Claim, type Labels, type ProxyReading } from "./claim.ts";
import { ProxyContainer } from "./proxy-container.ts";
import { idOf, resolveClaims, routeId, type Outcome } from "./resolve-claims.ts";
import { readTraefikProxy } from "./traefik-proxy.ts";
import { readTraefikLabels, type LabelledService } from "./traefik.ts";

export interface LabelOutcome {
  /** Empty if the project has switched the service off for its proxy. */
  readonly routes: Outcome;
  /** The project does not contain the proxy. */
  readonly isProxyUnread: boolean;
}

export interface RoutedProject extends Project {
  /** For each service whose labels ask for a host. */
  readonly labelOutcomes: ReadonlyMap<string, LabelOutcome>;
}

const asksForHost = /^traefik\.http\.routers\.|^caddy(?:_\d+)?$/i;

export function readProxies(project: Project, computer: Computer): RoutedProject {
  const services = Array.from(project.services, ([name, service]) => readLabels(project, name, service));
  const containers = Array.from(
    entriesOf(child(project.root, "services")),
    ([name, written]) => new ProxyContainer(name, project.services.get(name) ?? written, project, computer),
  );
  const traefiks = preferChosen(containers.filter(isTraefik), project);
  const caddies = preferChosen(containers.filter(isCaddy), project);
  const ownRoutes = listOwnRoutes(project);
  const proxies = [...traefiks.filter(readsLabels), ...caddies].map(({ name }) => name);
  const readTraefik = (container: ProxyContainer | undefined): ProxyReading => {
    const proxy = container && catchObstacle(() => readTraefikProxy(container));
    if (!(proxy instanceof Obstacle)) return readTraefikLabels(services, proxy);
    return blockAll(readTraefikLabels(services, undefined), proxy);
  };
  const readCaddy = (): ProxyReading => {
    const labels = new Map(services.map((service) => [service.name, allLabelsOf(service)]));
    const proxy = caddies.length === 0 ? undefined : catchObstacle(() => readCaddyProxy(caddies));
    if (!(proxy instanceof Obstacle)) return readCaddyLabels(labels, proxy);
    return blockAll(readCaddyLabels(labels, undefined), proxy);
  };
  const readings = [
    ...(traefiks.length === 0 ? [undefined] : traefiks).map((each) => ({ reading: readTraefik(each), isProxyUnread: !each })),
    { reading: readCaddy(), isProxyUnread: caddies.length === 0 },
  ];

  const asking = services.filter((service) => [...allLabelsOf(service).keys()].some((key) => asksForHost.test(key)));
  const labelOutcomes = new Map(asking.map(({ name }): [string, LabelOutcome] => [name, { routes: [], isProxyUnread: false }]));
  const unreadFile = findUnreadLabelFile(project, computer);
  for (const { reading, isProxyUnread } of readings) {
    const checked = unreadFile === undefined ? withoutUnrouted(reading, project, proxies) : blockAll(reading, unreadFile);
    for (const [name, routes] of resolveClaims(checked, ownRoutes)) {
      // Of several proxies, the first that serves the service counts.
      const earlier = labelOutcomes.get(name)?.routes;
      if (Array.isArray(earlier) && earlier.length > 0) continue;
      labelOutcomes.set(name, { routes, isProxyUnread });
      for (const route of routes instanceof Obstacle ? [] : routes) ownRoutes.set(routeId(route), name);
    }
  }
  const hasSites = asking.some(({ name }) => !proxies.includes(name));
  return { ...withoutServices(project, hasSites ? proxies : []), labelOutcomes };
}

const labelsAt = (node: Node | undefined): Labels =>
  new Map([...entriesOf(child(node, "labels"))].map(([key, label]) => [key, scalarText(label) ?? ""]));
const allLabelsOf = ({ labels, deployLabels }: LabelledService): Labels => new Map([...labels, ...deployLabels]);

/** Traefik's constraints may ask for the labels that Compose adds. */
function readLabels({ variables }: Project, name: string, service: Node): LabelledService {
  const labels = new Map(labelsAt(service))
    .set("com.docker.compose.project", variables["COMPOSE_PROJECT_NAME"] ?? "")
    .set("com.docker.compose.service", name);
  return { name, labels, deployLabels: labelsAt(child(service, "deploy")) };
}

const writtenRoutes = (service: Node): Node | undefined => child(child(service, "x-aether"), "routes");

/** The service of each, by `routeId`. */
const listOwnRoutes = ({ services }: Project): Map<string, string> =>
  new Map(
    [...services].flatMap(([name, service]) =>
      itemsOf(writtenRoutes(service))
        .filter((route) => child(route, "port") === undefined)
        .map((route) => [routeId({ host: textAt(route, "host"), path: textAt(route, "path") ?? "/" }), name] as const),
    ),
  );

const hasSocket = ({ service }: ProxyContainer): boolean =>
  itemsOf(child(service, "volumes")).some((mount) => textAt(mount, "target")?.endsWith("/docker.sock"));

/** Several services may share an env file, so a variable tells a proxy only together with the socket and a web port. */
function hasProxySetting(container: ProxyContainer, flag: RegExp, variable: RegExp): boolean {
  const { service, variables } = container;
  if (textsOf(child(service, "command")).some((word) => flag.test(word))) return true;
  const hasWebPort = itemsOf(child(service, "ports")).some((port) => /^(?:80|443)$/.test(textAt(port, "published") ?? ""));
  return hasWebPort && hasSocket(container) && variables.some(([name]) => variable.test(name));
}

const hasDockerProvider = (container: ProxyContainer): boolean =>
  hasProxySetting(container, /^--providers\.(?:docker|swarm)/i, /^TRAEFIK_PROVIDERS_/);

function isTraefik(container: ProxyContainer): boolean {
  const { name, service } = container;
  const context = textAt(child(service, "build"), "context");
  const isBuilt = context !== undefined && (name === "traefik" || basename(context) === "traefik");
  return isBuilt || /(?:^|\/)traefik(?:[:@]|$)/.test(textAt(service, "image") ?? "") || hasDockerProvider(container);
}

const isCaddy = (container: ProxyContainer): boolean =>
  /(?:^|\/)caddy-docker-proxy(?:[:@]|$)/.test(textAt(container.service, "image") ?? "") ||
  hasProxySetting(container, /^docker-proxy$/, /^CADDY_(?:INGRESS_NETWORKS|DOCKER_)/);

/** A Traefik that has only its files does its work here too, so it stays. */
function readsLabels(container: ProxyContainer): boolean {
  if (hasDockerProvider(container) || hasSocket(container)) return true;
  const proxy = catchObstacle(() => readTraefikProxy(container));
  return !(proxy instanceof Obstacle) && proxy.providers.length > 0;
}

/** A proxy whose profile is not chosen counts only if there is no other. */
function preferChosen(proxies: readonly ProxyContainer[], { services }: Project): readonly ProxyContainer[] {
  const chosen = proxies.filter(({ name }) => services.has(name));
  return chosen.length > 0 ? chosen : proxies;
}

function blockAll({ claims, obstacles }: ProxyReading, obstacle: Obstacle): ProxyReading {
  const services = [...claims.flatMap(({ service }) => service ?? []), ...obstacles.keys()];
  return { claims: [], obstacles: new Map(services.map((service) => [service, obstacle])) };
}

/** Some services get no routes from labels, whatever these say. Their claims stay where a wider route would open what they guard. */
function withoutUnrouted({ claims, obstacles }: ProxyReading, project: Project, proxies: readonly string[]): ProxyReading {
  const ownRoutes = listOwnRoutes(project);
  const revise = (claim: Claim): readonly Claim[] => {
    const { service: name = "", answer } = claim;
    const service = project.services.get(name);
    const unknown = { ...claim, answer: { kind: "unknown" } } as const;
    if (service === undefined || answer.kind === "redirect") return [claim];
    if (proxies.includes(name) || findNetworkOwner(project, service) !== undefined) return [unknown];
    const written = writtenRoutes(service);
    if (written === undefined) return [claim];
    const isOpen = answer.kind === "serve" && answer.target.allow === undefined;
    const isReplaced = itemsOf(written).length === 0 || ownRoutes.has(idOf(claim));
    return isOpen || isReplaced ? [] : [unknown];
  };
  return { claims: claims.flatMap(revise), obstacles };
}

/** Labels in a file are not read, and those of one service may guard the host of another. */
function findUnreadLabelFile({ services, folder }: Project, computer: Computer): Obstacle | undefined {
  const mayGuard = (path: string): boolean => {
    const text = computer.readText(resolve(folder, path));
    return typeof text !== "string" || /^\s*(?:traefik|caddy)/im.test(text);
  };
  const [name] = [...services].find(([, service]) => textsOf(child(service, "label_file")).some(mayGuard)) ?? [];
  return name === undefined ? undefined : new Obstacle(`services.${name}.label_file may guard it`, "move those labels to labels");
}

/** Containers get no labels here, so a proxy would find no site. It would only hold the ports of the entrances, which do its work. */
function withoutServices(project: Project, proxies: readonly string[]): Project {
  const left = [...project.services].filter(([name]) => proxies.includes(name));
  if (left.length === 0) return project;
  const gone = Object.fromEntries(left.map(([name]) => [name, undefined]));
  const kept = [...project.services].flatMap(([name, service]) => {
    const awaited = child(service, "depends_on");
    return proxies.includes(name)
      ? []
      : [[name, withFields(service, { depends_on: awaited && withFields(awaited, gone) })] as const];
  });
  const written = child(project.root, "services");
  const warnings = left.map(([name, { place }]) => {
    const message = `${name} is left out: the entrances serve the hosts that become routes`;
    return new ComposeFault(place, message, "for anything else that it did, see docs/guides/delivery/ingress.md");
  });
  return {
    ...project,
    root: withFields(project.root, { services: written && withFields(written, gone) }),
    services: new Map(kept),
    warnings: [...project.warnings, ...warnings],
  };
}
