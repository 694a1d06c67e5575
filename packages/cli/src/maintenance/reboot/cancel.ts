import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { printResult } from "../../base/terminal/result.ts";
import { chosenReboot, followReboot, readReboot, summaryText, withReboots } from "./follow.ts";

/** `aether reboot cancel [ID]`. */
export const run: Run = (call, shell) =>
  withReboots(call, shell, async (api) => {
    const id = await chosenReboot(api, call);
    await clientOf(api).reboots.cancel(id, once());
    if (!call.switched("detach")) return followReboot(api, id, call, shell, "cancelled");
    const reboot = await readReboot(api, id);
    printResult(call, shell, reboot, summaryText(reboot));
  });
