/** Conditions of instances and the load balancer's targets: one row, whose id is the cluster's name. It is in no backup. */
import { defineNoun } from "../../kernel/noun.ts";
import { cloudFailing } from "./conditions.ts";
import { conditionRules } from "./decide.ts";
import { conditionEvents } from "./events.ts";
import { fleetRoutes } from "./routes.ts";
import { evolveConditions, instanceConditions } from "./state.ts";

export const instanceCondition = defineNoun({
  ...instanceConditions,
  events: conditionEvents,
  commands: conditionRules,
  evolve: evolveConditions,
  routes: [fleetRoutes],
  conditions: [cloudFailing],
});
