import type { ScalingShown } from "@aether/core/internal/delivery/scaling/routes";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf } from "../../base/context/api.ts";
import { poll } from "../../base/context/poll.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { clearScreen } from "../../base/terminal/screen.ts";
import { headline, scalingText } from "./text.ts";
import { lookUpNames } from "../../base/names/lookup.ts";

/** `aether app autoscale SERVICE`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const given = call.arg("service").toLowerCase();
    // A service comes with its full name, and the route takes an id or an application's name.
    const matches = await lookUpNames(api, "workload", given.includes("/") ? [given] : []);
    const id = matches.get(given)?.[0]?.id ?? given;
    const read = () => clientOf(api).scaling.get(id);
    const text = (shown: ScalingShown): string =>
      call.output === "json" ? `${JSON.stringify(shown)}\n` : scalingText(shown, shell.columns);
    if (!call.switched("watch")) {
      shell.out(text(await read()));
      return exit.done;
    }
    for await (const { now, before } of poll(shell, read)) {
      if (call.output !== "json" && shell.outIsTerminal) shell.out(clearScreen + text(now));
      else if (now.total !== before?.total || now.live?.rule !== before.live?.rule)
        shell.out(call.output === "json" ? text(now) : `${momentText(Date.now())}  ${headline(now)}\n`);
    }
    return exit.done;
  });
