import type { FenceShown } from "@aether/core/internal/fencing/fence/shapes";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { allItems } from "../../base/context/list-items.ts";
import { fenceStepText } from "../../base/history/fence-text.ts";
import { readCarried } from "../../base/placement/read.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { confirmByName } from "../../base/terminal/confirm.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import { parseReason, fencesRoute, readFence, waitOutOutage, withNode } from "./api.ts";
import { nextText } from "./text.ts";

/** `aether fence start NODE`, and `aether fence start --held POOL`. */
export const run: Run = (call, shell) => {
  const body = parseReason(call);
  const pool = call.text("held");
  if ((pool === undefined) === (call.args["node"] === undefined))
    throw usage("name either a node or --held POOL", "see: aether fence start --help");
  if (pool !== undefined) return runWithApi(call, shell, (api) => fenceHeld(api, pool, call, shell));
  return withNode(call, shell, async (api, node) => {
    const { state, contact, runsOn } = await readFence(api, node);
    const carried = counted((await readCarried(api, node)).instances.length, "instance");
    if (state !== "proven" || runsOn !== undefined)
      await confirmByName(shell, `this cuts the power of ${node} (${contact}, ${carried})`, node, call.switched("yes"));
    const { index } = await clientOf(api).fences.request(node, once({ body }));
    if (call.switched("detach")) return printResult(call, shell, { node, index }, `the fence of ${node} is requested`);
    const fence = await followFence(api, node, index, call, shell);
    requireProof(fence);
    printResult(call, shell, fence, [`${node} is fenced`, nextText(fence)].filter(Boolean).join("; "));
  });
};

/** Fails unless the node is proven off, because scripts and people take exit code 0 to mean that nothing writes there any more. */
export function requireProof(fence: FenceShown): void {
  const { node, proof, status, runsOn } = fence;
  if (proof === null) throw new Failure(exit.failed, `${node} is not proven off: ${status}`, nextText(fence));
  if (runsOn !== undefined)
    throw new Failure(
      exit.failed,
      `${node} is not proven off: only its lease has ended, and ${someOf(runsOn)} may still run there`,
      `give it a fence device that works and fence it again; or switch it off, then: aether fence confirm ${node} --reason TEXT`,
    );
}

/** Fences every node whose fence is held back by the guard of this pool. */
export async function fenceHeld(api: Api, pool: string, call: Invocation, shell: Shell): Promise<void> {
  const held = (await allItems(api, fencesRoute, {})).items.filter((each) => each.hold?.hold === "pool" && each.pool === pool);
  if (held.length === 0)
    throw new Failure(exit.notFound, `the guard of pool ${printable(pool)} holds no fence`, "see: aether fence list");
  await confirmByName(
    shell,
    `this cuts the power of ${someOf(
      held.map(({ node }) => node),
      20,
    )}`,
    pool,
    call.switched("yes"),
  );
  const asked: { node: string; index: number }[] = [];
  for (const { node, version } of held) {
    try {
      // `ifVersion` skips a node that has come back while the confirmation prompt was open.
      const { index } = await clientOf(api).fences.request(node, once({ body: parseReason(call), ifVersion: version }));
      asked.push({ node, index });
    } catch (error) {
      if (!(error instanceof Failure) || error.code !== exit.rejected || error.reason === "forbidden") throw error;
      shell.err(`note: ${error.reason === "stale" ? `${node} is left out: its fence has changed` : printable(error.message)}\n`);
    }
  }
  if (call.switched("detach")) return printResult(call, shell, { fences: asked }, `requested ${counted(asked.length, "fence")}`);
  const fences: FenceShown[] = [];
  for (const { node, index } of asked) fences.push(await followFence(api, node, index, call, shell));
  const unproven = fences.filter(({ proof, runsOn }) => proof === null || runsOn !== undefined).map(({ node }) => node);
  printResult(call, shell, { fences }, `fenced ${fences.length - unproven.length} of ${counted(held.length, "node")}`);
  if (unproven.length > 0) throw new Failure(exit.failed, `not proven off: ${someOf(unproven)}`, "see: aether fence list");
}

/** Tells each step from `index` on, until there is a proof or the fence gets no further by itself. */
async function followFence(api: Api, node: string, index: number, call: Invocation, shell: Shell): Promise<FenceShown> {
  const progress = follow(shell);
  let from = index;
  const probe = async (): Promise<Probed<FenceShown>> => {
    const fence = await readFence(api, node);
    const { entries } = await clientOf(api).log.history("fence", node, { query: { from } });
    for (const entry of entries) {
      from = entry.index + 1;
      const steps = entry.events.filter(({ id }) => id === node).flatMap((event) => fenceStepText(event, entry) ?? []);
      for (const step of steps) progress.printLine(`${node}: ${printable(step)}`);
    }
    const goesOn = fence.state === "acting" || (fence.state === "requested" && fence.hold === null);
    return goesOn ? { waiting: fence.status, advanced: entries.length > 0 } : { ready: fence };
  };
  const waiting = {
    what: `${node} is proven off`,
    withinMs: call.duration("timeout") ?? 300_000,
    everyMs: 200,
    hint: `the fence goes on; see: aether fence show ${node}`,
    inform: (text: string) => void (shell.errIsTerminal && progress.inform(text)),
  };
  const fence = await untilInterrupted(shell, () => waitFor(waiting, () => probe().catch(waitOutOutage)), waiting.hint);
  progress.end();
  return fence;
}
