import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { Backup } from "@aether/core/internal/storage/job/shapes";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checkedVolume, listBackups, readCatalog, withBackups } from "./backup-api.ts";
import { consistencyText, warningsOf } from "./backup-text.ts";

const columns: readonly Column<Backup & { readonly kind: string; readonly keptUntil?: number }>[] = [
  { title: "ID", cell: ({ id }) => id },
  { title: "KIND", cell: ({ kind }) => kind },
  { title: "TIME", cell: ({ at }) => momentText(at) },
  { title: "SIZE", cell: ({ bytes }) => (bytes === null ? "-" : bytesText(bytes)), right: true },
  {
    title: "HOLDS",
    cell: ({ consistency, keptUntil }) =>
      keptUntil === undefined ? consistencyText[consistency] : `replaced data, until ${momentText(keptUntil)}`,
  },
];

/** `aether volume backup list ID`. */
export const run = withBackups(async (session) => {
  const { api, call, shell } = session;
  const id = checkedVolume(call.arg("volume"));
  const from = checkedVolume(call.text("from-volume") ?? id);
  const listed = from !== id || call.switched("refresh") ? await listBackups(session, id, from) : undefined;
  const catalog = await readCatalog(api, id);
  const { backups = [], snapshots } = from === id ? catalog : { backups: listed?.backups, snapshots: [] };
  const rows = [
    ...backups.map((backup) => ({ ...backup, kind: "backup" })),
    ...snapshots.map((snapshot) => ({ ...snapshot, id: snapshot.name, bytes: null, kind: "snapshot" })),
  ].toSorted((a, b) => a.at - b.at);
  const advice = listed === undefined && catalog.repository !== null ? "; --refresh reads the repository" : "";
  const table = renderTable(columns, rows, false, shell.columns).trimEnd();
  const others = listed?.others ?? [];
  printResult(
    call,
    shell,
    { volume: from, backups, snapshots, others },
    rows.length > 0 ? table : `no backup or snapshot of ${from} is known${advice}`,
  );
  if (others.length > 0)
    shell.err(`note: the repository also has backups of ${others.join(", ")}; name one with --from-volume\n`);
  shell.err(warningsOf(catalog));
});
