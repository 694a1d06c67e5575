/** What the features `routeOptions` and `routeControls` added to routes. It loads no Schema, so agents and proxies stay small. */
import { isHttp, isWildcard } from "./plan.ts";
import type { HttpRoute, Route, Routing } from "./spec.ts";

type Routed = Pick<Routing, "routes"> & Partial<Pick<Routing, "sides">>;

const optionKeys: Readonly<Record<string, (route: HttpRoute) => boolean>> = {
  "a wildcard host": ({ host }) => isWildcard(host),
  redirect_https: ({ redirectHttps }) => redirectHttps !== undefined,
  redirect_host: ({ redirectHost }) => redirectHost !== undefined,
  strip_prefix: ({ stripPrefix }) => stripPrefix !== undefined,
};

export const http2Key = "gRPC or HTTP/2 to instances";

/** Whether any instance is reached by HTTP/2, which HAProxy speaks and the built-in proxy does not. */
export const usesHttp2 = ({ routes, sides = [] }: Routed): boolean =>
  sides.some(({ http2, targets = [] }) => http2 === true || targets.some((target) => target.http2 === true)) ||
  routes.some((route) => isHttp(route) && route.protocol !== undefined);

/** The options that the routes use, named as in a blueprint, for messages. */
export const listRouteOptions = (routed: Routed): readonly string[] => [
  ...Object.entries(optionKeys).flatMap(([key, isUsed]) => (routed.routes.filter(isHttp).some(isUsed) ? [key] : [])),
  ...(usesHttp2(routed) ? [http2Key] : []),
];

export const cloudTlsKey = 'tls = "cloud"';

/** Whether a cloud's load balancer terminates the route's TLS, with an issued or an uploaded certificate. */
export const hasCloudTls = (route: Route): route is HttpRoute & Required<Pick<HttpRoute, "tls">> =>
  isHttp(route) && isCloudTls(route.tls);

const isCloudTls = (tls: HttpRoute["tls"]): boolean => (typeof tls === "object" ? tls.cloud === true : tls === "cloud");

/** A cloud may take hours to issue its certificate, and its load balancer takes no HTTPS for the host until then. */
export const redirectsByDefault = (tls: HttpRoute["tls"]): boolean => tls !== undefined && !isCloudTls(tls);

const controlKeys: Readonly<Record<string, (route: Route) => boolean>> = {
  "a route with to": ({ to }) => to !== undefined,
  [cloudTlsKey]: hasCloudTls,
  allow: ({ allow }) => allow !== undefined,
  password_secret: (route) => "passwordSecret" in route,
  error_page: (route) => "errorPage" in route,
  maintenance_page: (route) => "maintenancePage" in route,
};

export const httpsKey = "HTTPS to instances";

/** The same for controls. Whether a release's instances speak HTTPS shows only in its side, or through `listReleaseControls`. */
export function listRouteControls({ routes, sides = [] }: Routed): readonly string[] {
  const keys = Object.entries(controlKeys).flatMap(([key, isUsed]) => (routes.some(isUsed) ? [key] : []));
  const targets = sides.flatMap((side) => side.targets ?? []);
  if (targets.some(({ https }) => https === true)) return [...keys, httpsKey];
  // Only a candidate may name a port, while the routes are still the stable release's.
  return keys.length === 0 && targets.length > 0 ? ["a route with to"] : keys;
}

/** The same for the feature `preflights`. */
export const listPreflightKeys = ({ routes }: Routed): readonly string[] =>
  routes.some((route) => "preflightOrigins" in route) ? ["preflight_origins"] : [];
