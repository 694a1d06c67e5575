import { clientOf } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { chosenOperation, followOperation, printOperation } from "./follow.ts";
import { evidenceText, stateText, statusText } from "./picture.ts";

/** `aether operation show [ID]`. */
export const run: Run = (call, shell) => {
  const node = call.text("node")?.toLowerCase();
  const watches = call.switched("watch");
  if (node !== undefined && watches) throw usage("--watch follows the whole operation", "leave out --node or --watch");
  return runWithApi(call, shell, async (api) => {
    const id = await chosenOperation(api, call);
    if (node === undefined) return watches ? followOperation(api, id, call, shell) : printOperation(api, id, call, shell);
    const target = await clientOf(api).operations.target(id, node);
    const line = [
      `${target.node}, wave ${target.wave}: ${stateText(target)} since ${momentText(target.since)}`,
      statusText(target),
    ];
    printResult(call, shell, target, `${line.filter(Boolean).join("; ")}\n${evidenceText(target)}`.trimEnd());
  });
};
