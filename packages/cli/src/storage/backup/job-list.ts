import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";
import { nameFor } from "../../base/terminal/command.ts";
import { withBackups } from "./api.ts";
import { activityText } from "./text.ts";

const jobsRoute = listRoute("volumeBackups", "jobs", "jobs", ({ id }) => id);

const columns: readonly Column<JobShown>[] = [
  { title: "ID", cell: shownVolumeName },
  { title: "KIND", cell: ({ task }) => task.kind },
  { title: "STATE", cell: ({ state }) => state },
  { title: "NODE", cell: ({ node }) => node ?? "-", spare: 2 },
  { title: "REQUESTED", cell: ({ requestedAt }) => momentText(requestedAt), spare: 1 },
  { title: "DUE", cell: ({ dueAt }) => (dueAt === null ? "-" : momentText(dueAt)), wide: true },
  {
    title: "TOOK",
    cell: ({ startedAt, endedAt }) => (startedAt === null || endedAt === null ? "-" : humanDuration(endedAt - startedAt)),
    wide: true,
  },
  { title: "DETAIL", cell: activityText },
];

/** `aether volume job list [VOLUME]`. */
export const run = withBackups(async ({ api, call, shell }) => {
  const name = call.args["volume"];
  const { index, items } = await allItems(api, jobsRoute, { prefix: name && `${name}.` });
  const jobs = items.toSorted((a, b) => a.requestedAt - b.requestedAt);
  const table = renderTable(columns, jobs, call.output === "wide", shell.columns).trimEnd();
  printResult(
    call,
    shell,
    { index, jobs },
    jobs.length > 0 ? table : `there are no jobs${name === undefined ? "" : ` of ${nameFor(call, name)}`}`,
  );
});
