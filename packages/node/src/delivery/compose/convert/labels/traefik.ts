/**
 * The routers of Traefik 2 and 3, as claims: https://doc.traefik.io/traefik/reference/routing-configuration/other-providers/docker/
 *
 * A router makes its claims on each entry point that everybody reaches, and inherits that one's middlewares and TLS. The routers of Traefik's
 * files become no routes, but they may take requests from those that do.
 */
import {
  catchObstacle,
  Obstacle,
  pathOf,
  unknownSetting,
  type Answer,
  type Claim,
  type Labels,
  type Match,
  type ProxyReading,
} from "./claim.ts";
import { isExposed, readLabelTree, unmetConstraints } from "./traefik-containers.ts";
import { qualify, readMiddlewares, type Middlewares } from "./traefik-middlewares.ts";
import { knownOfEntryPoint, publicName, type EntryPoint, type Provider, type TraefikProxy } from "./traefik-proxy.ts";
import { parseRule, unknownRule, type Rule } from "./traefik-rule.ts";
import {
  areAlike,
  childrenAt,
  knownPaths,
  listAt,
  requireKnown,
  sectionAt,
  settingAt,
  valueAt,
  type Setting,
} from "./traefik-setting.ts";

export interface LabelledService {
  readonly name: string;
  readonly labels: Labels;
  readonly deployLabels: Labels;
}

/** A container's labels, or one of Traefik's files. */
interface Source {
  readonly service: string | undefined;
  readonly tree: Setting | undefined;
  readonly provider?: Provider | undefined;
  /** Traefik may drop the container, with its middlewares. */
  readonly obstacle?: Obstacle | undefined;
}

interface Traefik {
  /** Undefined if the project does not contain it. */
  readonly proxy: TraefikProxy | undefined;
  readonly sources: readonly Source[];
  readonly middlewares: Middlewares;
}

interface Router {
  readonly setting: Setting;
  readonly source: Source;
  readonly rule: Rule;
}

/** A router on one entry point. */
interface Listener {
  readonly entryPoint: Setting | undefined;
  readonly isTls: boolean;
}

const knownOfRouter = knownPaths(
  "rule rulesyntax priority entrypoints middlewares service observability* tls tls.(?:certresolver|options) tls.domains*",
);
const knownOfService = knownPaths(
  "loadbalancer.server.(?:port|scheme|weight) loadbalancer.(?:passhostheader|serverstransport|strategy)",
  "loadbalancer.(?:sticky|healthcheck|passivehealthcheck|responseforwarding)*",
);
/** The others ask for a client's certificate. */
const knownOfTlsOptions = knownPaths(
  "(?:min|max)version ciphersuites curvepreferences snistrict alpnprotocols preferserverciphersuites disablesessiontickets",
);

const routersOf = (tree: Setting | undefined): readonly Setting[] => childrenAt(tree, "http.routers");
const providerOf = ({ service }: Source): string => (service === undefined ? "file" : "docker");

export function readTraefikLabels(services: readonly LabelledService[], proxy: TraefikProxy | undefined): ProxyReading {
  const files = (proxy?.files ?? []).map((tree): Source => ({ service: undefined, tree }));
  const sources = [...services.flatMap((service) => listSources(service, proxy)), ...files];
  const traefik = { proxy, sources, middlewares: collectMiddlewares(sources) };
  const claims: Claim[] = [];
  const obstacles = new Map<string, Obstacle>();
  for (const source of sources) {
    const readings = routersOf(source.tree).map((router) => readRouter(router, source, traefik));
    const own = readings.flatMap((reading) => reading.claims);
    if (source.obstacle !== unmetConstraints) claims.push(...own);
    if (source.service === undefined || readings.length === 0) continue;
    const obstacle = source.obstacle ?? readings.find((reading) => reading.obstacle !== undefined)?.obstacle;
    if (obstacle !== undefined) obstacles.set(source.service, obstacle);
    else if (own.length === 0)
      obstacles.set(source.service, new Obstacle("Traefik serves none of its routers", "check their entrypoints and tls"));
  }
  return { claims, obstacles };
}

/** One for each provider that may expose the service. */
function listSources({ name, labels, deployLabels }: LabelledService, proxy: TraefikProxy | undefined): readonly Source[] {
  const read = (own: Labels, provider?: Provider): readonly Source[] => {
    const tree = readLabelTree(own);
    const exposed = catchObstacle(() => isExposed(own, tree, provider));
    return exposed === false ? [] : [{ service: name, tree, provider, obstacle: exposed === true ? undefined : exposed }];
  };
  const both = new Map([...labels, ...deployLabels]);
  if (proxy === undefined) return read(both);
  const labelsFor = ({ isSwarm }: Provider): Labels => (isSwarm ? deployLabels : labels);
  if (proxy.providers.some((provider) => readLabelTree(labelsFor(provider)) !== undefined))
    return proxy.providers.flatMap((provider) => read(labelsFor(provider), provider));
  const obstacle = new Obstacle(
    `${proxy.name} does not read its labels`,
    "providers.docker reads labels and providers.swarm deploy.labels, and Traefik ignores its flags if it has a file",
  );
  return read(both).map((source) => ({ ...source, obstacle }));
}

function collectMiddlewares(sources: readonly Source[]): Middlewares {
  const all = new Map<string, Setting[]>();
  for (const source of sources.filter(({ obstacle }) => obstacle === undefined))
    for (const middleware of childrenAt(source.tree, "http.middlewares")) {
      const name = qualify(middleware.name, providerOf(source));
      all.set(name, [...(all.get(name) ?? []), middleware]);
    }
  return all;
}

function readRouter(
  setting: Setting,
  source: Source,
  traefik: Traefik,
): { claims: readonly Claim[]; obstacle: Obstacle | undefined } {
  const { proxy } = traefik;
  const text = valueAt(setting, "rule");
  const isOfVersion2 = proxy === undefined || proxy.hasRulesOfVersion2 || valueAt(setting, "rulesyntax") === "v2";
  const router = { setting, source, rule: text ? parseRule(text, isOfVersion2) : ruleByDefault(setting, source) };
  // A rule is the longer the more it says, so Traefik takes its length for a priority. That of `defaultRule` is not known.
  const priority = Number(valueAt(setting, "priority")) || (text ? Buffer.byteLength(text) : Number.MAX_SAFE_INTEGER);
  const origin = source.service === undefined ? `${setting.key} in Traefik's file` : `${setting.key} of ${source.service}`;
  const listeners = proxy === undefined ? assumeListeners(setting) : listListeners(setting, proxy.entryPoints);
  let obstacle = text ? findClosedEntryPoints(setting, proxy) : new Obstacle(`${setting.key} has no rule`, "give it a Host rule");
  const claims: Claim[] = [];
  for (const listener of listeners)
    for (const match of router.rule.matches) {
      const found = source.obstacle ?? obstacle ?? catchObstacle(() => findAnswer(router, listener, match, traefik));
      const claim = { ...match, service: source.service, origin, priority };
      if (found instanceof Obstacle) {
        // The schemes of a Traefik outside the project are a guess, which must not let a request past a login.
        const schemes = proxy === undefined ? [false, true] : [listener.isTls];
        claims.push(...schemes.map((isTls): Claim => ({ ...claim, isTls, answer: { kind: "unknown" } })));
        obstacle = found;
      } else claims.push({ ...claim, isTls: listener.isTls, answer: found });
    }
  return { claims, obstacle };
}

/** Traefik's own default is the container's name, which is no visitor's host. */
const ruleByDefault = (router: Setting, { provider }: Source): Rule =>
  provider?.hasDefaultRule === true && settingAt(router, "middlewares") !== undefined
    ? unknownRule
    : { matches: [], isExact: false };

function chooseEntryPoints(router: Setting, entryPoints: readonly EntryPoint[]): readonly EntryPoint[] {
  const named = listAt(router, "entrypoints");
  return entryPoints.filter(({ name, isDefault }) => (named.length === 0 ? isDefault : named.includes(name)));
}

function findClosedEntryPoints(router: Setting, proxy: TraefikProxy | undefined): Obstacle | undefined {
  const named = listAt(router, "entrypoints");
  if (proxy === undefined)
    return named.length === 0 || named.some((name) => publicName.test(name))
      ? undefined
      : unknownSetting(`${router.key}.entrypoints`);
  if (chooseEntryPoints(router, proxy.entryPoints).some(({ publicPorts }) => publicPorts.length > 0)) return undefined;
  return new Obstacle(`${router.key} is on no entry point that ${proxy.name} publishes to all addresses at port 80 or 443`);
}

const listListeners = (router: Setting, entryPoints: readonly EntryPoint[]): readonly Listener[] =>
  chooseEntryPoints(router, entryPoints).flatMap(({ setting, publicPorts }) => {
    const isTls = (sectionAt(router, "tls") ?? sectionAt(setting, "http.tls")) !== undefined;
    // No visitor speaks TLS to port 80, or plain HTTP to port 443.
    const isReached = publicPorts.some((port) => port !== (isTls ? 80 : 443));
    // An entry point's redirect comes before all its routers.
    return isReached && settingAt(setting, "http.redirections") === undefined ? { entryPoint: setting, isTls } : [];
  });

/** Without Traefik's settings, only the name of an entry point tells whether it has TLS. */
function assumeListeners(router: Setting): readonly Listener[] {
  const isTls =
    sectionAt(router, "tls") !== undefined || listAt(router, "entrypoints").some((name) => /secure|https/i.test(name));
  return [{ entryPoint: undefined, isTls }];
}

function findAnswer(router: Router, { entryPoint, isTls }: Listener, { prefix }: Match, traefik: Traefik): Answer {
  const { setting, source, rule } = router;
  requireKnown(entryPoint, knownOfEntryPoint);
  requireKnown(setting, knownOfRouter);
  const names = [...listAt(entryPoint, "http.middlewares"), ...listAt(setting, "middlewares")];
  const qualified = names.map((name) => qualify(name, providerOf(source)));
  const { redirects, stripped, allow } = readMiddlewares(qualified, traefik.middlewares);
  if (redirects && !isTls) return { kind: "redirect" };
  if (source.service === undefined) return { kind: "unknown" };
  if (!rule.isExact) throw unknownSetting(`${setting.key}.rule`);
  if (isTls) requireNoClientCertificate(sectionAt(setting, "tls") ?? sectionAt(entryPoint, "http.tls"), source, traefik);
  const paths = rule.matches.map((match) => pathOf(match.prefix));
  if (stripped.some((path) => !paths.includes(path))) throw unknownSetting(`${setting.key}.middlewares`);
  const server = settingAt(findService(router, traefik), "loadbalancer.server");
  const port = Number(valueAt(server, "port")) || undefined;
  const strippedPath = stripped.find((path) => path === pathOf(prefix));
  return { kind: "serve", target: { port, isHttpsPort: valueAt(server, "scheme") === "https", strippedPath, allow } };
}

/** The default options count too: Traefik falls back on them when two routers of a host disagree. */
function requireNoClientCertificate(tls: Setting | undefined, source: Source, { proxy }: Traefik): void {
  const defined = (proxy?.files ?? []).flatMap((file) => childrenAt(file, "tls.options"));
  const wanted = qualify(valueAt(tls, "options") || "default", providerOf(source));
  const used = defined.filter(({ name }) => name === "default" || `${name}@file` === wanted);
  if (wanted !== "default@docker" && !used.some(({ name }) => name !== "default")) throw unknownSetting(`${tls?.key}.options`);
  for (const options of used) requireKnown(options, knownOfTlsOptions);
}

/** The settings of the router's service, if it has any. The router must lead to its own container. */
function findService({ setting, source }: Router, { sources }: Traefik): Setting | undefined {
  const services = childrenAt(source.tree, "http.services");
  const named = valueAt(setting, "service");
  const found = services.filter(({ name }) => !named || qualify(name, "docker") === qualify(named, "docker"));
  if (found.length > 1 || (named && found.length === 0)) throw unknownSetting(`${setting.key}.service`);
  requireKnown(found[0], knownOfService);
  const rival = sources.find((other) => {
    const twin = routersOf(other.tree).find(({ name }) => name === setting.name);
    if (twin === undefined || other === source || other.service === undefined || other.obstacle !== undefined) return false;
    const isBalanced = childrenAt(other.tree, "http.services").some(({ name }) => name === found[0]?.name);
    return !isBalanced || !areAlike([setting, twin]);
  });
  if (rival !== undefined)
    throw new Obstacle(`${rival.service} has ${setting.key} too, so Traefik serves neither`, "rename one of the two routers");
  return found[0];
}
