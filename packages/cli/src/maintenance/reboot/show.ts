import type { Run } from "../../base/terminal/command.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { chosenReboot, followReboot, nodeText, readReboot, summaryText, withReboots, type RebootNode } from "./follow.ts";

const columns: readonly Column<RebootNode>[] = [
  { title: "NODE", cell: ({ name }) => name },
  { title: "STATE", cell: ({ state }) => state },
  { title: "SINCE", cell: ({ since }) => momentText(since) },
  { title: "STATUS", cell: nodeText, long: "wrap" },
  { title: "OLD BOOT", cell: ({ oldBoot }) => printable(oldBoot ?? "-"), wide: true },
  { title: "NEW BOOT", cell: ({ newBoot }) => printable(newBoot ?? "-"), wide: true },
];

/** `aether reboot show [ID]`. */
export const run: Run = (call, shell) =>
  withReboots(call, shell, async (api) => {
    const id = await chosenReboot(api, call);
    if (call.switched("watch")) return followReboot(api, id, call, shell);
    const reboot = await readReboot(api, id);
    printResult(
      call,
      shell,
      reboot,
      renderTable(columns, reboot.nodes, call.output === "wide", shell.columns) + summaryText(reboot),
    );
  });
