/**
 * What a cluster needs at a vendor beside its machines: a network, a firewall, an identity, a placement group and a load balancer.
 *
 * Each `ensure` finds the resource by its derived name and its labels, makes what is missing, and corrects what differs. So any process
 * can repeat it, also after a crash halfway. A resource of that name without the owner's labels is a Conflict, and is never changed.
 *
 * A firewall or load balancer without room for all ports still closes the unwanted ones, takes those that port-quota.ts chooses, and then
 * fails with Quota.
 */
import type { Effect } from "effect/Effect";
import type { CloudError, Labels } from "./provider.ts";
import type { OpenPort } from "@aether/core/internal/delivery/firewall/open-port";

/** In the order of deletion: each kind may use those after it. */
export const resourceKinds = ["load-balancer", "firewall", "identity", "placement-group", "network"] as const;
export type ResourceKind = (typeof resourceKinds)[number];

/** One resource may be several objects at the vendor, such as a load balancer with its listeners and target groups. */
export interface CloudResource {
  readonly kind: ResourceKind;
  /** The vendor's name of it, for people. */
  readonly name: string;
  /** What a MachineSpec takes in `networks`, `firewalls`, `identity` or `placementGroup`, and what LoadBalancers takes as a name. */
  readonly ref: string;
  readonly labels: Labels;
  /** A load balancer's public IP address, or its DNS name where the vendor gives no fixed address. */
  readonly address?: string;
}

export interface ResourceRequest {
  /** The cluster's labels, with its id. */
  readonly owner: Labels;
  /** The networks or subnets of the cluster's machines, as in a MachineSpec. Empty for the vendor's default network. */
  readonly networks: readonly string[];
}

export { type OpenPort };

export interface Infrastructure {
  /** Absent where the vendor gives each account a default network. */
  readonly ensureNetwork?: (request: ResourceRequest) => Effect<CloudResource, CloudError>;
  /** Admits exactly `ports`, and all traffic among the cluster's machines at their private addresses. All outbound traffic passes. */
  readonly ensureFirewall: (request: ResourceRequest, ports: readonly OpenPort[]) => Effect<CloudResource, CloudError>;
  /** An identity for the members' machines that may do what the leader does. Absent where machines have none. */
  readonly ensureIdentity?: (request: ResourceRequest) => Effect<CloudResource, CloudError>;
  /** Keeps the members' machines on different hosts. Absent where zones do that. */
  readonly ensurePlacementGroup?: (request: ResourceRequest) => Effect<CloudResource, CloudError>;
  /** Passes exactly these TCP ports to the same ports of its healthy targets. Its address stays when the ports change. */
  readonly ensureLoadBalancer: (
    request: ResourceRequest,
    ports: readonly number[],
    essential?: readonly number[],
  ) => Effect<CloudResource, CloudError>;
  /** All of one kind that carry every given label, also those that are half made or half deleted. An empty selector is Invalid. */
  readonly list: (kind: ResourceKind, selector: Labels) => Effect<readonly CloudResource[], CloudError>;
  /** Checks the labels again, and resolves when no part is left. Waits while the vendor still counts deleted machines as its users. */
  readonly delete: (resource: CloudResource) => Effect<"deleted" | "absent", CloudError>;
}
