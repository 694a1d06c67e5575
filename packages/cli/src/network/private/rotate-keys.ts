/** `aether network rotate-keys [NODE...]`. One node at a time, since two peers that change keys together lose each other for seconds. */
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";

const defaultTimeoutMs = 120_000;

export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const { mode, nodes } = await clientOf(api).privateNetwork.status();
    if (mode === "off")
      throw new Failure(exit.rejected, "the private network is off, so no node has keys", "see: aether network");
    const named = [...new Set(call.texts("node"))];
    const routers = nodes.filter(({ state }) => state === "ready");
    const unknown = named.find((name) => !routers.some((router) => router.name === name));
    if (unknown !== undefined)
      throw new Failure(exit.rejected, `node ${unknown} has no router, and so no keys`, "see: aether network");
    const skipped = named.length > 0 ? [] : routers.filter(({ isLost }) => isLost).map(({ name }) => name);
    const rotated = named.length > 0 ? named : routers.filter(({ isLost }) => !isLost).map(({ name }) => name);
    for (const node of rotated) {
      await rotate(api, node, call.duration("timeout") ?? defaultTimeoutMs);
      shell.err(`${node} has new keys\n`);
    }
    const rest = skipped.length === 0 ? "" : `; these are lost, and keep theirs: ${skipped.join(", ")}`;
    printResult(call, shell, { rotated, skipped }, `rotated the keys of ${counted(rotated.length, "node")}${rest}`);
    return skipped.length === 0 ? exit.done : exit.failed;
  });

async function rotate(api: Api, node: string, withinMs: number): Promise<void> {
  const { privateNetwork } = clientOf(api);
  await privateNetwork.rotate(node, once());
  const hint = `the order stays, and waits for any peer whose agent is down; see: aether network status --node ${node}`;
  await waitFor({ what: `${node} has new keys`, withinMs, everyMs: 500, hint }, async () => {
    const [shown] = (await privateNetwork.status({ query: { node } })).nodes;
    if (shown?.state !== "ready") return { waiting: "it has no router" };
    return shown.isRotating ? { waiting: "it is rotating" } : { ready: true };
  });
}
