/** `aether workload top [WORKLOAD]`: what each instance uses. */
import { nameCell } from "@aether/core/internal/workloads/names/words";
import type { InstanceUsageShown } from "@aether/core/internal/scheduling/workload/usage";
import { poll } from "../../base/context/poll.ts";
import { paintState } from "../../base/placement/text.ts";
import { coresText, readUsage, sizeText, usageColumns } from "../../base/placement/usage.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { clearScreen, rowsOnScreen } from "../../base/terminal/screen.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withConnection } from "../../base/context/connection.ts";

const everyMs = 2_000;

/** The largest first, then by name. */
const sortKeys = new Map<string, (row: InstanceUsageShown) => number | null | undefined>([
  ["cpu", (row) => row.usage?.cpuMillis],
  ["memory", (row) => row.usage?.memoryBytes],
  ["disk", (row) => row.usage?.diskBytes],
  ["restarts", (row) => row.restarts],
  ["name", () => 0],
]);

export const run: Run = (call, shell) => {
  const keyOf = sortKeys.get(call.text("sort") ?? "cpu");
  if (keyOf === undefined) throw usage("--sort does not know this key", `write one of ${[...sortKeys.keys()].join(", ")}`);
  const order = (a: InstanceUsageShown, b: InstanceUsageShown): number =>
    (keyOf(b) ?? -1) - (keyOf(a) ?? -1) || a.name.localeCompare(b.name, "en", { numeric: true });
  const only = { workload: call.args["workload"], node: call.text("node") };
  return withConnection(call, shell, async ({ api }) => {
    for await (const { now } of poll(shell, () => readUsage(api, only), everyMs)) {
      shell.out(render(now.toSorted(order), call, shell));
      if (!call.switched("watch")) break;
    }
    return exit.done;
  });
};

function render(rows: readonly InstanceUsageShown[], call: Invocation, shell: Shell): string {
  if (call.output === "json") return `${JSON.stringify({ instances: rows })}\n`;
  const redraws = call.switched("watch") && shell.outIsTerminal;
  const start = redraws ? clearScreen : "";
  if (rows.length === 0)
    return `${start}no instance runs${call.text("node") === undefined ? "; see: aether workload list" : " there; see: aether node list"}\n`;
  const columns: readonly Column<InstanceUsageShown>[] = [
    { title: "INSTANCE", cell: nameCell(rows, ({ name }) => name), long: "cut" },
    { title: "NODE", cell: ({ node }) => node },
    { title: "STATE", cell: ({ state }) => paintState(state, shell.paint), spare: 1 },
    ...usageColumns,
    { title: "RESTARTS", cell: ({ restarts }) => String(restarts), right: true },
    {
      title: "RESERVED",
      cell: ({ reserved }) => `${coresText(reserved.cpuMillis)}, ${sizeText(reserved.memoryBytes)}`,
      spare: 2,
    },
    { title: "PLACEMENT", cell: ({ placement }) => placement, wide: true },
  ];
  const shown = redraws ? rows.slice(0, rowsOnScreen(shell)) : rows;
  const more = shown.length === rows.length ? "" : `… and ${counted(rows.length - shown.length, "more instance")}\n`;
  return start + renderTable(columns, shown, call.output === "wide", shell.columns) + more;
}
