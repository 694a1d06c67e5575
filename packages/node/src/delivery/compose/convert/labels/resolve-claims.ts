/**
 * Decides which claims become routes, so that no route serves a request that the proxy would have refused, redirected or sent elsewhere.
 *
 * A service gets all its routes or none, because an unknown label may guard a part of it. The requests of a service without routes would fall
 * to a wider route, as /admin falls to /. So that route's service gets none either, and the search repeats until it finds no further one.
 */
import * as Schema from "effect/Schema";
import { routeKeys } from "@aether/core/internal/delivery/blueprint/schema";
import { pathFault } from "@aether/core/internal/delivery/routing/path";
import { isWildcard, wildcardOver } from "@aether/core/internal/delivery/routing/plan";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { catchObstacle, Obstacle, pathOf, type Claim, type ProxyReading, type Target } from "./claim.ts";

export interface LabelledRoute extends Target {
  /** Undefined: every host. */
  readonly host: string | undefined;
  readonly path: string;
  readonly hasTls: boolean;
  /** Plain HTTP is served too, and not redirected. */
  readonly hasPlain: boolean;
  /** The proxy also took "/apiv2" for "/api". */
  readonly wasWider: boolean;
}

export type Outcome = readonly LabelledRoute[] | Obstacle;

type Serving = Claim & { readonly service: string; readonly answer: { readonly kind: "serve" } };

const isServing = (claim: Claim): claim is Serving => claim.service !== undefined && claim.answer.kind === "serve";
export const routeId = ({ host = "*", path }: { host?: string | undefined; path: string }): string => `${host}${path}`;
export const idOf = ({ host, prefix }: Claim): string => routeId({ host, path: pathOf(prefix) });

/** `taken`: the service of each route that is written by hand, by `routeId`. */
export function resolveClaims(
  { claims, obstacles }: ProxyReading,
  taken: ReadonlyMap<string, string>,
): ReadonlyMap<string, Outcome> {
  const redirects = claims.filter(({ answer }) => answer.kind === "redirect");
  const isRedirected = (claim: Claim): boolean =>
    !claim.isTls && redirects.some((other) => outranks(other, claim) || takesBarePath(other, claim));
  const serving = claims.filter(isServing);
  const outcomes = new Map<string, Outcome>();
  for (const [service, own] of Map.groupBy(serving, (claim) => claim.service)) {
    const routes = () => Array.from(Map.groupBy(own, idOf).values(), (same) => mergeClaims(same, isRedirected));
    outcomes.set(service, catchObstacle(routes));
  }
  for (const [service, obstacle] of obstacles) outcomes.set(service, obstacle);

  const hasRoutes = ({ service = "" }: Claim): boolean => Array.isArray(outcomes.get(service));
  const rivals = claims.filter((claim) => claim.answer.kind !== "redirect" && !(isServing(claim) && isRedirected(claim)));
  for (;;) {
    const routed = rivals.filter(isServing).filter(hasRoutes);
    const found = findShadowed(routed, rivals) ?? findRepeated(routed, taken);
    if (found === undefined) return outcomes;
    outcomes.set(found.service, found.obstacle);
  }
}

const isHost: (value: unknown) => boolean = Schema.is(routeKeys.host.schema);
const isPath: (value: unknown) => boolean = Schema.is(routeKeys.path.schema);
const areNetworks: (value: unknown) => boolean = Schema.is(routeKeys.allow.schema);

/** A proxy has one router for HTTP and one for HTTPS where one route does both. */
function mergeClaims(same: readonly Serving[], isRedirected: (claim: Claim) => boolean): LabelledRoute {
  const served = same.filter((claim) => !isRedirected(claim));
  const [first] = served;
  if (first === undefined) throw new Obstacle(`${same[0]?.origin} has no TLS, and its requests are redirected to HTTPS`);
  const { host, prefix, origin, answer } = first;
  const other = served.find((claim) => !isSameJson(claim.answer, answer));
  if (other !== undefined) throw new Obstacle(`${origin} and ${other.origin} serve ${idOf(first)} in different ways`);
  const path = pathOf(prefix);
  const hasPlain = served.some(({ isTls }) => !isTls);
  // The blueprint would be refused with such a route, whereas Docker runs a project whatever its labels say.
  if (!isHost(host ?? "*")) throw new Obstacle(`"${host}" is no DNS name`);
  if (!isPath(path) || pathFault(path) !== undefined) throw new Obstacle(`"${path}" is no plain path`);
  if (!areNetworks(answer.target.allow ?? ["::/0"])) throw new Obstacle("its allowed addresses cannot be read");
  if (host === undefined && !hasPlain) throw new Obstacle(`${origin} has only HTTPS, and names no host for a certificate`);
  const hasTls = served.some(({ isTls }) => isTls);
  return { ...answer.target, host, path, hasTls, hasPlain, wasWider: served.some((claim) => !claim.prefix.endsWith("/")) };
}

interface Found {
  readonly service: string;
  readonly obstacle: Obstacle;
}

function findShadowed(routed: readonly Serving[], rivals: readonly Claim[]): Found | undefined {
  const isRouted = (claim: Claim): claim is Serving => routed.includes(claim as Serving);
  for (const claim of routed)
    for (const rival of rivals) {
      const isAhead = outranks(rival, claim);
      if (rival === claim || rival.isTls !== claim.isTls || !(isAhead || takesBarePath(rival, claim))) continue;
      const obstacle = isRouted(rival)
        ? compareRouted(claim, rival, isAhead, routed)
        : new Obstacle(`${idOf(claim)} would also take the requests of ${rival.origin}, which gets no route`);
      if (obstacle !== undefined) return { service: claim.service, obstacle };
    }
  return undefined;
}

/** Undefined if the entrances give the rival's requests to the rival, or if that makes no difference. */
function compareRouted(claim: Serving, rival: Serving, isAhead: boolean, routed: readonly Serving[]): Obstacle | undefined {
  const { allow } = rival.answer.target;
  const isStricter = allow !== undefined && !isSameJson(allow, claim.answer.target.allow ?? []);
  const isAlike = isSameJson(claim.answer, rival.answer);
  // Among equals the first in the file keeps the host.
  const isLaterTwin = rival.priority === claim.priority && routed.indexOf(rival) > routed.indexOf(claim);
  if (isAlike && (rival.service === claim.service || isLaterTwin)) return undefined;
  if (!isAhead && !isStricter) return undefined;
  if (!isAhead || !isNarrower(rival, claim)) return new Obstacle(`${rival.origin} takes requests for ${idOf(claim)} before it`);
  if (!isStricter || rival.prefix.endsWith("/")) return undefined;
  return new Obstacle(
    `${rival.origin} also guards paths such as ${rival.prefix}.php, and a route guards only ${rival.prefix} and what lies below it`,
    "if that is enough, end its PathPrefix with a slash",
  );
}

/** Two services may have one host, each with its own scheme. A route has both. */
function findRepeated(routed: readonly Serving[], taken: ReadonlyMap<string, string>): Found | undefined {
  const holders = new Map(taken);
  for (const claim of routed) {
    const holder = holders.get(idOf(claim)) ?? claim.service;
    if (holder !== claim.service)
      return { service: claim.service, obstacle: new Obstacle(`services.${holder} asks for ${idOf(claim)} too`) };
    holders.set(idOf(claim), holder);
  }
  return undefined;
}

/** Whether the proxy may give the rival a request that the route of `claim` would take. */
function outranks(rival: Claim, claim: Claim): boolean {
  const path = pathOf(claim.prefix);
  const sharesPath = path === "/" || path.startsWith(rival.prefix) || rival.prefix.startsWith(`${path}/`);
  return rival.priority >= claim.priority && sharesPath && sharesHost(rival, claim);
}

/** The route for "/api/" takes "/api" too, which the proxy gave to another router. */
function takesBarePath(rival: Claim, claim: Claim): boolean {
  const path = pathOf(claim.prefix);
  return path !== claim.prefix && path.startsWith(rival.prefix) && sharesHost(rival, claim);
}

function sharesHost(rival: Claim, { host }: Claim): boolean {
  if (host === undefined) return true;
  if (rival.host === undefined) return isWildcard(host) || rival.hostPattern?.test(host) !== false;
  return rival.host === host || rival.host === wildcardOver(host) || wildcardOver(rival.host) === host;
}

/** The entrances choose by the host first, and then by the longest path. */
function isNarrower(one: Claim, other: Claim): boolean {
  if (one.host === other.host) return pathOf(one.prefix).length > pathOf(other.prefix).length;
  return other.host === undefined || (one.host !== undefined && isWildcard(other.host));
}
