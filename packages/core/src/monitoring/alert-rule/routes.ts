import * as Schema from "effect/Schema";
import { alerts } from "../alert/state.ts";
import { consistency, Count, named, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { RemoveAlertRule, SetAlertRule } from "./commands.ts";
import { RuleSettings } from "./events.ts";
import { alertRuleTable, builtInBehind, listRules, usesThresholds, type Conditions, type Rule } from "./rules.ts";
import { aboutText } from "./wording.ts";

const RuleShown = named(
  "AlertRule",
  Schema.Struct({
    name: Schema.String,
    /** Completes "fires when …". */
    about: Schema.String,
    builtIn: Schema.Boolean,
    /** The severities that it raises. A condition may choose another for a subject. */
    severities: Schema.Array(Schema.String),
    effective: RuleSettings,
    /** What an operator has set, and its version: 0 for nothing. */
    settings: RuleSettings,
    version: Count,
    firing: Count,
  }),
);
export type RuleShown = typeof RuleShown.Type;

const RuleList = named("AlertRules", Schema.Struct({ index: Count, rules: Schema.Array(RuleShown) }));
export type RuleList = typeof RuleList.Type;

const write = { path: "/v1/alert-rules/{name}", roles: ["operator"], params: { name: Schema.String }, success: Written } as const;

export const alertRuleRoutes = (conditions: Conditions) =>
  routeGroup("alertRules", "The rules by which alerts are raised.", {
    list: route({
      method: "GET",
      path: "/v1/alert-rules",
      roles: readers,
      summary: "All rules, the built-in ones too",
      query: consistency,
      success: RuleList,
      read: (world, { index }) => ({ index, rules: listRules(world, conditions).map((rule) => shown(world, conditions, rule)) }),
    }),
    set: route({
      ...write,
      method: "PUT",
      summary: "Declare a rule, or what differs in a built-in one",
      description: "It replaces the settings that were there.",
      payload: RuleSettings,
      command: (_world, { params, payload }) => SetAlertRule.unparsed(params.name, { settings: payload }),
    }),
    remove: route({
      ...write,
      method: "DELETE",
      summary: "Remove a rule, or give a built-in one its defaults",
      command: (_world, { params }) => RemoveAlertRule.unparsed(params.name, {}),
    }),
  });

function shown(world: World, conditions: Conditions, rule: Rule): RuleShown {
  const { name, ...effective } = rule;
  const { row: settings = {}, version = 0 } = world.get(alertRuleTable, name) ?? {};
  const levels = (["warning", "critical"] as const).filter((level) => usesThresholds(name) || typeof rule[level] === "number");
  return {
    name,
    about: aboutText(rule, conditions),
    builtIn: builtInBehind(conditions, name, settings) !== undefined,
    severities: levels.length > 0 ? levels : [rule.severity ?? conditions.get(rule.condition ?? "")?.severity ?? "warning"],
    effective,
    settings,
    version,
    firing: world.countBy(alerts, "firing", name),
  };
}
