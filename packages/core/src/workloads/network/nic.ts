/** A bridged NIC as its placement has it. */
import * as Schema from "effect/Schema";
import { between, listOf, matching } from "../../kernel/fields.ts";
import { UnicastMac } from "../spec/keys/stored-values.ts";
import { Ipv4, Name } from "../spec/spec.ts";

const optional = Schema.optionalKey;

/** What a node needs to know of a network. */
export const segmentFields = {
  /** A bridge or a NIC of the nodes. Absent: each node's AETHER_UPLINK. */
  interface: optional(matching(/^[A-Za-z0-9][\w.-]{0,14}$/, "the name of a network interface")),
  vlan: optional(between(1, 4_094)),
  subnet: matching(/^[\d.]{7,15}\/(?:[89]|[12]\d|30)$/, "an IPv4 subnet from /8 to /30, such as 192.168.1.0/24"),
  gateway: optional(Ipv4),
  dns: optional(listOf(Ipv4, 3)),
};

/** `dhcp`: the node has seen the site's server lease it. `guest`: only the guest agent says so. */
export const FoundAddress = Schema.Struct({
  address: Ipv4,
  by: Schema.Literals(["dhcp", "guest"]),
  leaseSeconds: optional(between(0, 2 ** 32 - 1)),
});
export type FoundAddress = typeof FoundAddress.Type;

export const nicFields = {
  network: Name,
  mac: UnicastMac,
  /** Given by the cluster. Absent: the guest asks the site's DHCP server. */
  address: optional(Ipv4),
};

/** Only `found` changes during a placement's life. It is what the node has reported, once the leader has accepted it. */
export const Nic = Schema.Struct({ ...nicFields, ...segmentFields, found: optional(FoundAddress) });
export type Nic = typeof Nic.Type;

/** The id of the row of an instance's further NIC. The first NIC's row has the instance's name, and counts as number 1. */
export const furtherNicId = (instance: string, index: number): string => `${instance}/${index + 2}`;
export const instanceOfNic = (id: string): string => id.split("/", 1).join();
