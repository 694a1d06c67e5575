import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { readSnapshots, type SnapshotShown } from "./snapshots.ts";
import { withTarget } from "./target.ts";

const columns: readonly Column<SnapshotShown>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "TIME", cell: ({ at }) => momentText(at) },
  { title: "VOLUMES", cell: ({ volumes }) => String(volumes.length), right: true },
  { title: "HOLDS", cell: ({ obstacle }) => obstacle?.message ?? "one moment" },
];

/** `aether app snapshot list NAME`. */
export const run = withTarget(async (target) => {
  const { call, shell, name } = target;
  const shown = await readSnapshots(target);
  const table = renderTable(columns, shown.snapshots, false, shell.columns).trimEnd();
  printResult(call, shell, shown, shown.snapshots.length > 0 ? table : `${name} has no snapshots`);
});
