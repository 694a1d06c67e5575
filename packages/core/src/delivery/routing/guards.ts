/** A route's guards are `allow` and `password_secret`. This file loads no Schema, so agents and proxies stay small. */
import { inTenant } from "../../workloads/spec/secrets.ts";
import { isHttp } from "./plan.ts";
import type { Route, Routing } from "./spec.ts";

export const passwordSecretOf = (route: Route): string | undefined => (isHttp(route) ? route.passwordSecret : undefined);

export const isGuarded = (route: Route): boolean => (route.allow ?? passwordSecretOf(route)) !== undefined;

/** Whether everybody who passes the guards of `route` would pass those of `other` too. */
export function isAsStrict(route: Route, other: Route): boolean {
  const hasItsPassword = passwordSecretOf(other) === undefined || passwordSecretOf(route) === passwordSecretOf(other);
  const hasItsNetworks = other.allow === undefined || route.allow?.every((network) => other.allow?.includes(network)) === true;
  return hasItsPassword && hasItsNetworks;
}

/** The route with each guard that `source` has. It keeps a guard that `source` lacks. */
export function withGuardsOf(route: Route, source: Route | undefined): Route {
  const passwordSecret = source && passwordSecretOf(source);
  const preflightOrigins = source && isHttp(source) ? source.preflightOrigins : undefined;
  return {
    ...route,
    ...(source?.allow && { allow: source.allow }),
    ...(passwordSecret !== undefined && { passwordSecret }),
    ...(preflightOrigins && { preflightOrigins }),
  };
}

/** The full paths of the secrets with the routes' passwords, ascending. */
export const passwordPathsOf = ({ tenant, routes }: Pick<Routing, "tenant" | "routes">): readonly string[] =>
  [...new Set(routes.flatMap((route) => passwordSecretOf(route) ?? []))].map((path) => inTenant(path, tenant)).toSorted();

/** What the routes' pages take in a view. */
export const pageBytesOf = (routes: readonly Route[]): number =>
  routes
    .filter(isHttp)
    .flatMap(({ errorPage = [], maintenancePage = [] }) => [errorPage, maintenancePage].flat())
    .reduce((sum, page) => sum + new TextEncoder().encode(JSON.stringify(page)).length, 0);

/** What the route asks of visitors, for people. */
export const guardTexts = (route: Route): readonly string[] => [
  ...(passwordSecretOf(route) === undefined ? [] : ["password"]),
  ...(route.allow === undefined ? [] : [`only from ${route.allow.join(" ")}`]),
];
