import type { VmSnapshotShown } from "@aether/core/internal/storage/backup/sets/machine/snapshot-routes";
import { clientOf } from "../../../base/context/api.ts";
import { momentText } from "../../../base/terminal/moment.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { renderTable, type Column } from "../../../base/terminal/table.ts";
import { captureText, withMachine } from "./api.ts";

const columns: readonly Column<VmSnapshotShown>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "INSTANCE", cell: ({ instance }) => instance },
  { title: "TIME", cell: ({ at }) => momentText(at) },
  { title: "VOLUMES", cell: ({ disks }) => disks.join(", "), wide: true },
  { title: "A REVERT CHANGES", cell: ({ changes }) => changes.join(", ") || "-", wide: true },
  {
    title: "HOLDS",
    cell: (each) =>
      each.unusable === null ? `${each.isTemplate ? "a template; " : ""}${captureText(each)}` : `unusable: ${each.unusable}`,
  },
];

/** `aether workload snapshot list NAME`. */
export const run = withMachine(async ({ api, call, shell, workload, given }) => {
  const all = (await clientOf(api).vmSnapshots.list(workload)).snapshots;
  const snapshots = all.filter(({ instance }) => instance === (given ?? instance));
  const table = renderTable(columns, snapshots, call.output === "wide", shell.columns).trimEnd();
  printResult(call, shell, { snapshots }, snapshots.length > 0 ? table : `${given ?? workload} has no snapshots`);
});
