/** `aether fence cancel|lock|unlock`. */
import type { FenceShown } from "@aether/core/internal/fencing/fence/shapes";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { parseReason, readFence, withNode } from "./api.ts";

export const cancel: Run = (call, shell) =>
  withNode(call, shell, async (api, node) => {
    const before = await readFence(api, node);
    const { index, changed } = await clientOf(api).fences.cancel(node, once({ body: parseReason(call) }));
    noteOrder(before, shell);
    const { instances, contact } = before;
    const waiting = instances.length === 0 || contact === "reachable" ? "" : `; waiting for the node: ${someOf(instances)}`;
    printResult(call, shell, { node, index, changed }, `the fence of ${node} is cancelled${waiting}`);
  });

export const lock: Run = (call, shell) =>
  withNode(call, shell, async (api, node) => {
    const { index, changed } = await clientOf(api).fences.lock(node, once({ body: parseReason(call) }));
    noteOrder(await readFence(api, node), shell);
    printResult(call, shell, { node, index, changed }, `${node} is locked: if it dies, its singletons wait`);
  });

export const unlock: Run = (call, shell) =>
  withNode(call, shell, async (api, node) => {
    const { index, changed } = await clientOf(api).fences.unlock(node, once());
    printResult(call, shell, { node, index, changed }, `${node} ${changed ? "is unlocked" : "was not locked"}`);
  });

/** Warns if the fence has reached a level that cuts power: cancelling or locking does not take that order back. */
function noteOrder({ node, level }: FenceShown, shell: Shell): void {
  if (level !== null && level !== "lease")
    shell.err(`note: its power may be cut already; see: aether node power ${node} status\n`);
}
