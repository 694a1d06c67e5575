/** The noun `backup`: one row, whose id is the cluster's name. It is in no backup itself: a restore must not undo what is known of backups. */
import { defineNoun } from "../../kernel/noun.ts";
import { backupConditions } from "./conditions.ts";
import { backupRules } from "./decide.ts";
import { backupEvents } from "./events.ts";
import { backupRoutes, repositoryRoutes } from "./routes.ts";
import { backups, evolveBackup } from "./state.ts";

export const backup = defineNoun({
  ...backups,
  events: backupEvents,
  commands: backupRules,
  evolve: evolveBackup,
  routes: [backupRoutes, repositoryRoutes],
  conditions: backupConditions,
});
