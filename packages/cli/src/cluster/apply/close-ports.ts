/** `aether cluster close-ports`: sets `[network] private_ports` in a running cluster, without its file. */
import { networkSectionIn } from "@aether/core/internal/config/network-settings";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connectContext, resolveContext } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { changeKeys } from "../../base/members/change-keys.ts";

const effect =
  "only the cluster's nodes will reach the ports that nodes have chosen for workloads; routes and ports with `host` stay public";

export const run: Run = async (call, shell) => {
  const connection = await connectContext(await resolveContext(call, shell));
  const result = await closePorts(connection.api, shell, call.switched("yes")).finally(() => connection.close());
  const lines = [
    `the automatically chosen ports of ${result.name} are private${result.changed ? " now" : " already"}`,
    "a node that cannot close them raises an alert after five minutes; see: aether health",
  ];
  printResult(call, shell, result, lines.join("\n"));
  return exit.done;
};

async function closePorts(api: Api, shell: Shell, isConfirmed: boolean) {
  const cluster = await clientOf(api).cluster.get();
  const { name, configuration, configurationIndex = 0 } = cluster;
  if (networkSectionIn(configuration).private_ports === true) return { name, changed: false, index: configurationIndex };
  await confirm(shell, effect, isConfirmed);
  const { changed, index } = await changeKeys(api, shell, cluster, { network: { private_ports: true } });
  return { name, changed, index };
}
