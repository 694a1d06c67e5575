/** The noun `added-agent`. A backup leaves it out, as it does the machines. */
import { defineNoun } from "../../kernel/noun.ts";
import { nodeScalingRules } from "./decide.ts";
import { addedAgentEvents } from "./events.ts";
import { addedAgents, evolveAddedAgent } from "./state.ts";

export const addedAgent = defineNoun({
  ...addedAgents,
  events: addedAgentEvents,
  commands: nodeScalingRules,
  evolve: evolveAddedAgent,
});
