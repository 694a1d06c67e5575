/** The noun `disruption`. It is in no backup: a restore takes no member down. */
import { disruptionEvents } from "../../cluster/disruption/events.ts";
import { disruptions, evolveDisruption } from "../../cluster/disruption/state.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { disruptionController, disruptionRules } from "./decide.ts";
import { disruptionRoutes } from "./routes.ts";

export const disruption = defineNoun({
  ...disruptions,
  events: disruptionEvents,
  commands: disruptionRules,
  evolve: evolveDisruption,
  controller: disruptionController,
  routes: [disruptionRoutes],
});
