/** The noun `placement` (docs/internals/workloads.md). */
import { defineNoun } from "../../kernel/noun.ts";
import { placementRules } from "./decide.ts";
import { placementEvents } from "./events.ts";
import { placementFacts } from "./facts.ts";
import { routineReceiptsRule } from "./routine-receipts.ts";
import { evolvePlacement, placements } from "./state.ts";
import { placementView } from "./view.ts";

export const placement = defineNoun({
  ...placements,
  events: placementEvents,
  commands: [...placementRules, routineReceiptsRule],
  evolve: evolvePlacement,
  view: placementView,
  facts: placementFacts,
});
