import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { RemoveAlertRule, SetAlertRule } from "./commands.ts";
import { AlertRuleRemoved, AlertRuleSet, type RuleSettings } from "./events.ts";
import { settingsOfKind } from "./kinds.ts";
import {
  alertRuleTable,
  builtInBehind,
  builtInOf,
  ruleFrom,
  usesThresholds,
  watchesOther,
  type Conditions,
  type Rule,
} from "./rules.ts";
import { isTrafficMeasure } from "../telemetry/measures.ts";

const ownRulesMax = 64;
const common = new Set(["enabled", "kind", "forMs", "clearMs", "subjects"]);
const help = "see: aether alert rule set --help";

export const noSuchRule = (name: string): Rejection =>
  reject("not_found", `there is no alert rule ${name}`, "see: aether alert rule list");

export const alertRuleRules = (conditions: Conditions) => [
  SetAlertRule.decidedBy((world, { id, settings }) => {
    const row = world.get(alertRuleTable, id)?.row;
    if (isSameJson(row, settings)) return { events: [] };
    const isOwn = (name: string): boolean => builtInOf(conditions, name) === undefined;
    if (row === undefined && isOwn(id) && [...world.all(alertRuleTable)].filter((one) => isOwn(one.id)).length >= ownRulesMax)
      return reject(
        "too_large",
        `a cluster has at most ${ownRulesMax} rules of its own`,
        "remove one first; see: aether alert rule list",
      );
    return validateRuleChange(conditions, id, settings, row) ?? { events: [AlertRuleSet.of(id, { settings })] };
  }),
  RemoveAlertRule.decidedBy((world, { id }) => {
    if (world.get(alertRuleTable, id) !== undefined) return { events: [AlertRuleRemoved.of(id, {})] };
    if (builtInOf(conditions, id) === undefined) return noSuchRule(id);
    return reject(
      "conflict",
      `rule ${id} is built in, and has its defaults`,
      `to switch it off: aether alert rule set ${id} --off`,
    );
  }),
];

function validateRuleChange(
  conditions: Conditions,
  name: string,
  settings: RuleSettings,
  stored?: RuleSettings,
): Rejection | null {
  const builtIn = builtInBehind(conditions, name, stored);
  if (builtIn === undefined && settings.kind === undefined)
    return reject("not_found", `there is no alert rule ${name}, and a new one must say what it watches`, help);
  if (builtIn !== undefined && watchesOther(builtIn, settings))
    return reject("conflict", `rule ${name} is built in, so it cannot watch something else`, "give your rule another name");
  if (usesThresholds(name) && ("warning" in settings || "critical" in settings))
    return reject(
      "conflict",
      `the levels of rule ${name} are thresholds`,
      `for example: aether thresholds set ${name}_warning 0.8`,
    );
  const fault = findRuleFault(conditions, ruleFrom(conditions, name, settings), settings);
  return fault === null ? null : reject("invalid", `rule ${name}: ${fault}`, help);
}

function findRuleFault(conditions: Conditions, rule: Rule, settings: RuleSettings): string | null {
  const { name, kind, warning = null, critical = null } = rule;
  const foreign = Object.keys(settings).find((key) => !common.has(key) && !settingsOfKind[kind].includes(key));
  if (foreign !== undefined) return `the kind ${kind} has no ${foreign.replace(/Ms$/, "")}`;
  if (kind === "condition")
    return conditions.has(rule.condition ?? "")
      ? null
      : `its condition must be one of ${[...conditions.keys()].toSorted().join(", ")}`;
  if (isTrafficMeasure(rule.measure) && (kind !== "above" || rule.scope !== undefined))
    return `${rule.measure} is a measure of services: use --above, and choose the services with --subjects`;
  if (kind === "absent" || usesThresholds(name)) return null;
  if (rule.measure === undefined) return "it needs a measure";
  if (warning === null && critical === null) return "it needs a level for warning or critical";
  if (warning !== null && critical !== null && (kind === "below" ? warning <= critical : warning >= critical))
    return "a warning must come before its critical";
  return kind === "rises" || kind === "falls" ? rateFault(rule) : null;
}

function rateFault({ overMs, warning, critical }: Rule): string | null {
  if (overMs === undefined) return "it needs the time over which the change is taken (--over)";
  return (warning ?? 1) > 0 && (critical ?? 1) > 0 ? null : "its levels are amounts of change, and must be above 0";
}
