/** `aether proposal list`. */
import { idOf } from "@aether/core/internal/sources/object/object";
import type { ProposalSummary } from "@aether/core/internal/sources/proposal/routes";
import { clientOf } from "../../base/context/api.ts";
import { withConnection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

const columns: readonly Column<ProposalSummary>[] = [
  { title: "ID", cell: ({ id }) => id },
  { title: "STATE", cell: ({ state }) => state },
  { title: "AUTHOR", cell: ({ author }) => author },
  { title: "CHANGES", cell: ({ changes }) => changes.map(idOf).join(", ") },
  { title: "MADE", cell: ({ createdAt }) => momentText(createdAt), spare: 1 },
  { title: "ENDED BY", cell: ({ ended }) => ended?.by ?? "-", spare: 2 },
  { title: "REASON", cell: ({ reason }) => printable(reason), wide: true },
];

export const run: Run = async (call, shell) => {
  const { index, proposals: all } = await withConnection(call, shell, ({ api }) => clientOf(api).proposals.list());
  const proposals = all.filter(({ state }) => state === "open" || call.switched("all"));
  const table = renderTable(columns, proposals, call.output === "wide", shell.columns).trimEnd();
  printResult(call, shell, { index, proposals }, proposals.length === 0 ? "no proposal is open" : table);
  return exit.done;
};
