/** The nftables table that keeps ports private, as text: docs/internals/workloads.md. */
import { isIP } from "node:net";
import type { NetworkMode } from "@aether/core/internal/config/network-settings";
import { dynamicPorts } from "@aether/core/internal/workloads/spec/needs";
import { hostInterface } from "../../host-interface.ts";

export interface Port {
  readonly protocol: "tcp" | "udp";
  readonly port: number;
}

/** A tenant with instances on this node, which reach no private port but the tenant's own. */
export interface TenantAccess {
  /** Of the sockets of its processes and QEMU machines. */
  readonly gid: number;
  /** Of its containers. */
  readonly subnets: readonly string[];
  /** Of its instances with an interface in the private network. */
  readonly addresses: readonly string[];
  readonly localPorts: readonly Port[];
  readonly endpoints: readonly (Port & { readonly host: string })[];
}

export interface PortFilter {
  /** This node's private ports. */
  readonly ports: readonly Port[];
  /** The IP addresses of the cluster's nodes. */
  readonly nodes: readonly string[];
  /** Further addresses and subnets that are admitted. */
  readonly allowFrom: readonly string[];
  /** Addresses that `allowFrom` does not admit, although one of its subnets has them. */
  readonly excepted?: readonly string[];
  readonly containerSubnets: readonly string[];
  readonly tenants: readonly TenantAccess[];
  /** Absent while the private network is off. */
  readonly networkMode?: NetworkMode;
}

export const families = [
  { version: 4, match: "ip", type: "ipv4_addr" },
  { version: 6, match: "ip6", type: "ipv6_addr" },
] as const;
type Family = (typeof families)[number];

/** After connection tracking (-200), and before podman and Docker translate a published port to their container (-100). */
const priority = -150;
/** A UDP socket that listens on all addresses also gets broadcasts and multicasts. */
const isPrivatePort = "fib daddr type { local, broadcast, multicast, anycast } meta l4proto . th dport @ports";
const lastingAddresses = "240.0.0.0/5";

/** One transaction, so no packet meets an empty table. */
export function renderRules(table: string, filter: PortFilter): string {
  const parts = [
    renderSet("ports", "type inet_proto . inet_service", filter.ports.map(renderPort)),
    ...families.flatMap((family) => renderAddressSets(family, filter)),
    renderChain("from_nodes", fromNodesRules(filter.networkMode)),
    renderChain("to_other_tenants", toOtherTenantsRules),
    ...filter.tenants.map((tenant, index) => renderChain(`tenant_${index}`, tenantRules(tenant))),
    renderChain("prerouting", preroutingRules(filter.tenants)),
    renderChain("output", outputRules(filter.tenants)),
  ];
  return `add table ${table}\ndelete table ${table}\ntable ${table} {\n${parts.join("\n")}\n}\n`;
}

/**
 * Every packet is judged, not only a connection's first, so a stranger's connection ends when its port becomes private.
 * Replies pass only for UDP and for containers' outgoing connections, which may have a private port's number. Other TCP replies do not:
 * after a flush the kernel takes whoever sends first for the client, and would count a stranger's packets as replies.
 */
function preroutingRules(tenants: readonly TenantAccess[]): readonly string[] {
  const ofContainers = tenants.flatMap(({ subnets }, index) =>
    forEachSubnet(subnets, ({ match }, subnet) => `ct state new ${match} saddr ${subnet} jump tenant_${index}`),
  );
  // What leaves the router for another node's port is masqueraded, and would pass there for this node's own call.
  const ofRouter = tenants.flatMap(({ addresses }, index) =>
    addresses.map((address) => `ct state new iifname "${hostInterface}" ip saddr ${address} jump tenant_${index}`),
  );
  return [
    `type filter hook prerouting priority ${priority}`,
    "iif lo accept",
    "ct direction reply meta l4proto udp accept",
    "ct direction reply ct status snat accept",
    ...ofContainers,
    ...ofRouter,
    `${isPrivatePort} goto from_nodes`,
    // A neighbour can route a container's own address through this node, and the engines forward that to a published port.
    ...families.map(({ match, version }) => `${match} daddr @containers${version} ct direction original goto from_nodes`),
  ];
}

/**
 * Another node must call an address that all nodes know, because it keeps its tenants from no other, such as a virtual IP.
 * This node's containers call from their own addresses. Those count only on the interface that leads to them.
 *
 * The router of the private network has checked its callers itself. While that network is enforced, other nodes must come through it, and
 * keep only the connections that they have. So do containers, unless the network's table has checked the call, and marked it.
 */
function fromNodesRules(mode: NetworkMode | undefined): readonly string[] {
  const state = mode === "enforcing" ? "ct state established " : "";
  return [
    ...(mode === undefined ? [] : [`iifname "${hostInterface}" accept`]),
    ...families.flatMap(({ match, version }) => [
      `${state}${match} saddr @nodes${version} ${match} daddr @nodes${version} accept`,
      `${match} saddr @allowed${version} ${match} saddr != @excepted${version} accept`,
      `${match} saddr @containers${version} fib saddr . iif oif exists ${state}accept`,
    ]),
    ...(mode === "enforcing" ? ["ip saddr @containers4 fib saddr . iif oif exists ct mark != 0 accept"] : []),
    "counter drop",
  ];
}

/** Only new connections are judged, so those to an instance that is being drained go on after its endpoint is gone. */
const outputRules = (tenants: readonly TenantAccess[]): readonly string[] => [
  `type filter hook output priority ${priority}`,
  ...tenants.map(({ gid }, index) => `ct state new meta skgid ${gid} jump tenant_${index}`),
];

function tenantRules({ subnets, localPorts, endpoints }: TenantAccess): readonly string[] {
  const toEndpoints = families.flatMap((family) => {
    const own = endpoints.filter(({ host }) => isOfFamily(host, family));
    const elements = own.map((endpoint) => `${endpoint.host} . ${renderPort(endpoint)}`);
    return acceptAny(`${family.match} daddr . meta l4proto . th dport`, elements);
  });
  return [
    ...forEachSubnet(subnets, ({ match }, subnet) => `${match} daddr ${subnet} accept`),
    ...acceptAny("fib daddr type local meta l4proto . th dport", localPorts.map(renderPort)),
    ...toEndpoints,
    "goto to_other_tenants",
  ];
}

/**
 * A node knows its own private ports exactly. Of other nodes it knows only the healthy instances, so it closes their whole range.
 * Lasting addresses are checked by their own table, and their ports may have any number.
 */
const toOtherTenantsRules = [
  `ip daddr ${lastingAddresses} accept`,
  `${isPrivatePort} counter drop`,
  "fib daddr type local accept",
  ...families.flatMap(({ match, version }) => [
    `${match} daddr @nodes${version} meta l4proto { tcp, udp } th dport ${dynamicPorts[0]}-${dynamicPorts[1] - 1} counter drop`,
    `${match} daddr @containers${version} counter drop`,
  ]),
];

function renderAddressSets(family: Family, { nodes, allowFrom, excepted = [], containerSubnets }: PortFilter): readonly string[] {
  const ofFamily = (addresses: readonly string[]) => addresses.filter((address) => isOfFamily(address, family));
  const ranges = `type ${family.type}; flags interval; auto-merge`;
  // Thousands of nodes load much faster into a set without intervals.
  const singleNodes = nodes.filter((address) => !address.includes("/"));
  return [
    renderSet(`nodes${family.version}`, `type ${family.type}`, ofFamily(singleNodes)),
    renderSet(`allowed${family.version}`, ranges, ofFamily(allowFrom)),
    renderSet(`excepted${family.version}`, `type ${family.type}`, ofFamily(excepted)),
    renderSet(`containers${family.version}`, ranges, ofFamily(containerSubnets)),
  ];
}

/** Other nodes report these addresses, so whatever is no plain address or subnet must stay out of the rules. */
export function isOfFamily(text: string, { version }: Family): boolean {
  const [, address = ""] = /^([\d.:a-f]+)(?:\/\d{1,3})?$/i.exec(text) ?? [];
  return isIP(address) === version;
}

const forEachSubnet = (subnets: readonly string[], rule: (family: Family, subnet: string) => string): readonly string[] =>
  families.flatMap((family) => subnets.filter((subnet) => isOfFamily(subnet, family)).map((subnet) => rule(family, subnet)));

const renderPort = ({ protocol, port }: Port): string => `${protocol} . ${port}`;
export const renderElements = (elements: readonly string[]): string => `{ ${[...new Set(elements)].toSorted().join(", ")} }`;

/** nft refuses an empty list. */
const acceptAny = (match: string, elements: readonly string[]): readonly string[] =>
  elements.length === 0 ? [] : [`${match} ${renderElements(elements)} accept`];

const renderSet = (name: string, definition: string, elements: readonly string[]): string =>
  `  set ${name} { ${definition}; ${elements.length === 0 ? "" : `elements = ${renderElements(elements)}; `}}`;

export const renderChain = (name: string, rules: readonly string[]): string =>
  `  chain ${name} {\n    ${rules.join("\n    ")}\n  }`;
