import type { SetShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { consistencyText } from "../../storage/backup/text.ts";
import { chooseSet } from "./choose.ts";
import { readSets, withTarget, type Target } from "./target.ts";

const columns: readonly Column<SetShown["volumes"][number]>[] = [
  { title: "VOLUME", cell: ({ volume }) => volume },
  { title: "BACKUP", cell: ({ backup }) => backup },
  { title: "HOLDS", cell: ({ consistency }) => consistencyText[consistency] },
];

/** `aether app backup show NAME`. */
export const run = withTarget(printSet);

export async function printSet(target: Target): Promise<void> {
  const { call, shell } = target;
  const set = await chooseSet(target, await readSets(target));
  const table = renderTable(columns, set.volumes, false, shell.columns).trimEnd();
  printResult(call, shell, set, `backup ${set.id} of ${momentText(set.at)}\n${table}`);
  if (set.obstacle !== null) shell.err(`warning: ${set.obstacle.message}\n`);
}
