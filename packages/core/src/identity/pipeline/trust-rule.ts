/** The noun `trust-rule`. It is in no backup: a restore must not bring back access. */
import { defineNoun } from "../../kernel/noun.ts";
import { pipelineRules } from "./decide.ts";
import { trustRuleEvents } from "./events.ts";
import { trustRuleRoutes } from "./routes.ts";
import { trustRules } from "./state.ts";

export const trustRule = defineNoun({
  ...trustRules,
  events: trustRuleEvents,
  commands: pipelineRules,
  evolve: (_row, event) => (event.type === "TrustRuleSet" ? event.rule : undefined),
  routes: [trustRuleRoutes],
});
