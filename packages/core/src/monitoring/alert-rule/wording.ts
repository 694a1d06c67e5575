/** Rules and measures in words. */
import { isTrafficMeasure, type RuleMeasure } from "../telemetry/measures.ts";
import { spanText } from "../../kernel/text/span-text.ts";
import { usesThresholds, type Conditions, type Rule } from "./rules.ts";

const words: Readonly<Record<RuleMeasure, readonly [title: string, unit: string]>> = {
  cpu: ["CPU use", "%"],
  memory: ["memory use", "%"],
  disk: ["disk use", "%"],
  load: ["the load", ""],
  temperature: ["the temperature", " °C"],
  cpuPressure: ["CPU pressure", "%"],
  memoryPressure: ["memory pressure", "%"],
  ioPressure: ["I/O pressure", "%"],
  loadPerCpu: ["the load per CPU", ""],
  steal: ["stolen CPU time", "%"],
  swap: ["swap use", "%"],
  wear: ["disk wear", "%"],
  failingDisks: ["the number of failing disks", ""],
  errors: ["the error rate", "%"],
  latency: ["the 95th percentile of the latency", " ms"],
};

export const isPercent = (measure: RuleMeasure): boolean => words[measure][1] === "%";

const amount = (measure: RuleMeasure, value: number): string => `${Number(value.toFixed(1))}${words[measure][1]}`;

/** The summary of an alert whose measure has crossed a rule's warning or critical level. */
export function breachText({ kind, measure = "cpu", overMs = 0 }: Rule, node: string, value: number, limit: number): string {
  const subject = `${words[measure][0]} of ${node}`;
  const facts = amount(measure, value);
  if (kind === "rises" || kind === "falls")
    return `${subject} has ${kind === "rises" ? "risen" : "fallen"} by ${facts} in ${spanText(overMs)} (limit ${amount(measure, limit)})`;
  return `${subject} has ${kind === "above" ? "reached" : "fallen to"} ${facts} (limit ${amount(measure, limit)})`;
}

export const absenceText = ({ measure }: Rule, node: string): string =>
  `${node} answers, but ${measure === undefined ? "sends no telemetry" : `does not report ${words[measure][0]}`}`;

/** Completes "fires when …". */
export function aboutText(rule: Rule, conditions: Conditions): string {
  const where = [rule.scope, rule.subjects].filter((one) => one !== undefined);
  return `${coreText(rule, conditions)}${where.length === 0 ? "" : `; only ${where.join(", ")}`}`;
}

function coreText(rule: Rule, conditions: Conditions): string {
  const { name, kind, measure = "cpu", overMs = 0 } = rule;
  if (kind === "condition")
    return conditions.get(rule.condition ?? "")?.about ?? `never: there is no condition ${rule.condition}`;
  if (kind === "absent") return absenceText(rule, "a node");
  const levels = usesThresholds(name)
    ? "its threshold"
    : [rule.warning, rule.critical].flatMap((level) => (typeof level === "number" ? amount(measure, level) : [])).join(" or ");
  const verb = { above: "reaches", below: "falls to", rises: "rises by", falls: "falls by" }[kind];
  return `${words[measure][0]}${isTrafficMeasure(measure) ? " of a service" : ""} ${verb} ${levels}${overMs === 0 ? "" : ` in ${spanText(overMs)}`}`;
}
