import { beatMs, lostMs, suspectedMs } from "@aether/core/internal/cluster/agent-protocol/times";
import type { FenceShown } from "@aether/core/internal/fencing/fence/shapes";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { nodeOrMachineNamed } from "../../base/members/machine-name.ts";
import { readNode } from "../../base/members/row.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { parseReason, readFence, waitOutOutage, withNode } from "./api.ts";

/** `aether fence confirm NODE`. */
export const run: Run = (call, shell) =>
  withNode(call, shell, async (api, name) => confirmOff(api, await nodeOrMachineNamed(api, name), call, shell));

export async function confirmOff(api: Api, node: string, call: Invocation, shell: Shell): Promise<void> {
  const body = { ...parseReason(call), ...(call.switched("wiped") && { wiped: true }) };
  const withinMs = call.duration("timeout") ?? 120_000;
  // A host that was just unplugged still counts as reachable, so wait until `silentBy` for it to fall silent. If it is still reachable then,
  // the confirmation is sent anyway, and the cluster refuses it.
  let silentBy = performance.now() + Math.min(withinMs, suspectedMs + beatMs);
  const probe = async (): Promise<Probed<FenceShown & { index: number; changed: boolean }>> => {
    const fence = await readFence(api, node);
    if (fence.contact === "suspected") silentBy = 0;
    if (fence.state !== "proven" && !fence.earlierBox && fence.contact !== "lost") {
      if (fence.contact !== "reachable")
        return { waiting: `waiting until ${node} has been silent for ${lostMs / 1_000} s, so that its lease is over` };
      if (performance.now() < silentBy) return { waiting: `${node} spoke a moment ago; waiting for it to fall silent` };
    }
    const { index, changed } = await clientOf(api).fences.confirm(node, once({ body }));
    return { ready: { ...fence, index, changed } };
  };
  const first = await readFence(api, node);
  if (first.contact === "unknown" && first.waitsFor === null && (await readNode(api, node)).left)
    throw new Failure(exit.rejected, `${node} has left the cluster, and nothing waits for it`, "see: aether fence list");
  const progress = follow(shell);
  const waiting = {
    what: `${node} is lost`,
    withinMs,
    everyMs: 250,
    hint: "nothing was confirmed; run this again",
    inform: (text: string) => progress.inform(text),
  };
  const { index, changed, ...before } = await waitFor(waiting, () => probe().catch(waitOutOutage));
  progress.end();
  const { instances: left, next, proof } = await readFence(api, node);
  // The statement was about the present host if it has given that host's fence a new proof.
  const earlierBox = before.earlierBox && proof?.at === before.proof?.at;
  if (left.length > 0 && next !== null)
    shell.err(`note: ${someOf(left)} cannot start elsewhere yet; ${next.when}: ${next.command}\n`);
  const instances = before.instances.filter((instance) => !left.includes(instance));
  const freed = instances.length === 0 ? "" : `; this frees ${someOf(instances)}`;
  const words = changed
    ? `${earlierBox ? "the earlier host " : ""}${node} is confirmed off${freed}`
    : `${node} is proven off already`;
  printResult(call, shell, { node, state: "proven", index, changed, instances, earlierBox }, words);
}
