/** `aether cluster rehearse [NODE… | LABEL=VALUE]`. */
import { clientOf } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { formatRehearsal } from "./rehearsal-text.ts";
import { withConnection } from "../../base/context/connection.ts";

const waitMs = 60_000;

export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const selectors = call.texts("node");
    const query = selectors.length === 0 ? {} : { lose: selectors.join(",") };
    const rehearsal = await clientOf(api).rehearsal.get({ query, timeoutMs: waitMs });
    printResult(call, shell, rehearsal, formatRehearsal(rehearsal, shell.paint));
    return exit.done;
  });
