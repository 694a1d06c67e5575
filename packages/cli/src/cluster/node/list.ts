import type { NodeAnswer } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import { byNodeName } from "../../base/members/members.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { clearScreen, rowsOnScreen } from "../../base/terminal/screen.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable } from "../../base/terminal/table.ts";
import { contactText, dutyText, nodeColumns } from "./columns.ts";
import { parseNodeFilter, readNodes } from "../../base/nodes/roster.ts";
import { NodeWatch, type NodeChange } from "./watch.ts";
import { findingColumn } from "../../base/placement/text.ts";

/** `aether node list`: the rows, as a quorum confirms them. */
export const run: Run = async (call, shell) => {
  const filter = parseNodeFilter(call, call.text("role") ?? "all");
  const connection = await connect(call, shell);
  try {
    if (call.switched("watch")) await watch(new NodeWatch(connection.api, filter, call.switched("stale")), call, shell);
    else {
      const answer = await readNodes(connection.api, filter, call.switched("stale"));
      shell.out(call.output === "json" ? `${JSON.stringify(answer)}\n` : table(answer.nodes.toSorted(membersFirst), call, shell));
    }
    return exit.done;
  } finally {
    connection.close();
  }
};

const membersFirst = (a: NodeAnswer, b: NodeAnswer): number =>
  Number(a.member === 0) - Number(b.member === 0) || byNodeName(a.name, b.name);

/** DUTY and CONTACT tell the trouble of the other nodes. A watch does not hear of findings, so it shows none. */
const listColumns = (nodes: readonly NodeAnswer[], call: Invocation) =>
  call.switched("watch") ? nodeColumns : [...nodeColumns, findingColumn(nodes.filter(isWell))];

const table = (nodes: readonly NodeAnswer[], call: Invocation, shell: Shell): string =>
  renderTable(listColumns(nodes, call), nodes, call.output === "wide", shell.columns);

/** Until Ctrl-C. */
async function watch(list: NodeWatch, call: Invocation, shell: Shell): Promise<void> {
  const lineOf = changeLines(call.output === "wide");
  for await (const changes of list.changes((text) => shell.err(`note: ${text}\n`))) {
    if (call.output === "json") shell.out(changes.map((change) => `${JSON.stringify(change)}\n`).join(""));
    else if (shell.outIsTerminal) shell.out(clearScreen + renderScreen([...list.nodes.values()], call, shell));
    else shell.out(changes.toSorted(membersFirst).map(lineOf).join(""));
    await shell.drained();
  }
}

const isWell = (node: NodeAnswer): boolean => dutyText(node) === "on-duty" && contactText(node) === "reachable";

/** When not all fit, those that need attention come first. */
function renderScreen(nodes: readonly NodeAnswer[], call: Invocation, shell: Shell): string {
  const sorted = nodes.toSorted(membersFirst);
  const room = rowsOnScreen(shell);
  const well = sorted.filter(isWell);
  const shown = nodes.length <= room ? sorted : [...sorted.filter((node) => !isWell(node)), ...well].slice(0, room);
  const hidden = nodes.length <= room ? "" : `; ${nodes.length - room} not shown`;
  return `${table(shown, call, shell)}${counted(nodes.length, "node")}, ${well.length} on duty and reachable${hidden}\n`;
}

/** A change that no column shows gets no line. */
function changeLines(wide: boolean): (node: NodeChange) => string {
  const columns = nodeColumns.filter((column) => wide || column.wide !== true);
  const printed = new Map<string, string>();
  return (node) => {
    const text = columns
      .map(({ cell }) => cell(node))
      .join("  ")
      .trimEnd();
    if (node.change === "changed" && printed.get(node.name) === text) return "";
    if (node.change === "removed") printed.delete(node.name);
    else printed.set(node.name, text);
    return `${momentText(Date.now())}  ${node.change.padEnd(7)}  ${text}\n`;
  };
}
