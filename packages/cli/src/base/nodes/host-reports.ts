/** Collects the checks of hosts, and says in short what they have found. */
import { stillInstalling, type CheckName, type HostCheck } from "@aether/core/internal/maintenance/host-check/protocol";
import type { HostReportAnswer } from "@aether/core/internal/maintenance/host-check/routes";
import { clientOf, type Api } from "../context/api.ts";
import { counted } from "../terminal/counted.ts";
import { printable } from "../terminal/printable.ts";
import { waitFor } from "../terminal/wait.ts";

export interface NodeReport extends HostReportAnswer {
  readonly name: string;
}

/** One finding, with all nodes that have it. */
export interface SharedCheck extends HostCheck {
  readonly nodes: readonly string[];
}

/** A check of the preflight, which runs before the host has an agent. */
export interface HostWarning {
  readonly host: string;
  readonly check: string;
}

/** For each check of the preflight that an agent repeats, the agent's name for it. */
const repeatedChecks: Readonly<Record<string, CheckName>> = {
  cgroups: "cgroups",
  containers: "containers",
  rsync: "volume-moves",
};

/** How long bootstrap and `agent join` wait for the checks. */
export const summaryMs = 20_000;
const nodesAtOnce = 32;
/** An agent that is busy or dials again misses a question. */
const silencesMax = 3;
const namesMax = 3;

/** Keeps the order of `names`. */
export async function forEachNode(
  names: readonly string[],
  ask: (name: string) => Promise<HostReportAnswer>,
  report: (text: string) => void,
): Promise<readonly NodeReport[]> {
  const waiting = names.toReversed();
  const reports = new Map<string, NodeReport>();
  const work = async (): Promise<void> => {
    for (let name = waiting.pop(); name !== undefined; name = waiting.pop()) {
      reports.set(name, { name, ...(await ask(name)) });
      if (reports.size < names.length) report(`${reports.size} of ${counted(names.length, "node")}`);
    }
  };
  await Promise.all(Array.from({ length: nodesAtOnce }, work));
  return names.flatMap((name) => reports.get(name) ?? []);
}

/** Asks until the report is complete, or for `withinMs`. With `again` the agent begins a new run. */
export function followCheck(api: Api, name: string, again: boolean, withinMs: number): Promise<HostReportAnswer> {
  let hasAnswered = false;
  let silences = 0;
  return waitFor<HostReportAnswer>({ what: `the host of ${name} is checked`, withinMs, everyMs: 200 }, async () => {
    const report: HostReportAnswer = await clientOf(api).hostChecks.check(name, { body: { again: again && !hasAnswered } });
    hasAnswered ||= report.fault === undefined;
    silences = report.fault === undefined ? 0 : silences + 1;
    if (report.isComplete || silences >= silencesMax) return { ready: report };
    return { waiting: report.fault ?? "its checks run", orElse: report };
  });
}

/** For a new machine, whose agent starts before its packages are there if the mirror is slow. */
export function checkWhenInstalled(
  api: Api,
  name: string,
  withinMs: number,
  report: (text: string) => void,
): Promise<HostReportAnswer> {
  let again = false;
  return waitFor<HostReportAnswer>({ what: `${name} has its packages`, withinMs, everyMs: 5_000, inform: report }, async () => {
    const answer = await followCheck(api, name, again, summaryMs);
    again = true;
    const isInstalling = answer.checks.some(({ found }) => found === stillInstalling.found);
    return isInstalling ? { waiting: `${name} is still installing its packages`, orElse: answer } : { ready: answer };
  });
}

export const isProblem = ({ state }: HostCheck): boolean => state === "failed" || state === "warning";

/** Failures first. */
export function groupChecks(reports: readonly NodeReport[], isShown: (check: HostCheck) => boolean): readonly SharedCheck[] {
  const all = reports.flatMap(({ name: node, checks }) => checks.filter(isShown).map((check) => ({ node, check })));
  const groups = [...Map.groupBy(all, ({ check }) => JSON.stringify(check)).values()];
  return groups
    .flatMap((group) => (group[0] === undefined ? [] : { ...group[0].check, nodes: group.map(({ node }) => node) }))
    .toSorted((a, b) => Number(b.state === "failed") - Number(a.state === "failed"));
}

export const formatNodes = (nodes: readonly string[]): string =>
  nodes.length <= namesMax
    ? nodes.join(", ")
    : `${nodes.slice(0, namesMax - 1).join(", ")} and ${nodes.length - namesMax + 1} more`;

/** As "21 passed, 1 failed, 2 warnings". */
export function formatCounts(reports: readonly NodeReport[]): string {
  const all = reports.flatMap(({ checks }) => checks);
  const count = (wanted: HostCheck["state"]) => all.filter(({ state }) => state === wanted).length;
  const unchecked = reports.filter(({ fault }) => fault !== undefined).length;
  return [
    `${count("passed")} passed`,
    count("failed") > 0 ? `${count("failed")} failed` : [],
    count("warning") > 0 ? counted(count("warning"), "warning") : [],
    count("unknown") > 0 ? `${count("unknown")} unknown` : [],
    unchecked > 0 ? `${counted(unchecked, "node")} not checked` : [],
  ]
    .flat()
    .join(", ");
}

/** The report without the warnings that the preflight has given for its host already, with their remedies. */
export function omitRepeatedWarnings(report: NodeReport, host: string | undefined, warned: readonly HostWarning[]): NodeReport {
  const told = new Set<string | undefined>(warned.filter((each) => each.host === host).map(({ check }) => repeatedChecks[check]));
  return { ...report, checks: report.checks.filter(({ name, state }) => state !== "warning" || !told.has(name)) };
}

/** The lines with which bootstrap and `agent join` end. They count all checks, as `node check` does, and name the findings of `untold`. */
export function formatSummary(reports: readonly NodeReport[], untold = reports): string {
  const findings = groupChecks(untold, isProblem);
  const problems = findings.map(({ name, nodes, state, found }) => {
    const place = reports.length === 1 ? "" : ` on ${formatNodes(nodes)}`;
    return `  ${printable(`${name}${state === "failed" ? " has failed" : ""}${place}: ${found}`)}\n`;
  });
  return `host check: ${formatCounts(reports)}${formatNextStep(reports)}\n${problems.join("")}`;
}

function formatNextStep(reports: readonly NodeReport[]): string {
  const all = reports.flatMap(({ checks }) => checks);
  if (all.some(isProblem)) return "; for the remedies: aether node check";
  return all.some(({ state }) => state === "unknown") ? "; for the details: aether node check" : "";
}
