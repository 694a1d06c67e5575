import type { Snapshot } from "@aether/core/internal/storage/job/shapes";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checkedVolume, readCatalog, withBackups, type Session } from "./api.ts";
import { describeSnapshot } from "./text.ts";

const columns: readonly Column<Snapshot>[] = [
  { title: "NAME", cell: ({ name }) => name },
  { title: "TIME", cell: ({ at }) => momentText(at) },
  { title: "HOLDS", cell: describeSnapshot },
];

/** `aether volume snapshot list ID`. */
export const run = withBackups(printSnapshots);

export async function printSnapshots({ api, call, shell }: Session): Promise<void> {
  const volume = checkedVolume(call.arg("volume"));
  const { snapshots } = await readCatalog(api, volume);
  const table = renderTable(columns, snapshots, false, shell.columns).trimEnd();
  printResult(call, shell, { volume, snapshots }, snapshots.length > 0 ? table : `${volume} has no snapshots`);
}
