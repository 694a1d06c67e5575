/** The noun `instance`; ids are nodes' names. It is in no backup: a restore cannot undo what a vendor has made or deleted. */
import { defineNoun } from "../../kernel/noun.ts";
import { cloudInstanceHeld } from "./conditions.ts";
import { cloudInstanceRules } from "./decide.ts";
import { cloudInstanceEvents } from "./events.ts";
import { managedAgentRoutes } from "./managed-agent-routes.ts";
import { evolveCloudInstance, cloudInstances } from "./state.ts";

export const cloudInstance = defineNoun({
  ...cloudInstances,
  events: cloudInstanceEvents,
  commands: cloudInstanceRules,
  evolve: evolveCloudInstance,
  routes: [managedAgentRoutes],
  conditions: [cloudInstanceHeld],
});
