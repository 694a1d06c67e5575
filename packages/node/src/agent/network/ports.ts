/** What the parts of a node's private network ask of each other. See docs/internals/network.md. */
import type { ReservedAddresses } from "@aether/core/internal/network/addressing/blocks";
import type { Group } from "@aether/core/internal/network/policy/groups";
import type { NetworkLink, PeerStatus, RouterReport } from "@aether/core/internal/network/protocol/report";
import type { NetworkNodeView, NetworkSettings } from "@aether/core/internal/network/protocol/view-key";
import type { PortRange } from "@aether/core/internal/workloads/spec/fixed-ports";
import type { Forward } from "../delivery/addresses/table.ts";

/** All that the node's kernel should have. */
export interface NetworkPlan {
  /** Of the view that it was made from. */
  readonly index: number;
  readonly settings: NetworkSettings;
  /** The addresses and subnets outside the network that reach private ports on the node. */
  readonly allowFrom: readonly string[];
  readonly own: ReservedAddresses & { readonly name: string; readonly view: NetworkNodeView };
  readonly peers: readonly PlannedPeer[];
  /** The addresses in each group that an instance of this node admits or reaches. */
  readonly sets: Readonly<Record<Group, readonly string[]>>;
  /** For the same groups, the `agent` addresses of the other nodes that have a member. Their relays call for their instances. */
  readonly relaySets: Readonly<Record<Group, readonly string[]>>;
  readonly instances: readonly PlannedInstance[];
}

/** A node that has reported its keys. */
export interface PlannedPeer {
  readonly name: string;
  readonly view: NetworkNodeView;
  /** Its blocks as /26, and as /32 each address of another block that has migrated to it. */
  readonly prefixes: readonly string[];
}

export interface PlannedInstance {
  readonly placement: string;
  readonly workload: string;
  readonly address: string;
  readonly link: NetworkLink;
  /** False while the guest is still on the source of its migration. Nothing is routed to its interface until then. */
  readonly isHere: boolean;
  /** For the link "host". Without one the task is reached, and reaches nobody. */
  readonly identity?: TaskIdentity;
  /** The node's address, at which the task's ports on the node answer. */
  readonly host: string;
  readonly groups: readonly Group[];
  readonly internet: boolean;
  /** It reaches the metadata service, whatever `blocked` and `internet` say. */
  readonly cloudMetadata?: true;
  readonly ports: readonly PlannedPort[];
  /** Of an instance with an interface: further published ports, which have the same numbers on the node. */
  readonly ranges?: readonly PortRange[];
}

export interface PlannedPort {
  readonly protocol: Transport;
  /** Where the program answers: at its own address, or with the link "host" at the node's. */
  readonly port: number;
  /** Further numbers at the instance's address that lead to `port`. */
  readonly aliases: readonly number[];
  readonly isRouted: boolean;
  readonly hasMetrics?: true;
  /** The port of the node at which everybody reaches it. */
  readonly published?: number;
  /** For a private port of an instance with an interface: the port of the node at which `allowFrom` reaches it. */
  readonly allowed?: number;
}

export type Transport = "tcp" | "udp";

/** How the host tells the connections of a task from others: by a container's address, or by a cgroup of version 2 below /sys/fs/cgroup. */
export type TaskIdentity = { readonly source: string } | { readonly cgroup: string };

/** One tenant's lasting address of a service, as the router serves it to instances with an interface. */
export interface LastingAddress {
  /** Refusals are counted under this id. */
  readonly service?: string;
  readonly host: string;
  /** The placements that may use it. */
  readonly callers: readonly string[];
  readonly forwards: readonly Pick<Forward, "port" | "relayPort" | "protocol" | "isDirect" | "sides" | "role">[];
  /** The addresses of the ready instances, for all other ports. Only a caller of the same application or peer group gets there. */
  readonly instances: readonly string[];
  /** While no instance is ready, all ports lead to these. */
  readonly unready?: readonly string[];
}

/** A port on some node at which an endpoint answered before it had a private address. Programs may still know it. */
export interface NodePort {
  readonly host: string;
  readonly protocol: Transport;
  readonly port: number;
  /** The endpoint's private address, at which the port has the same number. */
  readonly address: string;
  /** Everybody may reach it at the node. */
  readonly isPublished?: boolean;
}

/** What the kernel needs besides the plan. */
export interface HostEnvironment {
  readonly lasting: readonly LastingAddress[];
  readonly nodePorts: readonly NodePort[];
  /** The host's IPv4 addresses outside the range. */
  readonly hostAddresses: readonly string[];
  /** The ports of the host that everybody may reach, besides those that instances publish: the entrance's. */
  readonly publicPorts: readonly { readonly protocol: Transport; readonly port: number }[];
  /**
   * The host's DNS servers, and the addresses of the agent's resolver. `blocked` spares their port 53: for containers the resolver is in
   * 169.254.0.0/16, and GCP and Azure serve DNS at their metadata addresses.
   */
  readonly resolvers: readonly string[];
  /** Where the resolver listens at the node's `agent` address. Default: 53. */
  readonly resolverPort?: number;
  /** The addresses whose queries go to the DNS proxy instead, which has the same port at the node's `entrance` address. */
  readonly dnsProxyClients?: readonly string[];
}

/** The interfaces wg0 and wg1 of the router, their keys and peers, and all routes that lead into them. */
export interface Tunnels {
  /**
   * Makes the kernel equal to the plan, also after a boot and after an earlier agent. The router's namespace, its rules and the node's
   * reserved addresses exist by then. Calls do not overlap.
   */
  apply(plan: NetworkPlan): Promise<void>;
  /** Its part of the node's receipt. Undefined until the first `apply` has ended. */
  report(): TunnelReport | undefined;
  /** "unknown" until that address's node has answered a probe, or all ways to it have failed. */
  pathTo(address: string): "open" | "broken" | "unknown";
  /** Whether that address's node has ever answered a probe, also one of an earlier agent. */
  hasBeenOpen(address: string): boolean;
  /** The named peers that answer, each with the index that its kernel has. Null: its agent is down. */
  probePeers(names: readonly string[]): Promise<ReadonlyMap<string, number | null>>;
  status(names?: readonly string[]): Promise<readonly PeerStatus[]>;
  /** Leaves the interfaces as they are. */
  close(): Promise<void>;
}

export type TunnelReport = Omit<RouterReport, "state" | "blocks" | "refusals">;
