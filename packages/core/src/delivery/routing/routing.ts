/** The noun `routing`. It is in no backup: its instances are facts of one cluster, and whoever set it sets it again. */
import { levelFor, levelSupports } from "../../kernel/features.ts";
import { entrances } from "../ingress/state.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { instanceChecks } from "./checks.ts";
import { ReportRouting } from "./commands.ts";
import { routeClosed, routesUnserved } from "./conditions.ts";
import { routingRules } from "./decide.ts";
import { routingEvents } from "./events.ts";
import { listRouteOptions } from "./features.ts";
import { passwordController } from "./passwords.ts";
import { routingRoutes } from "./routes.ts";
import type { RoutingView } from "./spec.ts";
import { evolveRouting, usesRouteControls, routings, type RoutingRow } from "./state.ts";
import { routingsInView } from "./view-key.ts";

export const routing = defineNoun({
  ...routings,
  events: routingEvents,
  commands: routingRules,
  evolve: evolveRouting,
  controller: passwordController,
  routes: [routingRoutes],
  conditions: [routesUnserved, routeClosed],
  view: {
    key: routingsInView,
    to: { agentsIn: entrances.name },
    // An agent keeps the earlier version of a thing that it cannot read, which may lack a guard. So it gets one without instances.
    needs: (row) =>
      !usesRouteControls(row) && listRouteOptions(row.routing).length > 0 ? levelFor("routeOptions") : levelFor("entrances"),
    render: renderRouting,
    receipt: ReportRouting.type,
  },
});

function renderRouting(row: RoutingRow, level: number, world: World): RoutingView {
  const { routing: spec, revision, created, maintenance, passwordRevisions } = row;
  const view = { ...spec, revision, created, ...(levelSupports(level, "portHolds") && { checks: instanceChecks(world, spec) }) };
  if (!usesRouteControls(row)) return view;
  return {
    ...view,
    sides: [],
    level7Sides: spec.sides,
    ...(maintenance && { maintenance }),
    ...(passwordRevisions && { passwordRevisions }),
  };
}
