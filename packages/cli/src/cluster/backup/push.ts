import { clientOf } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { shortCommit } from "../../base/repository/commit-text.ts";

const waitMs = 600_000;

/** `aether backup push`. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  const progress = follow(shell);
  try {
    progress.inform("pushing");
    const append = call.switched("append");
    const body = { force: call.switched("force"), ...(append && { append }) };
    const timeoutMs = call.duration("timeout") ?? waitMs;
    const done = await clientOf(connection.api).backups.push({ body, timeoutMs });
    progress.end();
    printResult(call, shell, done, `${printable(done.remote)} has commit ${shortCommit(done.commit)}`);
    return exit.done;
  } finally {
    connection.close();
  }
};
