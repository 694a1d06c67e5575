/** `aether network check CALLER CALLEE`. */
import type { CheckStep } from "@aether/core/internal/network/status/shapes";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";

/** The member waits for a read barrier, and then for the connection. */
const timeoutMs = 15_000;

const columns: readonly Column<CheckStep>[] = [
  { title: "STEP", cell: ({ step }) => step },
  { title: "RESULT", cell: ({ verdict }) => verdict },
  { title: "DETAIL", cell: ({ message }) => printable(message), long: "wrap" },
];

export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const port = call.text("port");
    const body = {
      from: call.arg("caller"),
      to: call.arg("callee"),
      ...(port !== undefined && { port: /^\d+$/.test(port) ? Number(port) : port }),
    };
    const check = await clientOf(api).privateNetwork.check({ body, timeoutMs });
    const hint = check.steps.at(-1)?.hint;
    const table = renderTable(columns, check.steps, false, shell.columns).trimEnd();
    printResult(call, shell, check, hint === undefined ? table : `${table}\n\nnext: ${printable(hint)}`);
    return check.isReached ? exit.done : exit.failed;
  });
