/** The noun `migration`. It is in no backup: a restore moves no machine. */
import { reviewEach, type Controller } from "../../kernel/controller.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { ReviewMigration } from "./commands.ts";
import { migrationEvents } from "./events.ts";
import { evolveMigration, migrations } from "./state.ts";
import { migrationView } from "./view.ts";
import { migrationRules, reviewMigration } from "./decide.ts";
import { migrationRoutes } from "./routes.ts";

const controller: Controller = {
  name: "migrations",
  reconcile: (world, wakeup) =>
    reviewEach(world, wakeup, [migrations], (id) => {
      const stored = world.get(migrations, id);
      return stored !== undefined && reviewMigration(world, stored).length > 0 ? [ReviewMigration.of(id, {})] : [];
    }),
};

export const migration = defineNoun({
  ...migrations,
  events: migrationEvents,
  commands: migrationRules,
  evolve: evolveMigration,
  view: migrationView,
  controller,
  routes: [migrationRoutes],
});
