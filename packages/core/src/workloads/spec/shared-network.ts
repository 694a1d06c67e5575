/**
 * A container with `network_of`, a *side container*, runs in the network namespace of its *owner*, which has `share_network`
 * (docs/internals/workloads.md). Agents load this file.
 */
import type { Fault } from "../../config/toml/file.ts";
import type { Template } from "./spec.ts";

/** Whether it is an owner or a side container. */
export const hasSharedNetwork = ({ container }: Pick<Template, "container">): boolean =>
  (container?.sharesNetwork ?? container?.networkOf) !== undefined;

export function* sharedNetworkFaults({
  container = {},
  ports,
  ownNetwork,
  internet,
  cloudMetadata,
  peers,
}: Template): Iterable<Fault> {
  // Its side containers would have the node's network without asking for it.
  if (container.sharesNetwork === true && container.hostNetwork === true)
    yield {
      path: ["container", "hostNetwork"],
      message: "the node's network cannot be passed on",
      hint: "give it to each service",
    };
  if (container.networkOf === undefined) return;
  const ofOwner = {
    ports: ports[0],
    own_network: ownNetwork,
    internet,
    cloud_metadata: cloudMetadata,
    peers,
    host_network: container.hostNetwork,
    share_network: container.sharesNetwork,
    nameservers: container.nameservers,
    extra_hosts: container.extraHosts,
    "net.* sysctls": Object.keys(container.sysctls ?? {}).find((name) => name.startsWith("net.")),
  };
  for (const [key] of Object.entries(ofOwner).filter(([, value]) => value !== undefined))
    yield {
      path: ["container", "networkOf"],
      message: `in the network of ${container.networkOf} it cannot have ${key}`,
      hint: `give that to ${container.networkOf}`,
    };
}
