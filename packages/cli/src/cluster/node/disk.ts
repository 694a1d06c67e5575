/** `aether node disk [NODE]`. */
import { clientOf, type Api, type NodeAnswer } from "../../base/context/api.ts";
import { parseNodeFilter, readNodes } from "../../base/nodes/roster.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderOverview, renderParts, type NodeDisks } from "./disk-text.ts";
import { sameNode } from "../../base/members/node-name.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { withConnection } from "../../base/context/connection.ts";

const nodesAtOnce = 8;
const timeoutMsDefault = 360_000;

export const run: Run = (call, shell) => withConnection(call, shell, ({ api }) => showDisks(api, call, shell));

async function showDisks(api: Api, call: Invocation, shell: Shell): Promise<number> {
  const given = call.args["node"];
  const known = (await readNodes(api, parseNodeFilter(call, "all"), true)).nodes;
  const names = given === undefined ? known.filter(keepsFiles).map(({ name }) => name) : [sameNode(given, known)];
  const nodes: NodeDisks[] = [];
  const progress = follow(shell);
  const onWait = (): void => progress.inform(`measuring: ${nodes.length} of ${names.length} nodes are done`);
  const measure = async (name: string) => nodes.push(await measureNode(api, call, name, onWait));
  await sideBySide(names, measure, nodesAtOnce).finally(() => progress.end());
  nodes.sort((a, b) => a.node.localeCompare(b.node, "en", { numeric: true }));
  if (call.output === "json") shell.out(`${JSON.stringify({ nodes })}\n`);
  else shell.out((given === undefined ? renderOverview : renderParts)(nodes, shell.columns));
  const warnings = nodes.flatMap(({ node, faults }) => faults.map((fault) => `warning: ${node}: ${printable(fault)}\n`));
  shell.err(warnings.join(""));
  return warnings.length === 0 ? exit.done : exit.notReady;
}

const keepsFiles = ({ duty, agent }: NodeAnswer): boolean =>
  duty !== "joining" && duty !== "shutting-down" && agent?.observeOnly !== true;

/** A node that is still measuring holds each request for a moment, so the loop needs no pause. */
async function measureNode(api: Api, call: Invocation, node: string, onWait: () => void): Promise<NodeDisks> {
  const deadline = performance.now() + (call.duration("timeout") ?? timeoutMsDefault);
  for (;;) {
    const { isMeasuring, disks, faults } = await clientOf(api).diskContents.ofNode(node, { timeoutMs: 15_000 });
    if (!isMeasuring) return { node, disks, faults };
    if (performance.now() >= deadline) return { node, disks, faults: [...faults, "it is still measuring; run this again"] };
    onWait();
  }
}
