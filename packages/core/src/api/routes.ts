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

export const routeGroups: readonly RouteGroup[] = [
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
];

export const allRoutes: readonly Route[] = routeGroups.flatMap((group) => Object.values(group.routes));
