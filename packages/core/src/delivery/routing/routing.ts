/** The noun `routing`. It is in no backup: its instances are facts of one cluster, and whoever set it sets it again. */
import { entrances } from "../ingress/state.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { instanceChecks } from "./checks.ts";
import { ReportRouting } from "./commands.ts";
import { routeClosed, routesUnserved } from "./conditions.ts";
import { routingRules } from "./decide.ts";
import { routingEvents } from "./events.ts";
import { passwordController } from "./passwords.ts";
import { routingRoutes } from "./routes.ts";
import type { RoutingView } from "./spec.ts";
import { evolveRouting, routings, type RoutingRow } from "./state.ts";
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
    render: renderRouting,
    receipt: ReportRouting.type,
  },
});

function renderRouting(row: RoutingRow, _level: number, world: World): RoutingView {
  const { routing: spec, revision, created, maintenance, passwordRevisions } = row;
  return {
    ...spec,
    revision,
    created,
    checks: instanceChecks(world, spec),
    ...(maintenance && { maintenance }),
    ...(passwordRevisions && { passwordRevisions }),
  };
}
