/** From the settings of a cluster to the resources that Aether creates for it. Pure. */
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import type { ResourceKind, ResourceRequest } from "./infrastructure.ts";
import { clusterLabels, labelKeys } from "./labels.ts";
import { machinesOf } from "./machine.ts";

/** What the file does not name, in the order of creation. */
export function resourcesToCreate(settings: CloudSettings): readonly ResourceKind[] {
  const [machine] = machinesOf(settings);
  const kinds: ResourceKind[] = [];
  if (lacksNetwork(settings)) kinds.push("network");
  if (machine?.firewalls.length === 0 && settings.createFirewall !== false) kinds.push("firewall");
  if (settings.createIdentity === true && !hasLeaderCredentials(settings)) kinds.push("identity");
  if (settings.provider === "hetzner" && machine?.placementGroup === undefined) kinds.push("placement-group");
  if (settings.createLoadBalancer === true) kinds.push("load-balancer");
  return kinds;
}

/** Whether the members' machines can call the vendor. */
export const hasLeaderCredentials = (settings: CloudSettings): boolean =>
  settings.nodeCredentials === "forward" || machinesOf(settings).some(({ identity }) => identity !== undefined);

function lacksNetwork({ provider, hetzner, azure }: CloudSettings): boolean {
  if (provider === "hetzner") return hetzner.network === undefined && hetzner.create_network === true;
  return provider === "azure" && azure.vnet === undefined && azure.subnet === undefined;
}

export const resourceRequestFor = (
  cluster: { readonly name: string; readonly id: string },
  settings: CloudSettings,
): ResourceRequest => ({
  owner: { ...clusterLabels(cluster.name), [labelKeys.clusterId]: cluster.id },
  networks: [...new Set(machinesOf(settings).flatMap(({ networks }) => networks))],
});
