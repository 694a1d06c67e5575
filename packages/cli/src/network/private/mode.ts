/** `aether network count` and `aether network enforce`: they set `[network] mode` in a running cluster, without its file. */
import { networkSectionIn, type NetworkMode } from "@aether/core/internal/config/network-settings";
import type { NetworkStatus } from "@aether/core/internal/network/status/shapes";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, type Api } from "../../base/context/api.ts";
import { formatRefusals } from "../../base/placement/refusals.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { changeKeys } from "../../base/members/change-keys.ts";

export const count: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const result = await setMode(api, shell, "counting", ({ mode, range, port }) => {
      const effect =
        mode === "enforcing"
          ? "connections that the files do not allow will pass again at the nodes' ports, in clear"
          : `each node will route ${range} itself, and open UDP port ${port} for its tunnels; nothing restarts`;
      return confirm(shell, effect, call.switched("yes"));
    });
    const next = ["see what it would refuse: aether network", "when that list stays empty: aether network enforce"];
    printResult(call, shell, result, [formatResult(result), ...next].join("\n"));
    return exit.done;
  });

export const enforce: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    let olderWorkloads: readonly string[] = [];
    const result = await setMode(api, shell, "enforcing", async (status) => {
      olderWorkloads = status.olderWorkloads;
      // The others were refused while the cluster counted too, so enforcing changes nothing for them.
      const passing = status.refusals.filter(({ wasAllowed }) => wasAllowed);
      shell.err(formatRefusals(passing, false, shell.columns));
      if (passing.length > 0 && !call.switched("anyway"))
        throw new Failure(exit.rejected, "enforcing would refuse these connections", "change the files, or add --anyway");
      await confirm(shell, "connections that the files do not allow will be refused", call.switched("yes"));
    });
    const restarts = olderWorkloads.map((name) => `  aether workload restart ${name}`);
    const note = "connections that were open before the network was on stay in clear until they end; to end them:";
    const lines = [formatResult(result), ...(restarts.length === 0 ? [] : [note, ...restarts])];
    printResult(call, shell, { ...result, olderWorkloads }, lines.join("\n"));
    return exit.done;
  });

/** `approve` throws to leave the mode as it is. It is not called for a cluster that has the mode. */
async function setMode(api: Api, shell: Shell, mode: NetworkMode, approve: (status: NetworkStatus) => Promise<void>) {
  const client = clientOf(api);
  const cluster = await client.cluster.get();
  const { name, configuration, configurationIndex = 0 } = cluster;
  if (networkSectionIn(configuration).mode === mode) return { name, mode, changed: false, index: configurationIndex };
  await approve(await client.privateNetwork.status());
  const { changed, index } = await changeKeys(api, shell, cluster, { network: { mode } });
  return { name, mode, changed, index };
}

const formatResult = ({ name, mode, changed }: Awaited<ReturnType<typeof setMode>>): string =>
  `the private network of ${name} is ${mode} ${changed ? "now" : "already"}\n` +
  `if your cluster file has [network] mode, change it to "${mode}"`;
