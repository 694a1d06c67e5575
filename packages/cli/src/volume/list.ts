import { apiPaths } from "@aether/core/api/client-paths";
import type { VolumeShown } from "@aether/core/scheduler/shapes";
import { bytesText } from "@aether/core/text/bytes-text";
import { allItems, type ListRoute } from "../context/list-items.ts";
import type { Run } from "../shell/command.ts";
import { exit } from "../shell/failure.ts";
import { printResult } from "../shell/result.ts";
import { renderTable, type Column } from "../shell/table.ts";
import { withWorkloads } from "../workload/with-workloads.ts";

export const volumesRoute: ListRoute<VolumeShown> = { path: apiPaths.workloads.volumes, name: "volumes", idOf: ({ id }) => id };

const columns: readonly Column<VolumeShown>[] = [
  { title: "ID", cell: ({ id }) => id },
  { title: "NODE", cell: ({ node }) => node },
  { title: "DRIVER", cell: ({ driver }) => driver, spare: 1 },
  { title: "SIZE", cell: ({ sizeBytes }) => bytesText(sizeBytes), right: true },
  { title: "STATE", cell: ({ deleting, inUse }) => (deleting ? "deleting" : inUse ? "in use" : "idle") },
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
    return exit.done;
  });
