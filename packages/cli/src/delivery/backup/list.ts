import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { SetShown, SetsShown } from "@aether/core/internal/storage/backup/sets/shapes";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { findCause, leftOutText, partialHint, readSets, refreshSets, withTarget } from "./target.ts";

const columns: readonly Column<SetShown>[] = [
  { title: "ID", cell: ({ id }) => id },
  { title: "TIME", cell: ({ at }) => momentText(at) },
  { title: "VOLUMES", cell: ({ volumes }) => String(volumes.length), right: true },
  { title: "SIZE", cell: ({ bytes }) => (bytes === null ? "-" : bytesText(bytes)), right: true },
  { title: "HOLDS", cell: holdsText },
];

/** `aether app backup list NAME`. */
export const run = withTarget(async (target) => {
  const { call, shell, name } = target;
  const known = await readSets(target);
  const sets = call.switched("refresh") ? await refreshSets(target, known) : known;
  const advice = call.switched("refresh") ? "" : "; --refresh reads the repository";
  const table = renderTable(columns, sets.backups, false, shell.columns).trimEnd();
  printResult(call, shell, sets, sets.backups.length > 0 ? table : `no backup of ${name} is known${advice}`);
  shell.err(leftOutText(sets, "backups lack"));
  shell.err(restoringText(sets, name));
});

function holdsText({ missing, oneMoment, obstacle, madeFor }: SetShown): string {
  if (missing.length > 0)
    return `not whole: it lacks ${missing[0]}${missing.length > 1 ? ` and ${missing.length - 1} more` : ""}`;
  const moment = oneMoment ? "one moment" : "several moments";
  if (madeFor !== undefined) return `${moment}, of the application ${printable(madeFor)}`;
  return obstacle === null ? moment : `${moment}, of another number of instances`;
}

function restoringText({ restoring }: SetsShown, name: string): string {
  if (restoring.length === 0) return "";
  const cause = findCause(restoring);
  if (cause === undefined || restoring.some(({ endedAt }) => endedAt === null))
    return "note: a restore is under way; see: aether volume job list\n";
  return `warning: the instances are stopped, because a restore has failed part-way: ${cause}\n${partialHint(name)}\n`;
}
