import { runWithApi } from "../../base/context/connection.ts";
import { poll } from "../../base/context/poll.ts";
import type { Run } from "../../base/terminal/command.ts";
import { printResult } from "../../base/terminal/result.ts";
import { clearScreen } from "../../base/terminal/screen.ts";
import { readMachine } from "./api.ts";
import { detailText } from "./text.ts";

/** `aether machine show MACHINE`. */
export const run: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    let machine = await readMachine(api, call.arg("machine"), call.switched("stale"));
    printResult(call, shell, machine, detailText(machine));
    if (!call.switched("watch")) return;
    const { name } = machine;
    for await (const { now } of poll(shell, () => readMachine(api, name, call.switched("stale")))) {
      if (detailText(now) !== detailText(machine))
        printResult(call, shell, now, (shell.outIsTerminal ? clearScreen : "\n") + detailText(now));
      machine = now;
    }
  });
