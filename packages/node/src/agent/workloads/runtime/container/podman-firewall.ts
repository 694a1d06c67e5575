/** Tells whether the firewall still has a container's rules. podman writes them with netavark or CNI, into iptables or nftables. */
import { isInSubnet, parseIp, parseIpOrSubnet } from "@aether/core/internal/kernel/ip";
import { textIn } from "@aether/system/internal/read-or-empty";
import { runTool } from "../tool.ts";

/** Each is empty if it cannot be read. */
export interface Listings {
  /** The table nat of iptables. */
  readonly nat: string;
  /** The chain FORWARD of its table filter, and podman's chains to which that jumps. */
  readonly forward: string;
  readonly nftables: string;
  /** The node's routes. They are read only beside CNI, whose rules name a network by its bridge. */
  readonly routes?: string;
}

export interface ContainerNetwork {
  /** The ports of the node that lead to it. */
  readonly ports: readonly number[];
  readonly addresses: readonly string[];
}

/** netavark writes these rules for each network, and CNI for each container. The group is the source of the packets. */
const masquerade = /^-A POSTROUTING -s (\S+) .*-j (?:NETAVARK|CNI)-/gm;
const admission = /^-A (?:NETAVARK_FORWARD|CNI-FORWARD) -s (\S+) -j ACCEPT/gm;
const admissionInNftables = /\bip saddr (\S+) accept/g;

const isolatedBridge = /^-A CNI-ISOLATION-STAGE-1 -i (\S+)/gm;
const routedSubnet = /^(\S+)/gm;
const forwardChains = ["NETAVARK_FORWARD", "CNI-FORWARD", "CNI-ISOLATION-STAGE-1"];

/** A node has only one of netavark's two firewalls, and may lack the other's program. */
export async function readRules(): Promise<Listings> {
  const list = (program: string, ...words: readonly string[]): Promise<string> => runTool(program, words).catch(() => "");
  const nat = await list("iptables", "-w", "5", "-t", "nat", "-S");
  // The whole table may have many thousands of rules.
  let forward = await list("iptables", "-w", "5", "-S", "FORWARD");
  const chains = forwardChains.filter((chain) => forward.includes(`-j ${chain}`));
  for (const chain of chains) forward += `\n${await list("iptables", "-w", "5", "-S", chain)}`;
  const nftables = await list("nft", "list table inet netavark");
  const routes = chains.includes("CNI-ISOLATION-STAGE-1") ? await list("ip", "-4", "route") : "";
  return { nat, forward, nftables, routes };
}

/** The IPv4 addresses in the network namespace of a process, without those of loopback. */
export function readAddresses(pid: number): readonly string[] {
  const entries = textIn(`/proc/${pid}/net/fib_trie`).matchAll(/\|-- (\S+)\s+\/32 host LOCAL/g);
  const addresses = new Set(Array.from(entries, ([, address = ""]) => address));
  return [...addresses].filter((address) => !address.startsWith("127."));
}

/**
 * Chains are no sign, because `iptables -F` keeps them. Nor are the jumps to them: a container that starts after a flush brings these back,
 * but not the rules of the other containers and their networks.
 */
export function hasRules(listings: Listings, { ports, addresses }: ContainerNetwork): boolean {
  const { nat, forward, nftables } = listings;
  const hasPorts = ports.every((port) => new RegExp(`\\b${port}\\b`).test(`${nat}\n${nftables}`));
  if (!hasPorts) return false;
  if (hasRuleFor(addresses, nftables, admissionInNftables)) return true;
  if (!hasRuleFor(addresses, nat, masquerade)) return false;
  return hasRuleFor(addresses, forward, admission) || isIsolatedBesideFirewalld(addresses, listings);
}

/** Any rule of the kind counts for a container that shows no address. A reload, which interrupts its network, needs proof. */
function hasRuleFor(addresses: readonly string[], listing: string, kind: RegExp): boolean {
  const sources = [...listing.matchAll(kind)].flatMap(([, source = ""]) => parseIpOrSubnet(source) ?? []);
  if (addresses.length === 0) return sources.length > 0;
  return addresses.map(parseIp).some((address) => sources.some((source) => isInSubnet(address, source)));
}

/**
 * CNI may leave the admission of containers to firewalld, but it always keeps the tenants' networks apart with iptables
 * (plugins/meta/firewall/ingresspolicy.go in containernetworking/plugins).
 */
function isIsolatedBesideFirewalld(addresses: readonly string[], { forward, routes = "" }: Listings): boolean {
  if (forward.includes("-j CNI-FORWARD")) return false;
  const bridges = [...forward.matchAll(isolatedBridge)].map(([, bridge]) => bridge);
  const isolatedRoutes = routes.split("\n").filter((route) => bridges.some((bridge) => route.includes(` dev ${bridge} `)));
  return hasRuleFor(addresses, isolatedRoutes.join("\n"), routedSubnet);
}
