/** Changes single keys of a running cluster's configuration, without its file. */
import { ConfigureCluster } from "@aether/core/internal/cluster/cluster/commands";
import type { StoredConfiguration } from "@aether/core/internal/config/changes";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { networkSettingsIn } from "@aether/core/internal/config/network-settings";
import { clientOf, once, type Api, type ClusterAnswer } from "../context/api.ts";
import type { Shell } from "../terminal/shell.ts";

/** The cluster refuses the change if its configuration is no longer the one in `cluster`. */
export async function changeKeys(api: Api, shell: Shell, cluster: ClusterAnswer, keys: StoredConfiguration) {
  const before = (cluster.configuration ?? {}) as StoredConfiguration;
  const changed = Object.entries(keys).map(([section, values]) => [section, { ...before[section], ...values }] as const);
  const configuration = { ...before, ...Object.fromEntries(changed) };
  await openPortOfNewNetwork(shell, cluster, configuration);
  const body = ConfigureCluster.of(cluster.name, { configuration, replaces: cluster.configurationIndex ?? 0 });
  return clientOf(api).cluster.command(once({ body }));
}

/** In a cloud's firewall, before the nodes begin their tunnels. */
export async function openPortOfNewNetwork(shell: Shell, cluster: ClusterAnswer, wanted: unknown): Promise<void> {
  const network = networkSettingsIn(wanted);
  const cloud = parseCloudSettings(wanted);
  if (cloud === null || network === undefined || networkSettingsIn(cluster.configuration) !== undefined) return;
  const { openTunnelPort } = await import("../provider/tunnel-port.ts");
  await openTunnelPort(cluster.name, cloud, network.port, shell);
}
