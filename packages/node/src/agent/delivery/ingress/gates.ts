/**
 * A route's *gate* is what a proxy checks after the route's redirects and before it chooses a side. The first step that fails answers:
 * 1. the path's spelling (400), if the service's routes have different guards;
 * 2. the visitor's address (403);
 * 3. the password (401), or 503 while the entrance does not have the passwords. The proxy itself answers the CORS preflight of a
 *    listed origin: anybody can send one, and a program that ignores the method would answer with its page;
 * 4. the service's maintenance (503). It comes last, so that strangers do not see the page of a private site.
 *
 * No side counts these answers. `builtin/gate.ts` and `haproxy/gate-rules.ts` carry the steps out.
 */
import { isAsStrict, isGuarded } from "@aether/core/internal/delivery/routing/guards";
import { anyHost, isHttp, routeText, wildcardOver } from "@aether/core/internal/delivery/routing/plan";
import type { HttpRoute, Route, Routing, RoutingView } from "@aether/core/internal/delivery/routing/spec";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import { canonicalPrefix } from "./path-spelling.ts";
import type { Credentials } from "./passwords.ts";

export interface Gate {
  /** With this key, a path must not be ambiguous, nor be another spelling of one of these. */
  readonly shadows?: readonly Shadow[];
  readonly allow?: readonly string[];
  readonly credentials?: Credentials | "unavailable";
  readonly preflightOrigins?: readonly string[];
  readonly maintenance?: { readonly retryAfterS: number; readonly allow: readonly string[]; readonly page?: string };
  readonly errorPage?: string;
}

/** A guarded route of the same service that would have got the request, had its path been spelled plainly. */
export interface Shadow {
  /** A name or a wildcard. Empty: whatever host the request has. */
  readonly host: string;
  /** As `canonicalPrefix` gives it. */
  readonly prefix: string;
}

/** `credentialsAt` takes the full path of a secret. A route that needs no gate has no entry. */
export function buildGates(
  routing: Pick<RoutingView, "tenant" | "routes" | "maintenance">,
  credentialsAt: (path: string) => Credentials | "unavailable",
): readonly (readonly [string, Gate])[] {
  const { tenant, routes, maintenance } = routing;
  const guarded = routes.filter(isHttp).filter(isGuarded);
  return routes.flatMap((route) => {
    const { passwordSecret, preflightOrigins, errorPage, maintenancePage: page }: Partial<HttpRoute> = isHttp(route) ? route : {};
    const stricter = guarded.filter((other) => !isAsStrict(route, other));
    const gate: Gate = {
      ...(isHttp(route) && stricter.length > 0 && { shadows: stricter.flatMap((other) => shadowOn(route, other) ?? []) }),
      ...(route.allow && { allow: route.allow }),
      ...(passwordSecret !== undefined && { credentials: credentialsAt(inTenant(passwordSecret, tenant)) }),
      ...(preflightOrigins && { preflightOrigins }),
      ...(maintenance && {
        maintenance: {
          retryAfterS: Math.ceil(maintenance.retryAfterMs / 1_000),
          allow: maintenance.allow ?? [],
          ...(page !== undefined && { page }),
        },
      }),
      ...(errorPage !== undefined && { errorPage }),
    };
    return Object.keys(gate).length === 0 ? [] : [[routeText(route), gate] as const];
  });
}

export const hashedCredentialsOf = ({ credentials }: Gate): Credentials | undefined =>
  credentials !== "unavailable" && credentials?.hashes !== undefined ? credentials : undefined;

export const hasHashes = (gates: Readonly<Record<string, Gate>> = {}): boolean =>
  Object.values(gates).some((gate) => hashedCredentialsOf(gate) !== undefined);

/** `guarded` is matched before `route` if it has a longer path on the same host, or a more exact host. */
function shadowOn(route: HttpRoute, guarded: HttpRoute): Shadow | undefined {
  const prefix = canonicalPrefix(guarded.path);
  if (guarded.host === route.host) return prefix.startsWith(canonicalPrefix(route.path)) ? { host: "", prefix } : undefined;
  return route.host === anyHost || route.host === wildcardOver(guarded.host) ? { host: guarded.host, prefix } : undefined;
}

/** A route with a certificate never asks for its password over plain HTTP. */
export function withPasswordsOverHttps<R extends Routing>(routing: R): R {
  const needsRedirect = (route: Route): boolean => isHttp(route) && route.passwordSecret !== undefined && route.tls !== undefined;
  if (!routing.routes.some(needsRedirect)) return routing;
  return {
    ...routing,
    routes: routing.routes.map((route) => (needsRedirect(route) ? { ...route, redirectHttps: true } : route)),
  };
}
