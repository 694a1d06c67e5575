import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { Backup } from "@aether/core/internal/storage/job/shapes";
import { momentText } from "../../../base/terminal/moment.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { renderTable, type Column } from "../../../base/terminal/table.ts";
import { holdsText, listStored, withSource } from "./source.ts";
import { drillText } from "./verify.ts";
import { withMachine } from "./api.ts";

const columns: readonly Column<Backup>[] = [
  { title: "ID", cell: ({ id }) => id },
  { title: "TIME", cell: ({ at }) => momentText(at) },
  { title: "SIZE", cell: ({ bytes }) => (bytes === null ? "-" : bytesText(bytes)), right: true },
  { title: "HOLDS", cell: holdsText },
];

/** `aether workload backup list NAME`. */
export const run = withMachine((session) =>
  withSource(session, async (source) => {
    const { call, shell } = session;
    const { instance, catalog } = source;
    const isRead = catalog === undefined || call.switched("refresh");
    const { backups, others } = isRead ? await listStored(session, source) : { backups: catalog.backups, others: [] };
    const nextBackupAt = catalog?.nextBackupAt ?? null;
    const none = `no backup of ${instance} is known${isRead ? "" : "; --refresh reads the repository"}`;
    const table = renderTable(columns, backups, false, shell.columns).trimEnd();
    const { lastDrill = null, nextDrillAt = null } = catalog ?? {};
    printResult(
      call,
      shell,
      { instance, backups, others, nextBackupAt, lastDrill, nextDrillAt },
      backups.length > 0 ? table : none,
    );
    if (nextBackupAt !== null) shell.err(`the next is due ${momentText(nextBackupAt)}\n`);
    if (lastDrill !== null)
      shell.err(
        `${lastDrill.state === "failed" ? "warning: " : ""}${momentText(lastDrill.endedAt ?? 0)}: ${drillText(lastDrill)}\n`,
      );
    if (nextDrillAt !== null) shell.err(`the next drill is due ${momentText(nextDrillAt)}\n`);
    if (others.length > 0) shell.err(`note: the repository also has backups of ${others.join(", ")}\n`);
    for (const problem of catalog?.problems ?? []) shell.err(`warning: ${instance}: ${problem}\n`);
  }),
);
