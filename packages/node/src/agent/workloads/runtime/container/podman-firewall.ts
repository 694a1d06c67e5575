/** Tells whether the firewall still has a container's rules. podman writes them with netavark or CNI, into iptables or nftables. */
import { isInSubnet, parseIp, parseIpOrSubnet, subnetsOverlap, type Subnet } from "@aether/core/internal/kernel/ip";
import { textIn } from "@aether/system/internal/read-or-empty";
import { failureMessage, runTool } from "../tool.ts";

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

/** The addresses that have a rule of each kind. netavark writes the first two for each network, and CNI for each container. */
export interface Rules {
  readonly masqueraded: readonly Subnet[];
  readonly admitted: readonly Subnet[];
  /** For each address, the ports of the node that lead to it. */
  readonly published: ReadonlyMap<string, readonly PortRange[]>;
}

interface PortRange {
  readonly first: number;
  readonly last: number;
}

export interface ContainerNetwork {
  /** On the node. */
  readonly ports: readonly number[];
  readonly addresses: readonly string[];
}

const forwardChains = ["NETAVARK_FORWARD", "CNI-FORWARD", "CNI-ISOLATION-STAGE-1"];
/** With nftables, netavark writes a rule for each port of a range. */
const listingBytesMax = 2 ** 26;

/** A node has only one of netavark's two firewalls, and may lack the other's program. */
const list = (program: string, ...words: readonly string[]): Promise<string> =>
  runTool(program, words, { maxBuffer: listingBytesMax }).catch(() => "");

const listNftables = (): Promise<string> => list("nft", "list table inet netavark");

export async function readRules(): Promise<Rules> {
  const nat = await list("iptables", "-w", "5", "-t", "nat", "-S");
  // The whole table may have many thousands of rules.
  let forward = await list("iptables", "-w", "5", "-S", "FORWARD");
  const chains = forwardChains.filter((chain) => forward.includes(`-j ${chain}`));
  for (const chain of chains) forward += `\n${await list("iptables", "-w", "5", "-S", chain)}`;
  const nftables = await listNftables();
  const routes = chains.includes("CNI-ISOLATION-STAGE-1") ? await list("ip", "-4", "route") : "";
  return parseRules({ nat, forward, nftables, routes });
}

export function parseRules(listings: Listings): Rules {
  const { nat, forward, nftables } = listings;
  // netavark writes all rules of a network into nftables at once, so one stands for both kinds.
  const inNftables = findSubnets(nftables, /\bip saddr (\S+) accept/g);
  const masqueraded = findSubnets(nat, /^-A POSTROUTING -s (\S+) .*-j (?:NETAVARK|CNI)-/gm);
  const admitted = findSubnets(forward, /^-A (?:NETAVARK_FORWARD|CNI-FORWARD) -s (\S+) -j ACCEPT/gm);
  const leftToFirewalld = findIsolatedByCni(listings).filter((network) => !admitted.some((own) => subnetsOverlap(own, network)));
  return {
    masqueraded: [...masqueraded, ...inNftables],
    admitted: [...admitted, ...leftToFirewalld, ...inNftables],
    published: findPublished(listings),
  };
}

function findPublished({ nat, nftables }: Listings): Rules["published"] {
  const inIptables = nat.matchAll(/--dport (\d+)(?::(\d+))? .*--to-destination ([\d.]+)/g);
  const inNftables = nftables.matchAll(/\bdport (\d+)(?:-(\d+))? .*\bdnat (?:ip )?to ([\d.]+)/g);
  const published = new Map<string, PortRange[]>();
  for (const [, first, last = first, address = ""] of [...inIptables, ...inNftables]) {
    const ranges = published.get(address) ?? [];
    ranges.push({ first: Number(first), last: Number(last) });
    published.set(address, ranges);
  }
  return published;
}

/**
 * CNI may leave the admission of containers to firewalld, but it always keeps the tenants' networks apart with iptables
 * (plugins/meta/firewall/ingresspolicy.go in containernetworking/plugins).
 */
function findIsolatedByCni({ forward, routes = "" }: Listings): readonly Subnet[] {
  const bridges = findGroups(forward, /^-A CNI-ISOLATION-STAGE-1 -i (\S+)/gm);
  const theirRoutes = routes.split("\n").filter((route) => bridges.some((bridge) => route.includes(` dev ${bridge} `)));
  return findSubnets(theirRoutes.join("\n"), /^(\S+)/gm);
}

/** The first group of each match, each text once. */
function findGroups(text: string, pattern: RegExp): readonly string[] {
  const groups = Array.from(text.matchAll(pattern), ([, group = ""]) => group);
  return [...new Set(groups)];
}

const findSubnets = (text: string, pattern: RegExp): readonly Subnet[] =>
  findGroups(text, pattern).flatMap((group) => parseIpOrSubnet(group) ?? []);

/** The IPv4 addresses in the network namespace of a process, without those of loopback. */
export function readAddresses(pid: number): readonly string[] {
  const addresses = findGroups(textIn(`/proc/${pid}/net/fib_trie`), /\|-- (\S+)\s+\/32 host LOCAL/g);
  return addresses.filter((address) => !address.startsWith("127."));
}

/**
 * Chains are no sign, because `iptables -F` keeps them. Nor are the jumps to them: a container that starts after a flush brings these back,
 * but not the rules of the other containers and their networks. Nor is an address alone: a saved copy of the firewall may hold the ports of
 * an earlier container that had it.
 */
export function hasRules({ masqueraded, admitted, published }: Rules, { ports, addresses }: ContainerNetwork): boolean {
  // A reload interrupts the container's network, so it needs proof. Without an address, any rule of a kind may be its own.
  const hasAddress = addresses.length > 0;
  const own = addresses.map(parseIp);
  const isOwn = (subnet: Subnet): boolean => !hasAddress || own.some((address) => isInSubnet(address, subnet));
  const ranges = hasAddress ? addresses.flatMap((address) => published.get(address) ?? []) : [...published.values()].flat();
  const isPublished = (port: number): boolean => ranges.some(({ first, last }) => first <= port && port <= last);
  return masqueraded.some(isOwn) && admitted.some(isOwn) && ports.every(isPublished);
}

/**
 * `nft flush table` keeps the chains, and netavark writes a network's rules only if it finds no chain of that network (src/firewall/nft.rs
 * there). Never rejects.
 */
export async function deleteEmptiedChains(): Promise<void> {
  const chains = findGroups(await listNftables(), /\bchain (nv_\w+_nm\d+) \{\s*\}/g);
  for (const chain of chains) await failureMessage(runTool("nft", [`delete chain inet netavark ${chain}`]));
}
