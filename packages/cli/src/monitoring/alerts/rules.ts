/** `aether alert rule list|set|remove`. */
import { randomUUID } from "node:crypto";
import { RuleName } from "@aether/core/internal/monitoring/alert/events";
import type { RuleSettings } from "@aether/core/internal/monitoring/alert-rule/events";
import { kinds, settingsOfKind } from "@aether/core/internal/monitoring/alert-rule/kinds";
import type { RuleShown } from "@aether/core/internal/monitoring/alert-rule/routes";
import { isPercent } from "@aether/core/internal/monitoring/alert-rule/wording";
import { thresholdOf } from "@aether/core/internal/cluster/setting/thresholds";
import { ruleMeasureNames } from "@aether/core/internal/monitoring/telemetry/measures";
import { spanText } from "@aether/core/internal/kernel/text/span-text";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readQuery } from "../../base/terminal/stale.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { parseName } from "../../workloads/tenancy/change.ts";
import { didYouMean, hinted, nearRule } from "./near-names.ts";
import { parseScope } from "./scope.ts";
import { withAlerts } from "./with-alerts.ts";

const help = "see: aether alert rule set --help";
const numberFlags = ["warning", "critical", "band"];

function stateText({ effective, builtIn, version }: RuleShown): string {
  if (effective.enabled === false) return "off";
  if (!builtIn) return "own";
  return version === 0 ? "default" : "changed";
}

const columns: readonly Column<RuleShown>[] = [
  { title: "RULE", cell: ({ name }) => name },
  { title: "STATE", cell: stateText },
  { title: "SEVERITY", cell: ({ severities }) => (severities.length > 1 ? "both" : severities.join("")), spare: 1 },
  { title: "FOR", cell: ({ effective: { forMs = 0 } }) => spanText(forMs) },
  { title: "CLEAR", cell: ({ effective: { clearMs = 0 } }) => spanText(clearMs), wide: true },
  { title: "BAND", cell: ({ effective: { band } }) => String(band ?? "-"), wide: true },
  { title: "FIRING", cell: ({ firing }) => String(firing), right: true, spare: 2 },
  { title: "FIRES WHEN", cell: ({ about }) => printable(about), long: "wrap" },
];

const readRules = async (api: Api): Promise<readonly RuleShown[]> => (await clientOf(api).alertRules.list()).rules;

export const list = withAlerts(async (api, call, shell) => {
  const answer = await clientOf(api).alertRules.list({ query: readQuery(call) });
  printResult(call, shell, answer, renderTable(columns, answer.rules, call.output === "wide", shell.columns).trimEnd());
  return exit.done;
});

export const set = withAlerts(async (api, call, shell) => {
  const name = parseName(call, RuleName);
  const changes = parseChanges(call);
  const rules = await readRules(api);
  const before = rules.find((rule) => rule.name === name);
  const { kind } = changes;
  if (before === undefined && kind === undefined) {
    const hint = didYouMean(name, rules) ?? `a new one needs one of ${kinds.map((one) => `--${one}`).join(", ")}`;
    throw new Failure(exit.notFound, `there is no alert rule ${name}`, hint);
  }
  // Some built-in rules take their levels from `aether alert threshold`. The cluster refuses levels for those, and says where they are set.
  const goesByThresholds = thresholdOf(`${name}_warning`) !== undefined;
  refuseUnclearUnits(call, changes["measure"] ?? before?.effective.measure, goesByThresholds ? ["band"] : numberFlags);
  // Another kind drops the settings that it does not have.
  const isKept = (key: string): boolean =>
    kind === undefined || settingsOfKind[kind].includes(key) || !Object.values(settingsOfKind).flat().includes(key);
  const body = { ...Object.fromEntries(Object.entries(before?.settings ?? {}).filter(([key]) => isKept(key))), ...changes };
  const { index } = await clientOf(api).alertRules.set(name, {
    body,
    ifVersion: before?.version ?? 0,
    idempotencyKey: randomUUID(),
  });
  const rule = (await readRules(api)).find((one) => one.name === name);
  const { enabled, forMs = 0 } = rule?.effective ?? {};
  const words =
    enabled === false ? "is off" : `fires ${forMs === 0 ? "" : `after ${spanText(forMs)} `}when ${printable(rule?.about ?? "")}`;
  printResult(call, shell, { ...rule, index }, `rule ${name} ${words}`);
  return exit.done;
});

export const remove = withAlerts(async (api, call, shell) => {
  const name = parseName(call, RuleName);
  const { index } = await clientOf(api)
    .alertRules.remove(name, once())
    .catch(hinted(() => nearRule(api, `${name}:*`)));
  const builtIn = (await readRules(api)).some((rule) => rule.name === name);
  printResult(call, shell, { name, builtIn, index }, `rule ${name} ${builtIn ? "has its defaults again" : "is removed"}`);
  return exit.done;
});

/** The settings that the flags change. A key whose value is undefined removes that setting. */
function parseChanges(call: Invocation): Record<string, unknown> & Pick<RuleSettings, "kind"> {
  // A rule's kind is the flag that says what it watches, such as --above or --condition.
  const [kind, other] = kinds.filter((flag) => call.text(flag) !== undefined);
  if (other !== undefined) throw usage(`--${kind} and --${other} cannot be combined`, "make two rules");
  if (call.switched("on") && call.switched("off")) throw usage("--on and --off cannot be combined", help);
  if ((call.duration("over") ?? Infinity) < 20_000) throw usage("--over is at least 20s", "nodes are measured every 10 s");
  const watched = kind && call.text(kind);
  const scope = parseScope(call);
  const subjects = call.text("subjects");
  const given = {
    ...Object.fromEntries(numberFlags.map((flag) => [flag, parseNumberFlag(call, flag)])),
    ...Object.fromEntries(["over", "for", "clear"].map((flag) => [`${flag}Ms`, call.duration(flag)])),
    severity: call.text("severity"),
    enabled: call.switched("on") || call.switched("off") ? call.switched("on") : undefined,
  };
  const changes = {
    ...Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)),
    ...(kind !== undefined && {
      kind,
      [kind === "condition" ? "condition" : "measure"]: watched === "all" ? undefined : watched,
    }),
    ...(scope !== undefined && { scope: scope.endsWith(":none") ? undefined : scope }),
    ...(subjects !== undefined && { subjects: subjects === "none" ? undefined : subjects }),
  };
  if (Object.keys(changes).length === 0) throw usage("say what to change", help);
  return changes;
}

/** Refuses % for a measure that is not in percent, and a bare 0.8 for one that is: as a threshold that is 80 %, but here 0.8 %. */
function refuseUnclearUnits(call: Invocation, watched: unknown, flags: readonly string[]): void {
  const measure = ruleMeasureNames.find((name) => name === watched);
  if (measure === undefined) return;
  for (const flag of flags) {
    const text = call.text(flag) ?? "";
    if (text.endsWith("%") && !isPercent(measure))
      throw usage(`--${flag} ${text}: ${measure} is not in percent`, "write the number without %");
    const bare = Number(text);
    if (isPercent(measure) && bare > 0 && bare < 1)
      throw usage(
        `--${flag} ${text} is unclear: ${measure} is in percent`,
        `write ${Number(`${text}e2`)}% or ${text}%, whichever you mean`,
      );
  }
}

function parseNumberFlag(call: Invocation, flag: string): number | null | undefined {
  const text = call.text(flag);
  if (text === undefined) return undefined;
  if (text === "none") return flag === "band" ? 0 : null;
  if (/^-?\d{1,9}(?:\.\d{1,9})?%?$/.test(text)) return Number.parseFloat(text);
  throw usage(`--${flag} ${printable(text)}: a number or none is expected`, "percentages go from 0 to 100");
}
