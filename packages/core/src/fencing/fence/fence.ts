/** The noun `fence`; ids are the names of nodes (docs/internals/fencing.md). */
import { defineNoun } from "../../kernel/noun.ts";
import { fenceUnproven } from "./conditions.ts";
import { fenceRules } from "./decide.ts";
import { fenceEvents } from "./events.ts";
import { fenceRoutes } from "./routes.ts";
import { healingRules } from "./healing.ts";
import { evolveFence, fences } from "./state.ts";
import { stepRules } from "./steps.ts";
import { replacementRule } from "./replacement.ts";
import { failoverRule } from "./failover.ts";

export const fence = defineNoun({
  ...fences,
  events: fenceEvents,
  commands: [...fenceRules, ...stepRules, ...healingRules, replacementRule, failoverRule],
  evolve: evolveFence,
  routes: [fenceRoutes],
  conditions: [fenceUnproven],
});
