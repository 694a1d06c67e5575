import { declaredBackup } from "../../kernel/declared-backup.ts";
import { defineNoun, type Noun } from "../../kernel/noun.ts";
import { alertRuleRules } from "./decide.ts";
import { alertRuleEvents, AlertRuleRemoved, AlertRuleSet, RuleSettings } from "./events.ts";
import { alertRuleRoutes } from "./routes.ts";
import { alertRuleTable, collectConditions } from "./rules.ts";

/** `nouns`: those whose conditions are its built-in rules. */
export function alertRuleNoun(nouns: readonly Noun[]): Noun {
  const conditions = collectConditions(nouns);
  return defineNoun({
    ...alertRuleTable,
    events: alertRuleEvents,
    commands: alertRuleRules(conditions),
    evolve: (_row, event) => (event.type === "AlertRuleSet" ? event.settings : undefined),
    routes: [alertRuleRoutes(conditions)],
    backup: declaredBackup(
      "alert-rules",
      RuleSettings,
      (id, settings) => AlertRuleSet.of(id, { settings }),
      (id) => [AlertRuleRemoved.of(id, {})],
    ),
  });
}
