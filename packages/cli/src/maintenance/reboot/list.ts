import type { RebootSummary } from "@aether/core/internal/maintenance/reboot/routes";
import type { Run } from "../../base/terminal/command.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { readReboots, withReboots } from "./follow.ts";

const columns: readonly Column<RebootSummary>[] = [
  { title: "REBOOT", cell: ({ id }) => id },
  { title: "STATE", cell: ({ state }) => state },
  { title: "DONE", cell: ({ done, total }) => `${done}/${total}` },
  { title: "REQUESTED", cell: ({ requested }) => momentText(requested.at) },
  { title: "BY", cell: ({ requested }) => printable(requested.by), spare: 1 },
  { title: "REASON", cell: ({ why, reason }) => printable(why || reason), long: "cut" },
];

/** `aether reboot list`. */
export const run: Run = (call, shell) =>
  withReboots(call, shell, async (api) => {
    const answer = await readReboots(api);
    printResult(call, shell, answer, renderTable(columns, answer.reboots, false, shell.columns).trimEnd());
  });
