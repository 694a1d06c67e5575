/** Every route of the API: those of the registered nouns and domains, and the few of the log and the member itself. */
import type { Route, RouteGroup } from "../kernel/route.ts";
import { registry, domains } from "../registry.ts";
import { feedRoutes, logRoutes } from "./log-routes.ts";
import { diagnosticRoutes, healthRoutes, memberRoutes } from "./member-routes.ts";
import { peerRoutes } from "./peer-routes.ts";

export const routeGroups: readonly RouteGroup[] = mergeGroups([
  healthRoutes,
  ...registry.nouns.flatMap((noun) => noun.routes ?? []),
  ...domains.flatMap((domain) => domain.routes ?? []),
  logRoutes,
  feedRoutes,
  memberRoutes,
  diagnosticRoutes,
  peerRoutes,
]);

export const allRoutes: readonly Route[] = routeGroups.flatMap((group) => Object.values(group.routes));

/** Several nouns may add routes to one group. */
function mergeGroups(groups: readonly RouteGroup[]): readonly RouteGroup[] {
  const merged = new Map<string, RouteGroup>();
  for (const group of groups)
    merged.set(group.name, { ...group, routes: { ...merged.get(group.name)?.routes, ...group.routes } });
  return [...merged.values()];
}
