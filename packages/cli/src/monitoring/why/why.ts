/** `aether why THING`. */
import { clientOf } from "../../base/context/api.ts";
import { withStaleReads } from "../../base/context/stale-reads.ts";
import { withFeature } from "../../base/context/with-feature.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { formatWhy } from "./why-text.ts";

/** The member may read the log several times before it answers. */
const waitMs = 60_000;

export const run: Run = (call, shell) =>
  withFeature(
    "explanations",
    call,
    shell,
    async ({ api }) => {
      const query = { thing: call.arg("thing") };
      const answer = await clientOf(withStaleReads(api, shell)).why.explain({ query, timeoutMs: waitMs });
      printResult(call, shell, answer, formatWhy(answer, shell.paint).join("\n"));
      return exit.done;
    },
    "explanations",
  );
