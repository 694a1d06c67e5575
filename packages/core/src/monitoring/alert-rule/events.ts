import * as Schema from "effect/Schema";
import { RuleName } from "../alert/events.ts";
import { Severity } from "../../kernel/finding-shapes.ts";
import { defineEvent } from "../../kernel/define.ts";
import { between, matching } from "../../kernel/fields.ts";
import { ruleMeasureNames } from "../telemetry/measures.ts";
import { Scope } from "../threshold/events.ts";
import { kinds } from "./kinds.ts";

const optional = Schema.optionalKey;
const dayMs = 86_400_000;

/** What an operator has said of a rule. For a built-in one, what differs from it. */
export const RuleSettings = Schema.Struct({
  enabled: optional(Schema.Boolean),
  kind: optional(Schema.Literals(kinds).annotate({ expected: `one of ${kinds.join(", ")}` })),
  measure: optional(Schema.Literals(ruleMeasureNames).annotate({ expected: `one of ${ruleMeasureNames.join(", ")}` })),
  condition: optional(RuleName),
  /** In the measure's unit. Null: no alert of this severity. */
  warning: optional(Schema.NullOr(Schema.Finite)),
  critical: optional(Schema.NullOr(Schema.Finite)),
  band: optional(Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0, { expected: "0 or more" }))),
  overMs: optional(between(20_000, dayMs)),
  severity: optional(Severity),
  forMs: optional(between(0, dayMs)),
  clearMs: optional(between(0, dayMs)),
  scope: optional(Scope),
  subjects: optional(matching(/^[!-~]{1,256}$/, "a name, in which * stands for any text")),
});
export type RuleSettings = typeof RuleSettings.Type;

export const AlertRuleSet = defineEvent({ type: "AlertRuleSet", fields: { settings: RuleSettings } });
export const AlertRuleRemoved = defineEvent({ type: "AlertRuleRemoved", fields: {} });

export const alertRuleEvents = [AlertRuleSet, AlertRuleRemoved];
