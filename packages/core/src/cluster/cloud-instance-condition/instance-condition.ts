/** Conditions of instances and the load balancer's targets: one row, whose id is the cluster's name. It is in no backup. */
import { defineNoun } from "../../kernel/noun.ts";
import { cloudFailing } from "./conditions.ts";
import { conditionRules } from "./decide.ts";
import { conditionEvents } from "./events.ts";
import { cloudInstanceRoutes } from "./routes.ts";
import { evolveConditions, cloudInstanceConditions } from "./state.ts";

export const cloudInstanceCondition = defineNoun({
  ...cloudInstanceConditions,
  events: conditionEvents,
  commands: conditionRules,
  evolve: evolveConditions,
  routes: [cloudInstanceRoutes],
  conditions: [cloudFailing],
});
