/** What an agent is told of the private network. */
import { viewKey } from "../../kernel/view-key.ts";
import type { Group } from "../policy/groups.ts";

export type { NetworkSettings } from "../../config/network-settings.ts";

/** WireGuard's public keys, in Base64. Each interface has its own, so that they can be rotated one after the other. */
export interface PublicKeys {
  readonly direct: string;
  readonly relayed: string;
}

/** A node, in its own view and in those of its peers. */
export interface NetworkNodeView {
  /** The first has the node's reserved addresses. */
  readonly blocks: readonly string[];
  /** Absent until the node has reported a router. It is nobody's peer until then. */
  readonly keys?: PublicKeys;
  /** The keys that it is about to take. A peer tries them when the present ones get no answer. */
  readonly nextKeys?: PublicKeys;
  /** "IP:PORT", in the order in which a peer tries them. */
  readonly endpoints: readonly string[];
  readonly isEntrance?: true;
  /** It is a peer of the relay nodes, and can be reached through them by others that are. */
  readonly isRelayed?: true;
  /** It is a relay node, and carries the tunnel addresses with this index. */
  readonly relaySlot?: 0 | 1;
  /** Index of the entry that last ordered new keys. */
  readonly rotation?: number;
}

/** An instance, under its IP address. It is in the views of its own node and of the nodes that may talk to it. */
export interface NetworkAddressView {
  readonly placement: string;
  readonly node: string;
  /** Index of the entry that gave the address. It tells the newer of two placements in a slot, whose ids end at random. */
  readonly givenIndex: number;
  /** The name that its instances have in DNS, if that is not the workload's. */
  readonly alias?: string;
  readonly groups: readonly Group[];
  /** The names of the ports that entrances reach. */
  readonly routedPorts?: readonly string[];
  /** The target of an open live migration, and the index of the entry that named it. */
  readonly movingTo?: { readonly node: string; readonly index: number };
}

/** A node's address blocks, keys and tunnel endpoints, under its name. The nodes that watch one of its groups get them. */
export const networkNodesInView = viewKey<NetworkNodeView>("network-node");
/** An instance in the private network, under its IP address. The nodes that watch one of its groups get it. */
export const networkAddressesInView = viewKey<NetworkAddressView>("network-address");

/** The oldest first, so that in a map by slot the newer of two placements remains. */
export const listAddressesByAge = (view: Parameters<typeof networkAddressesInView.entries>[0]) =>
  networkAddressesInView.entries(view).toSorted(([, a], [, b]) => a.givenIndex - b.givenIndex);
