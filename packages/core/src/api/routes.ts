/** Every route of the API: those of the registered nouns, and the few that belong to no single noun. */
import { verdictRoutes } from "../monitoring/health/routes.ts";
import type { Route, RouteGroup } from "../kernel/route.ts";
import { overviewRoutes } from "../monitoring/overview/routes.ts";
import { rebalanceRoutes } from "../workloads/rebalance/routes.ts";
import { registry } from "../registry.ts";
import { rosterRoutes } from "../maintenance/nodes/routes.ts";
import { telemetryRoutes } from "../monitoring/telemetry/routes.ts";
import { feedRoutes, logRoutes } from "./log-routes.ts";
import { diagnosticRoutes, healthRoutes, memberRoutes } from "./member-routes.ts";
import { peerRoutes } from "./peer-routes.ts";

export const routeGroups: readonly RouteGroup[] = mergeGroups([
  healthRoutes,
  verdictRoutes,
  rosterRoutes,
  ...registry.nouns.flatMap((noun) => noun.routes ?? []),
  rebalanceRoutes,
  overviewRoutes,
  telemetryRoutes,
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
