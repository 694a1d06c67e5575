/**
 * The routes that somebody with a scope may call, if their role allows it too (docs/internals/identity.md). Any other is refused.
 * A route with `read` or `list` gets a confined world, and a command passes the guard. A handler must call `worldFor` itself.
 */
import { routeGroups } from "@aether/core/internal/api/routes";
import type { AccessScope } from "@aether/core/internal/kernel/access-rights";
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { RoutePolicy } from "@aether/core/internal/kernel/route";
import { outsideScope } from "@aether/core/internal/identity/scope/rights";
import type { apiPaths } from "@aether/core/internal/api/client-paths";

/** Their keys, by their group. */
const scopedRouteKeys: Readonly<Record<string, readonly string[]>> = {
  access: ["logs"],
  applicationBackups: ["list", "snapshots", "jobs"],
  applications: ["deploy", "expire", "list", "get", "scale", "revert", "remove"],
  artifacts: ["list", "get", "copies", "upload", "append"],
  cluster: ["level"],
  dashboard: ["link", "end", "tunnel"],
  databases: ["list", "get"],
  passwordChanges: ["get", "ofSecret", "begin"],
  deployments: ["list", "get", "details", "traffic", "promote", "pause", "resume", "rollback", "complete"],
  entrances: ["list"],
  feeds: ["events"],
  files: ["ofObject", "plan", "schema"],
  findings: ["list", "outages", "serving"],
  hostGrants: ["list"],
  images: ["inUse", "resolve", "settings"],
  log: ["history", "auction"],
  logins: ["logout"],
  names: ["resolve"],
  nodes: ["publicEndpoints"],
  objects: ["list", "get"],
  operators: ["renew"],
  overview: ["get", "stream", "search"],
  owners: ["list", "get"],
  plans: ["make", "apply"],
  privateNetwork: ["refusals"],
  proposals: ["list", "get", "submitted", "plan", "submit", "approve", "reject"],
  rotation: ["certificate"],
  routings: ["list", "beginMaintenance", "endMaintenance"],
  scaling: ["get", "model"],
  secrets: ["list", "get", "set", "offer", "offerMany", "read"],
  services: ["list", "get"],
  siteProfile: ["gates"],
  stakes: ["preview"],
  stops: [
    "stopApplication",
    "startApplication",
    "restartApplication",
    "stopService",
    "startService",
    "restartService",
    "stopInstance",
    "startInstance",
    "restartInstance",
  ],
  telemetry: ["instances", "traffic"],
  tls: ["list"],
  vmBackups: ["get"],
  vmSnapshots: ["list"],
  volumeBackups: ["list", "get", "jobs", "job"],
  why: ["explain"],
  workloads: ["list", "usage", "logSources", "get", "volumes", "volume"],
} satisfies { readonly [Group in keyof typeof apiPaths]?: readonly (keyof (typeof apiPaths)[Group])[] };

export const scopedRoutes: ReadonlySet<RoutePolicy> = new Set(
  routeGroups.flatMap(({ name, routes }) => (scopedRouteKeys[name] ?? []).flatMap((key) => routes[key] ?? [])),
);

export function scopedRouteRefusal(scope: AccessScope, route: RoutePolicy, url: URL): Rejection | null {
  if (!scopedRoutes.has(route)) return outsideScope(scope, `${route.method} ${url.pathname}`);
  // The rows of that time do not have the caller's scope.
  return url.searchParams.has("at") ? outsideScope(scope, "the past") : null;
}
