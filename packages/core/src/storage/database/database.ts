/** The noun `database` (docs/internals/storage.md). Nodes find their databases again, so the cluster's backups hold none. */
import { defineNoun } from "../../kernel/noun.ts";
import { databaseConditions } from "./conditions.ts";
import { databaseController, databaseRules } from "./decide.ts";
import { databaseEvents } from "./events.ts";
import { databaseRoutes } from "./routes.ts";
import { databases, evolveDatabase } from "./state.ts";
import { databaseView } from "./view.ts";

export const database = defineNoun({
  ...databases,
  events: databaseEvents,
  commands: databaseRules,
  evolve: evolveDatabase,
  view: databaseView,
  controller: databaseController,
  conditions: databaseConditions,
  routes: [databaseRoutes],
});
