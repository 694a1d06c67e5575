/** The noun `upgrade`; the id is the cluster's name. It is in no backup: a restore changes no member's release. */
import { defineNoun } from "../../kernel/noun.ts";
import { upgradeStopped } from "./conditions.ts";
import { upgradeRules } from "./decide.ts";
import { upgradeEvents } from "./events.ts";
import { upgradeRoutes, bundleRoutes } from "./routes.ts";
import { evolveUpgrade, upgrades } from "./state.ts";

export const upgrade = defineNoun({
  ...upgrades,
  events: upgradeEvents,
  commands: upgradeRules,
  evolve: evolveUpgrade,
  routes: [upgradeRoutes, bundleRoutes],
  conditions: [upgradeStopped],
});
