/** `aether cluster rehearse [NODE… | LABEL=VALUE | --quorum]`. */
import { clientOf } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { formatRehearsal } from "./rehearsal-text.ts";
import { withConnection } from "../../base/context/connection.ts";
import { formatQuorumLoss } from "./quorum-text.ts";

const waitMs = 60_000;

export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const selectors = call.texts("node");
    if (call.switched("quorum")) {
      if (selectors.length > 0) throw usage("--quorum means all members", "leave the nodes out");
      const loss = await clientOf(api).fences.drill();
      printResult(call, shell, loss, formatQuorumLoss(loss));
      return exit.done;
    }
    const query = selectors.length === 0 ? {} : { lose: selectors.join(",") };
    const rehearsal = await clientOf(api).rehearsal.get({ query, timeoutMs: waitMs });
    printResult(call, shell, rehearsal, formatRehearsal(rehearsal, shell.paint));
    return exit.done;
  });
