/** `aether cluster rehearse [NODE… | LABEL=VALUE]`. */
import { clientOf } from "../../base/context/api.ts";
import { withFeature } from "../../base/context/with-feature.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { formatRehearsal } from "./rehearsal-text.ts";

const waitMs = 60_000;

export const run: Run = (call, shell) =>
  withFeature(
    "rehearsals",
    call,
    shell,
    async ({ api }) => {
      const selectors = call.texts("node");
      const query = selectors.length === 0 ? {} : { lose: selectors.join(",") };
      const rehearsal = await clientOf(api).rehearsal.get({ query, timeoutMs: waitMs });
      printResult(call, shell, rehearsal, formatRehearsal(rehearsal, shell.paint));
      return exit.done;
    },
    "rehearsals",
  );
