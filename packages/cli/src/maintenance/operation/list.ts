import type { OperationSummary } from "@aether/core/internal/maintenance/operation/routes";
import { clientOf } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

const columns: readonly Column<OperationSummary>[] = [
  { title: "OPERATION", cell: ({ id }) => id },
  { title: "KIND", cell: ({ kind }) => kind },
  { title: "STATE", cell: ({ state }) => state },
  { title: "DONE", cell: ({ counts, total }) => `${counts.done}/${total}` },
  { title: "REQUESTED", cell: ({ requested }) => momentText(requested.at), spare: 1 },
  { title: "BY", cell: ({ requested }) => printable(requested.by), spare: 2 },
  {
    title: "ABOUT",
    cell: ({ title, why, reason }) => printable([title, why || reason].filter(Boolean).join(": ")),
    long: "cut",
    narrowsFirst: true,
  },
];

/** `aether operation list`. */
export const run: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const kind = call.text("kind");
    const answer = await clientOf(api).operations.list({ query: kind === undefined ? {} : { kind } });
    printResult(call, shell, answer, renderTable(columns, answer.operations, false, shell.columns).trimEnd());
  });
