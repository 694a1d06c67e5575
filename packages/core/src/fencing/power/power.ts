/** The noun `power`; ids are the names of nodes (docs/internals/fencing.md). */
import { defineNoun } from "../../kernel/noun.ts";
import { powerRules } from "./decide.ts";
import { powerEvents } from "./events.ts";
import { powerRoutes } from "./routes.ts";
import { evolvePower, powers } from "./state.ts";

export const power = defineNoun({
  ...powers,
  events: powerEvents,
  commands: powerRules,
  evolve: evolvePower,
  routes: [powerRoutes],
});
