import type { DatabaseShown } from "@aether/core/internal/storage/database/shapes";
import { roundToSeconds } from "@aether/core/internal/storage/backup/point-in-time/plan-text";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { allItems } from "../../base/context/list-items.ts";
import { requireFeature } from "../../base/context/require-feature-level.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { databasesRoute } from "./api.ts";
import { engineText, logWord } from "./text.ts";

const columns: readonly Column<DatabaseShown>[] = [
  { title: "VOLUME", cell: shownVolumeName },
  { title: "ENGINE", cell: engineText },
  { title: "NODE", cell: ({ node }) => node },
  { title: "LOG", cell: logWord },
  { title: "RESTORABLE FROM", cell: ({ spans }) => roundToSeconds(spans).map(({ from }) => momentText(from))[0] ?? "-" },
  { title: "TENANT", cell: ({ tenant }) => tenant ?? "-", wide: true },
];

/** `aether database list`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    await requireFeature(api, "databases", "aether database");
    const { index, items } = await allItems(api, databasesRoute, {});
    const table = renderTable(columns, items, call.output === "wide", shell.columns).trimEnd();
    printResult(call, shell, { index, databases: items }, items.length === 0 ? "no node has found a database" : table);
    return exit.done;
  });
