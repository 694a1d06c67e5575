/** `aether why THING`. */
import { clientOf } from "../../base/context/api.ts";
import { withStaleReads } from "../../base/context/stale-reads.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { formatWhy } from "./why-text.ts";
import { withConnection } from "../../base/context/connection.ts";

/** The member may read the log several times before it answers. */
const waitMs = 60_000;

export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const query = { thing: call.arg("thing") };
    const answer = await clientOf(withStaleReads(api, shell)).why.explain({ query, timeoutMs: waitMs });
    printResult(call, shell, answer, formatWhy(answer, shell.paint).join("\n"));
    return exit.done;
  });
