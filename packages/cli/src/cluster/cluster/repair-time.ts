/** `aether cluster repair-time`. */
import { clientOf } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { withConnection } from "../../base/context/connection.ts";

export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const { logAheadMs = 0 } = await clientOf(api).health.member();
    const what = `the log is ${humanDuration(logAheadMs)} ahead of the cluster's clock. This sets it back to ${momentText(Date.now())} UTC`;
    await confirm(
      shell,
      logAheadMs > 0 ? what : "the log does not seem to be ahead. This sets it back if it is",
      call.switched("yes"),
    );
    const { index, changed, answer } = await clientOf(api).cluster.repairTime({ body: { clock: Date.now() } });
    const { from, to } = answer;
    const text = changed
      ? `log time is set back by ${humanDuration(from - to)}, from ${momentText(from)} to ${momentText(to)}; schedules go on`
      : "log time is not ahead of the clock: nothing was changed";
    printResult(call, shell, { index, changed, from, to }, text);
    return exit.done;
  });
