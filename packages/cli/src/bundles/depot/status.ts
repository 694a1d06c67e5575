import { bundleText } from "@aether/core/internal/maintenance/rollout/bundle-text";
import type { NodeRoleAnswer } from "@aether/core/internal/bundles/node-role/routes";
import type { RoleRemovalAnswer } from "@aether/core/internal/bundles/role-removal/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { poll } from "../../base/context/poll.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { factLines } from "../../workloads/workload/spec-text.ts";
import { formatRemoval, unlessMissing } from "./removal-text.ts";
import { blockedText } from "./role-text.ts";
import { withDepot } from "./with-depot.ts";

const route = listRoute("nodeRoles", "list", "nodes", ({ node }) => node);
const removalsRoute = listRoute("roleRemovals", "list", "removals", ({ node }) => node);

const isOpen = ({ state }: RoleRemovalAnswer): boolean => state === "removing" || state === "failed";

/** `aether bundle status [NODE]`. */
export const run: Run = (call, shell) => {
  const node = call.args["node"];
  if (node === undefined && call.switched("watch"))
    throw usage("--watch follows one node", "name it: aether bundle status NODE --watch");
  return withDepot(call, shell, async ({ api }) => {
    if (node === undefined) return printList(api, call, shell);
    const removal = await unlessMissing(clientOf(api).roleRemovals.get(node));
    if (removal !== undefined && (await unlessMissing(clientOf(api).nodeRoles.get(node))) === undefined)
      return printResult(call, shell, removal, formatRemoval(removal));
    if (removal !== undefined && isOpen(removal)) shell.err(`note: ${formatRemoval(removal)}\n`);
    const shown = call.switched("watch") ? await awaitRole(api, node, shell) : await clientOf(api).nodeRoles.get(node);
    printResult(call, shell, shown, formatNode(shown));
    if (call.switched("watch") && shown.state === "failed")
      throw new Failure(exit.failed, `${node} has not installed its role`, "remove the cause; its agent tries again by itself");
  });
};

/** Until the node has installed its role, or has failed to. */
export async function awaitRole(api: Api, node: string, shell: Shell): Promise<NodeRoleAnswer> {
  const progress = follow(shell);
  try {
    for await (const { now } of poll(shell, () => clientOf(api).nodeRoles.get(node))) {
      if (now.state === "installed" || now.state === "failed") return now;
      const last = now.steps.at(-1);
      progress.inform(printable([now.state, now.why || (last === undefined ? [] : `${last.step} is done`)].flat().join(": ")));
    }
    throw new Failure(exit.notReady, `${node} has not installed its role yet`, `see: aether bundle status ${node}`);
  } finally {
    progress.end();
  }
}

async function printList(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const role = call.text("role");
  const { index, items: nodes } = await allItems(api, route, { where: { role } });
  const all = (await allItems(api, removalsRoute, {})).items;
  const removals = all.filter((one) => isOpen(one) && (role === undefined || one.role === role));
  if (call.output !== "json") for (const removal of removals) shell.err(`note: ${formatRemoval(removal)}\n`);
  if (call.output === "json") shell.out(`${JSON.stringify({ index, nodes, removals })}\n`);
  else if (nodes.length > 0) shell.out(renderTable(columns, nodes, call.output === "wide", shell.columns));
  else shell.err("no nodes with a role; to add one: aether agent token create --role-bundle ROLE\n");
}

const columns: readonly Column<NodeRoleAnswer>[] = [
  { title: "NODE", cell: ({ node }) => node },
  { title: "ROLE", cell: ({ role }) => printable(role) },
  { title: "STATE", cell: ({ state }) => state },
  { title: "VERSION", cell: ({ installed }) => printable(installed?.version ?? "-") },
  { title: "DRIFT", cell: ({ driftCount }) => String(driftCount), right: true },
  { title: "NOTE", cell: ({ why, drift }) => printable(why || (drift[0] ?? "-")), long: "cut" },
];

function formatNode({ node, role, state, why, installed, steps, drift, driftCount, blocksNewWork }: NodeRoleAnswer): string {
  const facts = factLines({
    node,
    role,
    state: why === "" ? state : `${state}: ${why}`,
    bundle: installed ? bundleText(installed) : "",
    "new work": blocksNewWork ? blockedText(node) : "",
  });
  const section = (title: string, lines: readonly string[]): string =>
    lines.length === 0 ? "" : `\n${title}\n${lines.map((line) => `  ${printable(line)}\n`).join("")}`;
  const done = steps.map(({ step, text }) => `${step.padEnd(17)}${text}`);
  const more = driftCount > drift.length ? [`and ${driftCount - drift.length} more`] : [];
  return `${facts}${section("First installation", done)}${section("Drift", [...drift, ...more])}`.trimEnd();
}
