/** The noun `operator`; ids are the names in certificates. It is in no backup: a restore must not undo a revocation. */
import { defineNoun } from "../../kernel/noun.ts";
import { accessEnding } from "./conditions.ts";
import { operatorRules } from "./decide.ts";
import { operatorEvents } from "./events.ts";
import { operatorRoutes } from "./routes.ts";
import { evolveOperator, operators } from "./state.ts";

export const operator = defineNoun({
  ...operators,
  events: operatorEvents,
  commands: operatorRules,
  evolve: evolveOperator,
  routes: [operatorRoutes],
  conditions: [accessEnding],
});
