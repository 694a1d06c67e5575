import type { WorkloadSummary } from "@aether/core/internal/workloads/workload/shapes";
import { allItems } from "../../base/context/list-items.ts";
import { changeLines, poll } from "../../base/context/poll.ts";
import { withStaleReads } from "../../base/context/stale-reads.ts";
import { labelsText } from "../../base/nodes/profile.ts";
import { workloadsRoute } from "../../base/placement/read.ts";
import { ageText, paintState, reasonsText, findingColumn } from "../../base/placement/text.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit } from "../../base/terminal/failure.ts";
import { clearScreen, rowsOnScreen } from "../../base/terminal/screen.ts";
import type { Paint, Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withWorkloads } from "./with-workloads.ts";
import { nameCell, shownName } from "@aether/core/internal/workloads/names/words";
import { shownState } from "@aether/core/internal/monitoring/finding/shown-state";

type List = readonly WorkloadSummary[];

/** `aether workload list`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async (connection) => {
    const api = withStaleReads(connection.api, shell);
    const where = { removed: call.switched("removed") ? "true" : undefined, tenant: call.text("tenant") };
    const read = () => allItems(api, workloadsRoute, { where, stale: call.switched("stale") });
    if (call.switched("watch")) return watch(async () => (await read()).items, call, shell);
    const { index, items } = await read();
    const mark = api.isStale() || call.switched("stale") ? { stale: true } : {};
    if (call.output === "json") shell.out(`${JSON.stringify({ index, ...mark, workloads: items })}\n`);
    else shell.out(items.length === 0 ? "there are no workloads; see: aether run --help\n" : table(items, call, shell));
    return exit.done;
  });

const readyText = ({ ready, desired }: WorkloadSummary): string => (desired === 0 ? "-" : `${ready}/${desired}`);

const lastRun = ({ state, outcome }: WorkloadSummary) => (state === "scheduled" ? outcome : null);

const columns = (list: List, paint: Paint): readonly Column<WorkloadSummary>[] => [
  { title: "NAME", cell: nameCell(list, ({ name }) => name), long: "cut" },
  { title: "TYPE", cell: ({ type }) => type, spare: 1 },
  { title: "KIND", cell: ({ kind }) => kind, spare: 3 },
  { title: "STATE", cell: (one) => paintState(shownState(one), paint) },
  {
    title: "LAST RUN",
    cell: (one) => {
      const last = lastRun(one);
      return last === null ? "-" : paintState(last, paint);
    },
    wide: list.every((one) => lastRun(one) === null),
  },
  { title: "READY", cell: readyText, right: true },
  { title: "NODE", cell: nodeText, spare: 2 },
  { title: "ADDRESS", cell: ({ address, isAddressPrivate }) => (isAddressPrivate ? `${address} (private)` : (address ?? "-")) },
  { title: "CHANGED", cell: ({ since }) => ageText(since), right: true, wide: true },
  { title: "TENANT", cell: ({ tenant }) => tenant ?? "-", wide: true },
  { title: "LABELS", cell: ({ labels }) => labelsText(labels), wide: true },
  { title: "WAITING", cell: ({ waiting }) => (waiting === null ? "" : reasonsText(waiting)), wide: true },
  findingColumn(list),
];

function nodeText({ node, desired }: List[number]): string {
  if (node === null) return "-";
  return desired > 1 ? `${node}, …` : node;
}

const table = (list: List, call: Invocation, shell: Shell): string =>
  renderTable(columns(list, shell.paint), list, call.output === "wide", shell.columns);

async function watch(read: () => Promise<List>, call: Invocation, shell: Shell): Promise<number> {
  for await (const { now, before = [] } of poll(shell, read)) {
    if (call.output === "json" || !shell.outIsTerminal) shell.out(changeLines(before, now, cellsOf, call.output === "json"));
    else shell.out(clearScreen + renderScreen(now, call, shell));
  }
  return exit.done;
}

const needsAttention = (one: WorkloadSummary): number =>
  Number(["waiting", "degraded", "failed", "failing"].includes(lastRun(one) ?? shownState(one)));

function renderScreen(list: List, call: Invocation, shell: Shell): string {
  const room = rowsOnScreen(shell);
  if (list.length <= room) return `${table(list, call, shell)}${counted(list.length, "workload")}\n`;
  const shown = list.toSorted((a, b) => needsAttention(b) - needsAttention(a)).slice(0, room);
  return `${table(shown, call, shell)}${list.length} workloads; ${list.length - room} not shown\n`;
}

const cellsOf = (one: WorkloadSummary): readonly string[] =>
  [shownName(one.name, one.fullName), one.state, lastRun(one) ?? [], readyText(one), one.node ?? "-", one.address ?? "-"].flat();
