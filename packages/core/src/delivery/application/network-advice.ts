/** What a deployment says if the cluster cannot do what the `networks` of its services ask. */
import { isNetworkEnforced, networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import type { World } from "../../kernel/world.ts";
import { listCommonNetworks } from "../../workloads/spec/container-networks.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";

export function networkWarnings(world: World, specs: readonly WorkloadSpec[]): readonly string[] {
  const mode = networkSettingsOf(world)?.mode ?? "off";
  const all = specs.map(({ template }) => template.container?.networks);
  const isDivided = all.some((some) => all.some((others) => listCommonNetworks(some, others).length === 0));
  if (isNetworkEnforced(world) || !isDivided) return [];
  const warning = "networks do not separate services, and hide only their names";
  if (mode === "enforcing") return [`${warning}, on the nodes of a local cluster`];
  const next = mode === "off" ? "aether network count" : "aether network enforce";
  return [`${warning}, while the private network is ${mode}; an operator changes that with: ${next}`];
}
