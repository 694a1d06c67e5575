/** The alert rules in effect: the built-in ones with operators' changes, and the operators' own rules. */
import { members } from "../../cluster/member/state.ts";
import type { Condition } from "../../kernel/condition.ts";
import type { Noun } from "../../kernel/noun.ts";
import type { Table, World } from "../../kernel/world.ts";
import type { RuleSettings } from "./events.ts";
import type { Kind } from "./kinds.ts";
import { reportedConditions, type ReportedCondition } from "./member-faults.ts";

export const alertRuleTable: Table<RuleSettings> = { name: "alert-rule" };

export interface Rule extends RuleSettings {
  readonly name: string;
  readonly enabled: boolean;
  readonly kind: Kind;
  readonly forMs: number;
  readonly clearMs: number;
}

/** By name. */
export type Conditions = ReadonlyMap<string, (Condition | ReportedCondition) & { readonly noun: string }>;

export function collectConditions(nouns: readonly Noun[]): Conditions {
  const all = [
    ...nouns.flatMap(({ name: noun, conditions = [] }) => conditions.map((condition) => ({ ...condition, noun }))),
    ...reportedConditions.map((condition) => ({ ...condition, noun: members.name })),
  ];
  return new Map(all.map((condition) => [condition.name, condition]));
}

const minuteMs = 60_000;

/** Whether the rule takes its levels from the thresholds `NAME_warning` and `NAME_critical`. */
export const usesThresholds = (name: string): boolean => name === "cpu" || name === "memory" || name === "disk";

const measured = new Map<string, RuleSettings>([
  ["cpu", { kind: "above", measure: "cpu", band: 5, forMs: 15 * minuteMs, clearMs: 5 * minuteMs }],
  ["memory", { kind: "above", measure: "memory", band: 5, forMs: 10 * minuteMs, clearMs: 2 * minuteMs }],
  ["disk", { kind: "above", measure: "disk", band: 2, forMs: 5 * minuteMs }],
  ["disk-filling", { kind: "rises", measure: "disk", warning: 20, overMs: 30 * minuteMs, band: 5, forMs: 5 * minuteMs }],
  ["disk-failing", { kind: "above", measure: "failingDisks", critical: 1, forMs: minuteMs }],
  ["disk-worn", { kind: "above", measure: "wear", warning: 90, forMs: minuteMs }],
  ["route-failing", { kind: "above", measure: "errors", critical: 50, band: 20, forMs: 15_000, clearMs: 0 }],
  ["telemetry-absent", { kind: "absent", severity: "warning", forMs: 5 * minuteMs }],
]);

export const builtInOf = (conditions: Conditions, name: string): RuleSettings | undefined =>
  conditions.has(name) ? { kind: "condition", condition: name } : measured.get(name);

export const watchesOther = (builtIn: RuleSettings, settings: RuleSettings): boolean =>
  (["kind", "measure", "condition"] as const).some((key) => key in settings && settings[key] !== builtIn[key]);

/** An operator's rule from before a release took its name for a built-in one stays the operator's. */
export function builtInBehind(conditions: Conditions, name: string, stored: RuleSettings = {}): RuleSettings | undefined {
  const builtIn = builtInOf(conditions, name);
  return builtIn === undefined || watchesOther(builtIn, stored) ? undefined : builtIn;
}

export function ruleFrom(conditions: Conditions, name: string, settings: RuleSettings = {}): Rule {
  const { kind = "condition", ...given } = { ...builtInBehind(conditions, name, settings), ...settings };
  const forMs = conditions.get(given.condition ?? "")?.forMs ?? 5 * minuteMs;
  return { name, enabled: true, kind, forMs, clearMs: kind === "condition" ? 0 : minuteMs, ...given };
}

/** Ascending by name, with those that are off. */
export function listRules(world: World, conditions: Conditions): readonly Rule[] {
  const names = new Set([...conditions.keys(), ...measured.keys(), ...Array.from(world.all(alertRuleTable), ({ id }) => id)]);
  return [...names].toSorted().map((name) => ruleFrom(conditions, name, world.get(alertRuleTable, name)?.row));
}
