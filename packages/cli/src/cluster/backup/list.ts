import { clientOf, type BackupsAnswer } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { humanDuration, renderTable, type Column } from "../../base/terminal/table.ts";
import { shortCommit } from "../../base/repository/commit-text.ts";
import { momentText } from "../../base/terminal/moment.ts";

const rowsByDefault = 20;

/** `aether backup list`: what can be restored, the newest first. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  try {
    const limit = call.integer("limit") ?? rowsByDefault;
    const answer = await clientOf(connection.api).backups.list({ query: { limit } });
    if (call.output === "json") shell.out(`${JSON.stringify(answer)}\n`);
    else if (answer.backups.length === 0) shell.err("no backup yet: aether backup create makes one\n");
    else shell.out(renderTable(columnsAt(Date.now()), answer.backups, call.output === "wide", shell.columns));
    return exit.done;
  } finally {
    connection.close();
  }
};

type Listed = BackupsAnswer["backups"][number];

/** `nowMs`: Unix milliseconds that the ages are counted from. */
export const columnsAt = (nowMs: number): readonly Column<Listed>[] => [
  { title: "COMMIT", cell: ({ commit }) => shortCommit(commit) },
  { title: "INDEX", cell: ({ index }) => String(index), right: true },
  { title: "TIME", cell: ({ at }) => momentText(at) },
  { title: "AGE", cell: ({ at }) => humanDuration(Math.max(0, nowMs - at)), right: true, spare: 1 },
  { title: "THINGS", cell: ({ things }) => String(things), right: true, spare: 2 },
  { title: "CHANGED", cell: ({ changed }) => String(changed), right: true },
  { title: "PUSHED", cell: ({ pushed }) => (pushed ? "yes" : "no") },
  { title: "CAUSE", cell: ({ cause }) => printable(cause), wide: true },
  { title: "MESSAGE", cell: ({ message }) => printable(message.split("\n")[0] ?? ""), wide: true },
];
