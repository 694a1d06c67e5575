/** The noun `dashboard`. It is in no backup: a restore must not bring back a session. */
import { dueIds } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { ExpireDashboardSession } from "./commands.ts";
import { dashboardRules } from "./decide.ts";
import { dashboardEvents } from "./events.ts";
import { dashboardRoutes } from "./routes.ts";
import { dashboards, evolveDashboard } from "./state.ts";

export const dashboard = defineNoun({
  ...dashboards,
  events: dashboardEvents,
  commands: dashboardRules,
  evolve: evolveDashboard,
  routes: [dashboardRoutes],
  controller: {
    name: "dashboard-sessions",
    reconcile: (_world, wakeup) => dueIds(wakeup, dashboards.name).map((id) => ExpireDashboardSession.of(id, {})),
  },
});
