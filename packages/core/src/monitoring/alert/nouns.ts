/** The nouns `alert` and `silence` (docs/internals/monitoring.md). Neither is in backups. */
import { defineNoun } from "../../kernel/noun.ts";
import { alertExpiry, alertRules, silenceRules } from "./decide.ts";
import { alertEvents, silenceEvents } from "./events.ts";
import { alertRoutes } from "./routes.ts";
import { alerts, evolveAlert, evolveSilence, silences } from "./state.ts";

export const alert = defineNoun({
  ...alerts,
  events: alertEvents,
  commands: alertRules,
  evolve: evolveAlert,
  routes: [alertRoutes],
  controller: alertExpiry,
});

export const silence = defineNoun({ ...silences, events: silenceEvents, commands: silenceRules, evolve: evolveSilence });
