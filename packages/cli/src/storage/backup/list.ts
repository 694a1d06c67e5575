import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { Backup, Snapshot } from "@aether/core/internal/storage/job/shapes";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checkedVolume, listBackups, readCatalog, withBackups } from "./api.ts";
import { describeSnapshot, foreignText, holdsText, warningsOf } from "./text.ts";

interface Row extends Pick<Backup, "id" | "at" | "bytes"> {
  readonly kind: string;
  readonly holds: string;
}

const columns: readonly Column<Row>[] = [
  { title: "ID", cell: ({ id }) => id },
  { title: "KIND", cell: ({ kind }) => kind },
  { title: "TIME", cell: ({ at }) => momentText(at) },
  { title: "SIZE", cell: ({ bytes }) => (bytes === null ? "-" : bytesText(bytes)), right: true },
  { title: "HOLDS", cell: ({ holds }) => holds },
];

function snapshotRow(snapshot: Snapshot): Row {
  return { id: snapshot.name, kind: "snapshot", at: snapshot.at, bytes: null, holds: describeSnapshot(snapshot) };
}

/** `aether volume backup list ID`. */
export const run = withBackups(async (session) => {
  const { api, call, shell } = session;
  const id = checkedVolume(call.arg("volume"));
  const from = checkedVolume(call.text("from-volume") ?? id);
  const listed = from !== id || call.switched("refresh") ? await listBackups(session, id, from) : undefined;
  const catalog = await readCatalog(api, id);
  const { backups = [], snapshots, setAside = [] } = from === id ? catalog : { backups: listed?.backups, snapshots: [] };
  const rows = [
    ...backups.map((backup) => ({ ...backup, kind: "backup", holds: holdsText(backup) })),
    ...snapshots.map(snapshotRow),
    ...setAside.map((aside) => ({ ...aside, kind: "aside", bytes: null, holds: `the last data of ${aside.node}` })),
  ].toSorted((a, b) => a.at - b.at);
  const advice = listed === undefined && catalog.repository !== null ? "; --refresh reads the repository" : "";
  const table = renderTable(columns, rows, false, shell.columns).trimEnd();
  const others = listed?.others ?? [];
  printResult(
    call,
    shell,
    { volume: from, backups, snapshots, setAside, others, foreign: listed?.foreign ?? [] },
    rows.length > 0 ? table : `no backup or snapshot of ${from} is known${advice}`,
  );
  if (others.length > 0)
    shell.err(`note: the repository also has backups of ${others.join(", ")}; name one with --from-volume\n`);
  const foreign = foreignText(listed?.foreign);
  if (foreign !== undefined) shell.err(`note: ${foreign}\n`);
  shell.err(warningsOf(catalog));
});
