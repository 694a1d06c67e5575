import type { VolumeShown } from "@aether/core/scheduler/shapes";
import { bytesText } from "@aether/core/text/bytes-text";
import { spanText } from "@aether/core/text/span-text";
import { allItems } from "../context/list-items.ts";
import type { Run } from "../shell/command.ts";
import { exit } from "../shell/failure.ts";
import { printResult } from "../shell/result.ts";
import { renderTable, type Column } from "../shell/table.ts";
import { withWorkloads } from "../workload/with-workloads.ts";
import { stateText, volumesRoute } from "../placement/volumes.ts";

const columns: readonly Column<VolumeShown>[] = [
  { title: "ID", cell: ({ id }) => id },
  { title: "NODE", cell: ({ node }) => node },
  { title: "DRIVER", cell: ({ driver }) => driver, spare: 1 },
  { title: "SIZE", cell: ({ sizeBytes }) => bytesText(sizeBytes), right: true },
  { title: "STATE", cell: stateText },
  { title: "REPLICA", cell: ({ replication }) => (replication === null ? "-" : (replication.node ?? "none")) },
  {
    title: "MAY LOSE",
    cell: ({ driver, replication }) =>
      driver === "shared" ? "-" : replication?.lossMs == null ? "all" : spanText(replication.lossMs),
  },
  { title: "TENANT", cell: ({ tenant }) => tenant ?? "-", wide: true },
];

/** `aether volume list [WORKLOAD]`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const name = call.args["workload"];
    const { index, items } = await allItems(api, volumesRoute, { prefix: name && `${name}.` });
    const table = renderTable(columns, items, call.output === "wide", shell.columns).trimEnd();
    printResult(
      call,
      shell,
      { index, volumes: items },
      items.length === 0 ? `there are no volumes${name === undefined ? "" : ` of ${name}`}` : table,
    );
    for (const { id, replication } of items) if (replication?.fault != null) shell.err(`warning: ${id}: ${replication.fault}\n`);
    return exit.done;
  });
