import type { ScalingShown } from "@aether/core/internal/delivery/scaling/routes";
import { clientOf } from "../../base/context/api.ts";
import { poll } from "../../base/context/poll.ts";
import { withFeature } from "../../base/context/with-feature.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { clearScreen } from "../../base/terminal/screen.ts";
import { headline, scalingText } from "./text.ts";

/** `aether app autoscale SERVICE`. */
export const run: Run = (call, shell) =>
  withFeature(
    "applications",
    call,
    shell,
    async ({ api }) => {
      const read = () => clientOf(api).scaling.get(call.arg("service").toLowerCase());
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
    },
    4,
  );
