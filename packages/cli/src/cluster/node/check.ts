/** `aether node check [NODE]`. With `--fix` it checks, shows a plan, asks, lets the agents carry the plan out, and shows their new checks. */
import { stepText, type FixStep, type HostCheck } from "@aether/core/internal/maintenance/host-check/protocol";
import type { HostReportAnswer } from "@aether/core/internal/maintenance/host-check/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { readNode } from "../../base/members/row.ts";
import {
  followCheck,
  forEachNode,
  formatCounts,
  formatNodes,
  groupChecks,
  isProblem,
  type NodeReport,
  type SharedCheck,
} from "../../base/nodes/host-reports.ts";
import { parseNodeFilter, readActiveAgents } from "../../base/nodes/roster.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withConnection } from "../../base/context/connection.ts";

/** The steps of each node that has some. */
type Plan = ReadonlyMap<string, readonly FixStep[]>;

const checkMs = 120_000;
const fixMs = 1_800_000;
const colours = { passed: "green", absent: "dim", unknown: "dim", warning: "yellow", failed: "red" } as const;

export const run: Run = (call, shell) => {
  if (call.switched("dry-run") && !call.switched("fix")) throw usage("--dry-run needs --fix", "a check alone changes nothing");
  const only = call.texts("only");
  const narrow = (report: NodeReport): NodeReport => ({
    ...report,
    checks: report.checks.filter(({ name }) => only.length === 0 || only.includes(name)),
  });
  const use = async ({ api }: { readonly api: Api }): Promise<number> => {
    const names = await chooseNodes(api, call);
    const check = (name: string) => followCheck(api, name, true, call.duration("timeout") ?? checkMs);
    const found = (await withProgress(shell, "checking", names, check)).map(narrow);
    const plan = planFix(found, only);
    const reports = call.switched("fix") ? (await fix(api, call, shell, found, plan)).map(narrow) : found;
    if (call.output === "json") {
      const planned = [...plan].map(([node, steps]) => ({ node, steps }));
      shell.out(`${JSON.stringify({ nodes: reports, ...(call.switched("fix") && { plan: planned }) })}\n`);
    } else shell.out(render(reports, call, shell, !call.switched("fix") && plan.size > 0));
    return exitCodeOf(reports);
  };
  return withConnection(call, shell, use);
};

async function chooseNodes(api: Api, call: Invocation): Promise<readonly string[]> {
  const given = call.args["node"];
  if (given !== undefined) {
    const { name, agent } = await readNode(api, await nodeNamed(api, given));
    if (agent?.left === false && !agent.revoked) return [name];
    throw new Failure(exit.notFound, `node ${name} has no agent that could check its host`, `aether node show ${name}`);
  }
  const nodes = await readActiveAgents(api, parseNodeFilter(call, "agent"));
  const names = nodes.filter(({ agent }) => agent?.observeOnly !== true).map(({ name }) => name);
  if (names.length > 0) return names;
  throw new Failure(exit.notFound, "no agent was found that could check its host", "aether node list --role agent");
}

async function withProgress(
  shell: Shell,
  verb: string,
  names: readonly string[],
  ask: (name: string) => Promise<HostReportAnswer>,
): Promise<readonly NodeReport[]> {
  const progress = follow(shell);
  progress.inform(`${verb} ${formatNodes(names)}`);
  try {
    return await forEachNode(names, ask, (text) => void (shell.errIsTerminal && progress.inform(`${verb}: ${text}`)));
  } finally {
    progress.end();
  }
}

/** An optional feature that is absent is installed only if `--only` names it. */
function planFix(reports: readonly NodeReport[], only: readonly string[]): Plan {
  const isWanted = (check: HostCheck): boolean => isProblem(check) || only.includes(check.name);
  const entries = reports.map(({ name, checks }) => {
    const steps = checks.filter(isWanted).flatMap((check) => check.fix ?? []);
    return [name, [...new Map(steps.map((step) => [stepText(step), step])).values()]] as const;
  });
  return new Map(entries.filter(([, steps]) => steps.length > 0));
}

/** A report does not tell why a check proposes no fix, so the text names every possible reason. */
export function whyNoPlan(checks: readonly HostCheck[]): string {
  const reach = "--fix never changes the firmware, the kernel, the firewall or the swap, and needs a root agent with apt or dnf";
  if (checks.some(isProblem)) return `there is nothing that --fix can do, so carry out the remedies yourself\nnote: ${reach}`;
  if (!checks.some(({ state }) => state === "absent")) return "no check has found anything to fix";
  return "no check has found anything to fix; an absent feature needs --only CHECK, and a root agent with apt or dnf";
}

/** Resolves with the reports as they are afterwards. */
async function fix(
  api: Api,
  call: Invocation,
  shell: Shell,
  found: readonly NodeReport[],
  plan: Plan,
): Promise<readonly NodeReport[]> {
  if (plan.size === 0) {
    shell.err(`${whyNoPlan(found.flatMap(({ checks }) => checks))}\n`);
    return found;
  }
  const alike = Map.groupBy(plan, ([, steps]) => steps.map(stepText).join(", "));
  const lines = [...alike].map(([steps, entries]) => `  on ${entries.map(([node]) => node).join(", ")}: ${printable(steps)}\n`);
  shell.err(`plan:\n${lines.join("")}`);
  if (call.switched("dry-run")) {
    shell.err("nothing was changed; to carry the plan out, leave out --dry-run\n");
    return found;
  }
  await confirm(shell, `this changes ${counted(plan.size, "host")}`, call.switched("yes"));
  const fixNode = async (name: string) => {
    const begun = await clientOf(api).hostChecks.fix(name, { body: { steps: plan.get(name) ?? [] } });
    return begun.fault === undefined ? followCheck(api, name, false, call.duration("timeout") ?? fixMs) : begun;
  };
  const fixed = await withProgress(shell, "fixing", [...plan.keys()], fixNode);
  const byName = new Map(fixed.map((report) => [report.name, report]));
  return found.map((report) => byName.get(report.name) ?? report);
}

/** One node gets a row for each check. Several get one for each finding that needs attention, unless the output is wide. */
function render(reports: readonly NodeReport[], call: Invocation, shell: Shell, canFix: boolean): string {
  const [single] = reports.length === 1 ? reports : [];
  const showsAll = call.output === "wide" || call.texts("only").length > 0;
  const rows =
    single?.checks.map((check) => ({ ...check, nodes: [single.name] })) ??
    groupChecks(reports, (check) => showsAll || isProblem(check) || check.state === "unknown");
  const columns: readonly Column<SharedCheck>[] = [
    { title: "CHECK", cell: ({ name }) => printable(name) },
    { title: "RESULT", cell: ({ state }) => shell.paint(colours[state], state) },
    ...(single === undefined
      ? [{ title: "NODES", cell: ({ nodes }: SharedCheck) => (showsAll ? nodes.join(",") : formatNodes(nodes)) }]
      : []),
    { title: "DETAIL", cell: formatDetail, long: "wrap" },
  ];
  // In a pipe a remedy stays on one line.
  const room = shell.outIsTerminal ? shell.columns : undefined;
  const table = rows.length === 0 ? "" : `${renderTable(columns, rows, call.output === "wide", room)}\n`;
  const notes = reports.flatMap((report) => describeFault(report)?.concat("\n") ?? []);
  const again = ["aether node check", call.args["node"] ?? [], "--fix", call.texts("only").map((name) => `--only ${name}`)];
  const next = canFix ? `; to install what is missing: ${again.flat().join(" ")}` : "";
  return `${table}${notes.join("")}${single?.name ?? counted(reports.length, "node")}: ${formatCounts(reports)}${next}\n`;
}

const formatDetail = ({ found, remedy }: HostCheck): string =>
  printable(found) + (remedy === undefined ? "" : `\nremedy: ${printable(remedy)}`);

function describeFault({ name, fault, fix: outcome, isComplete }: NodeReport): string | undefined {
  if (fault !== undefined) return `${name} was not checked: ${printable(fault)}`;
  if (outcome?.state === "failed") return `the fix of ${name} has failed: ${printable(outcome.why ?? "")}`;
  return isComplete ? undefined : `${name} has not finished in time, and goes on; ask again: aether node check ${name}`;
}

function exitCodeOf(reports: readonly NodeReport[]): number {
  const hasFailed = (report: NodeReport) =>
    report.fix?.state === "failed" || report.checks.some(({ state }) => state === "failed");
  if (reports.some(hasFailed)) return exit.failed;
  return reports.every(({ isComplete, fault }) => isComplete && fault === undefined) ? exit.done : exit.notReady;
}
