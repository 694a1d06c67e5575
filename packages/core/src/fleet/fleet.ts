/** The noun `fleet`: one row, whose id is the cluster's name. Like instances it is in no backup. */
import { defineNoun } from "../kernel/noun.ts";
import { fleetRules } from "./decide.ts";
import { fleetEvents } from "./events.ts";
import { fleetRoutes } from "./routes.ts";
import { evolveFleet, instanceConditions } from "./state.ts";

export const fleet = defineNoun({
  ...instanceConditions,
  events: fleetEvents,
  commands: fleetRules,
  evolve: evolveFleet,
  routes: [fleetRoutes],
});
