/** The noun `instance`; ids are nodes' names. It is in no backup: a restore cannot undo what a vendor has made or deleted. */
import { defineNoun } from "../../kernel/noun.ts";
import { instanceHeld } from "./conditions.ts";
import { instanceRules } from "./decide.ts";
import { instanceEvents } from "./events.ts";
import { managedAgentRoutes } from "./managed-agent-routes.ts";
import { evolveInstance, instances } from "./state.ts";

export const instance = defineNoun({
  ...instances,
  events: instanceEvents,
  commands: instanceRules,
  evolve: evolveInstance,
  routes: [managedAgentRoutes],
  conditions: [instanceHeld],
});
