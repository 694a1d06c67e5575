/** Going back to an earlier release, by a rollback or a restore, must not open a route that has been given a password or `allow` since. */
import type { ServiceRelease } from "../release/release.ts";
import { portOfRoute } from "../release/route-ports.ts";
import { isGuarded, withGuardsOf } from "../routing/guards.ts";
import { isHttp, routeText } from "../routing/plan.ts";
import type { Route } from "../routing/spec.ts";

export function withPresentGuards(earlier: ServiceRelease, stable: ServiceRelease | null): ServiceRelease {
  const guarded = new Map(stable?.routes.filter(isGuarded).map((route) => [routeText(route), route]));
  const kept = earlier.routes.map((route) => withPresentProtection(route, guarded.get(routeText(route))));
  for (const route of kept) guarded.delete(routeText(route));
  // Without its own route, a guarded path would be served by the open route above it.
  const added = [...guarded.values()].flatMap((route) => leadToRoutedPort(earlier, route) ?? []);
  return { ...earlier, routes: [...kept, ...added] };
}

/** A password that is kept needs its certificate too, or visitors would send it in clear. */
function withPresentProtection(route: Route, present: Route | undefined): Route {
  const guarded = withGuardsOf(route, present);
  if (present === undefined || !isHttp(present) || present.passwordSecret === undefined) return guarded;
  const { tls, redirectHttps } = present;
  return { ...guarded, ...(tls !== undefined && { tls }), ...(redirectHttps && { redirectHttps }) };
}

/** A port that the release's own routes never led to may be a debugger's, so it gets no visitors. Undefined if no port is left. */
function leadToRoutedPort({ routes, spec }: ServiceRelease, route: Route): Route | undefined {
  const port = portOfRoute(spec.template.ports, route);
  if (port !== undefined && routes.some((own) => portOfRoute(spec.template.ports, own) === port)) return route;
  if (!isHttp(route)) return undefined;
  const httpRoutes = routes.filter(isHttp);
  const above = httpRoutes.find(({ host }) => host === route.host) ?? httpRoutes[0];
  const { to: _unrouted, ...toFirstPort } = route;
  return above && { ...toFirstPort, ...(above.to !== undefined && { to: above.to }) };
}
