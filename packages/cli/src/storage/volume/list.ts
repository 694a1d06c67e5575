import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { CatalogShown } from "@aether/core/internal/storage/backup/shapes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { allItems } from "../../base/context/list-items.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { withWorkloads } from "../../workloads/workload/with-workloads.ts";
import { stateText, volumesRoute } from "../../base/placement/volumes.ts";
import { readCatalogs } from "./backup-api.ts";
import { warningsOf } from "./backup-text.ts";
import { mayLoseCell } from "./may-lose.ts";
import { usageText } from "./usage-text.ts";
import { nameCell } from "@aether/core/internal/workloads/names/words";

type Row = VolumeShown & { readonly backup: CatalogShown | null };

const columns = (rows: readonly Row[]): readonly Column<Row>[] => [
  { title: "ID", cell: nameCell(rows, ({ id }) => id) },
  { title: "NODE", cell: ({ node }) => node || "-" },
  { title: "DRIVER", cell: ({ driver }) => driver, spare: 1 },
  { title: "SIZE", cell: ({ sizeBytes }) => bytesText(sizeBytes), right: true },
  { title: "STATE", cell: stateText },
  {
    title: "REPLICA",
    cell: ({ replication, copies }) =>
      copies
        ?.slice(1)
        .map(({ node }) => node)
        .join() ?? (replication === null ? "-" : (replication.node ?? "none")),
  },
  { title: "MAY LOSE", cell: (volume) => mayLoseCell(volume, volume.backup) },
  { title: "USED", cell: (volume) => usageText(volume) ?? "-", right: true },
  { title: "LAST BACKUP", cell: ({ backup }) => backup?.backups.map(({ at }) => momentText(at)).at(-1) ?? "-", spare: 2 },
  { title: "SNAPSHOTS", cell: ({ backup }) => String(backup?.snapshots.length ?? 0), right: true, wide: true },
  { title: "TENANT", cell: ({ tenant }) => tenant ?? "-", wide: true },
];

/** `aether volume list [WORKLOAD]`. */
export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api }) => {
    const name = call.args["workload"];
    const prefix = name && `${name}.`;
    const [{ index, items: found }, catalogs] = await Promise.all([
      allItems(api, volumesRoute, { prefix }),
      readCatalogs(api, prefix),
    ]);
    const items = found.map((volume) => ({ ...volume, backup: catalogs.get(volume.id) ?? null }));
    const table = renderTable(columns(items), items, call.output === "wide", shell.columns).trimEnd();
    printResult(
      call,
      shell,
      { index, volumes: items },
      items.length === 0 ? `there are no volumes${name === undefined ? "" : ` of ${name}`}` : table,
    );
    for (const { id, replication } of items) if (replication?.fault != null) shell.err(`warning: ${id}: ${replication.fault}\n`);
    for (const catalog of catalogs.values()) shell.err(warningsOf(catalog));
    return exit.done;
  });
