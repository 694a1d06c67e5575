import { RequestBackup } from "@aether/core/internal/cluster/backup-job/commands";
import { clientOf, type BackupTaken } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import { counted } from "../../base/terminal/counted.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { shortCommit } from "../../base/repository/commit-text.ts";

const waitMs = 300_000;

/** `aether backup create`. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  const progress = follow(shell);
  try {
    if (call.switched("detach")) {
      const body = RequestBackup.of(connection.context.cluster.name, { cause: "asked for" });
      const { index } = await clientOf(connection.api).cluster.command({ body });
      printResult(call, shell, { index }, `asked for at index ${index}; aether backup list shows when it is there`);
      return exit.done;
    }
    progress.inform("asked for a backup");
    const timeoutMs = call.duration("timeout") ?? waitMs;
    const done = await clientOf(connection.api).backups.trigger({ body: {}, timeoutMs });
    progress.end();
    printResult(call, shell, done, triggeredText(done));
    return exit.done;
  } finally {
    connection.close();
  }
};

const triggeredText = ({ new: made, commit, index, things, changed, tookMs }: BackupTaken): string => {
  const of = `commit ${shortCommit(commit)} of index ${index}: ${counted(things, "thing")}`;
  return made ? `${of}, ${changed} changed, in ${humanDuration(tookMs)}` : `nothing has changed since ${of}`;
};
