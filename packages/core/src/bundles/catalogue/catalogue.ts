/** The noun `role-bundle`. */
import { defineNoun } from "../../kernel/noun.ts";
import { catalogueRules } from "./decide.ts";
import { catalogueEvents } from "./events.ts";
import { catalogueBackup } from "./restore.ts";
import { catalogueRoutes } from "./routes.ts";
import { evolveRoleBundle, roleBundles } from "./state.ts";

export const roleBundle = defineNoun({
  ...roleBundles,
  events: catalogueEvents,
  commands: catalogueRules,
  evolve: evolveRoleBundle,
  backup: catalogueBackup,
  routes: [catalogueRoutes],
});
