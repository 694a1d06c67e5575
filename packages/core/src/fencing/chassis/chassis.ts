import { defineNoun } from "../../kernel/noun.ts";
import { chassisBackup } from "./backup.ts";
import { chassisRules } from "./decide.ts";
import { chassisEvents } from "./events.ts";
import { chassisRoutes } from "./routes.ts";
import { chassisTable, evolveChassis } from "./state.ts";

export const chassis = defineNoun({
  ...chassisTable,
  events: chassisEvents,
  commands: chassisRules,
  evolve: evolveChassis,
  routes: [chassisRoutes],
  backup: chassisBackup,
});
