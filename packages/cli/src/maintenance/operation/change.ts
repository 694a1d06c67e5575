import { clientOf, once, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { chosenOperation, followOperation, readOperation } from "./follow.ts";
import { blockerLines, summaryText } from "./picture.ts";

/** `aether operation approve|pause|resume|cancel`. */
export const run: Run = (call, shell) => {
  const verb = call.command.path[1];
  if (verb === "resume" && call.switched("retry") && call.switched("skip-failed"))
    throw usage("--retry and --skip-failed exclude each other", "to retry all but some: --retry --skip NODE");
  return runWithApi(call, shell, (api) => changeOperation(api, call, shell));
};

export async function changeOperation(api: Api, call: Invocation, shell: Shell): Promise<void> {
  const verb = call.command.path[1];
  const id = await chosenOperation(api, call);
  await submit(api, id, call);
  const operation = await readOperation(api, id, call.output === "json" ? undefined : 0);
  // Without an approval there is nothing to follow, however long the command waits.
  const standsStill = verb === "pause" || (verb !== "cancel" && operation.state === "unapproved");
  if (!standsStill && !call.switched("detach"))
    return followOperation(api, id, call, shell, verb === "cancel" ? "cancelled" : "completed");
  printResult(call, shell, operation, [summaryText(operation), ...blockerLines(operation)].join("\n"));
}

function submit(api: Api, id: string, call: Invocation): Promise<unknown> {
  const { operations } = clientOf(api);
  const verb = call.command.path[1];
  if (verb === "approve") return operations.approve(id, once({ body: { digest: call.arg("digest").toLowerCase() } }));
  if (verb === "pause") return operations.pause(id, once({ body: { reason: call.text("reason") } }));
  if (verb === "cancel") return operations.cancel(id, once());
  const failed = choiceForFailedNodes(call);
  const skip = call.texts("skip").map((node) => node.toLowerCase());
  return operations.resume(id, once({ body: { failed, skip, maxUnavailable: call.integer("max-unavailable") } as const }));
}

function choiceForFailedNodes(call: Invocation): "retry" | "skip" | undefined {
  if (call.switched("retry")) return "retry";
  return call.switched("skip-failed") ? "skip" : undefined;
}
