/** `aether network refusal list [WORKLOAD]`. */
import { withConnection } from "../../base/context/connection.ts";
import { clientOf } from "../../base/context/api.ts";
import { withStaleReads } from "../../base/context/stale-reads.ts";
import { formatRefusals } from "../../base/placement/refusals.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";

export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const { workload } = call.args;
    const query = workload === undefined ? {} : { workload };
    const answer = await clientOf(withStaleReads(api, shell)).privateNetwork.refusals({ query });
    const table = formatRefusals(answer.refusals, call.output === "wide", shell.columns).trimEnd();
    printResult(call, shell, answer, table || "no refused connections in the last day");
    return exit.done;
  });
