/**
 * The ports of the firewall and the load balancer that Aether has created in a cloud. They follow from what the files declare, so nobody
 * keeps a second list: the cluster's own ports, those of entrances and TCP routes, and those that workloads publish.
 */
import { arePortsPrivate } from "../../cluster/cluster/port-policy.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { adminSourcesIn, hasPrivateAddresses } from "../../config/admin-sources.ts";
import type { CloudSettings } from "../../config/cloud-settings.ts";
import { memberRolesIn } from "../../config/member-roles.ts";
import { networkSectionIn, networkSettingsIn } from "../../config/network-settings.ts";
import { ipText, parseIpOrSubnet } from "../../kernel/ip.ts";
import type { World } from "../../kernel/world.ts";
import { dynamicPorts } from "../../workloads/spec/needs.ts";
import { publishedPortsOf } from "../../workloads/spec/private-ports.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { defaultSettings } from "../ingress/settings.ts";
import { entrances } from "../ingress/state.ts";
import { isHttp } from "../routing/plan.ts";
import { routings } from "../routing/state.ts";
import { anywhere, type OpenPort } from "./open-port.ts";
import { agentPortOffset } from "../../cluster/agent-protocol/endpoint.ts";

type PortRange = Omit<OpenPort, "sources">;

export const webPorts: readonly number[] = [defaultSettings.httpPort, defaultSettings.httpsPort];
const sshPort = 22;
const dynamicRange = { port: dynamicPorts[0], through: dynamicPorts[1] - 1 };
const protocols = ["tcp", "udp"] as const;

/** For a cluster that has no log yet. */
export const firstFirewallPorts = (settings: CloudSettings, configuration: unknown): readonly OpenPort[] =>
  ownPorts(settings, configuration, []);

export function firewallPorts(world: World, settings: CloudSettings): readonly OpenPort[] {
  const configuration = theCluster(world)?.row.configuration;
  // The cluster's own ports are joined with no others, so that no workload changes their rules.
  const own = ownPorts(settings, configuration, proxyPorts(world).map(tcp));
  const declared = without(limitedPorts(settings, configuration), [...entrancePorts(world).map(tcp), ...publishedPorts(world)]);
  const further = openToAll(declared.filter((range) => !own.some((open) => covers(open, range))));
  return [...own.map((open): OpenPort => ({ ...open, isEssential: true })), ...further, ...portsOfAllowedSources(configuration)];
}

function ownPorts(settings: CloudSettings, configuration: unknown, ofProxies: readonly PortRange[]): readonly OpenPort[] {
  const limited = limitedPorts(settings, configuration);
  const sources = toCidrs(adminSourcesIn(configuration) ?? []);
  return [
    ...limited.map((port) => ({ ...tcp(port), sources })),
    ...openToAll(without(limited, [...clusterPorts(settings, configuration), ...ofProxies])),
  ];
}

/** The TCP ports that only `admin_from` reaches. */
function limitedPorts(settings: CloudSettings, configuration: unknown): readonly number[] {
  if (adminSourcesIn(configuration) === undefined) return [];
  return hasPrivateAddresses(configuration) ? [sshPort, settings.nodePort] : [sshPort];
}

/** A vendor's rules only add up, so a workload's range around a limited port would open that port on every machine. */
const without = (tcpPorts: readonly number[], ranges: readonly PortRange[]): readonly PortRange[] =>
  tcpPorts.reduce((left, port) => left.flatMap((range) => splitAt(port, range)), ranges);

function splitAt(tcpPort: number, range: PortRange): readonly PortRange[] {
  if (!covers(range, tcp(tcpPort))) return [range];
  const below = { ...range, through: tcpPort - 1 };
  const above = { ...range, port: tcpPort + 1, through: range.through ?? range.port };
  return [below, above].filter(({ port, through }) => port <= through);
}

const covers = (outer: PortRange, inner: PortRange): boolean =>
  outer.protocol === inner.protocol && outer.port <= inner.port && (inner.through ?? inner.port) <= (outer.through ?? outer.port);

/** The entrances' ports for HTTP and HTTPS. */
export const proxyPorts = (world: World): readonly number[] =>
  [...world.all(entrances)].flatMap(({ row }) => [row.settings.httpPort, row.settings.httpsPort]);

/** Never empty, because a load balancer without a port could lose its address. */
export function balancerPorts(world: World): readonly number[] {
  const ports = entrancePorts(world);
  return ports.length === 0 ? webPorts : ports;
}

const tcp = (port: number): PortRange => ({ protocol: "tcp", port });

/** Agents at other sites come from anywhere, and so do operators without `admin_from`. Their ports answer only to a key or a certificate. */
function clusterPorts(settings: CloudSettings, configuration: unknown): readonly PortRange[] {
  const ranges = [sshPort, settings.nodePort, settings.nodePort + agentPortOffset].map(tcp);
  if (memberRolesIn(configuration).entrances) ranges.push(...webPorts.map(tcp));
  const network = networkSettingsIn(configuration);
  if (network !== undefined) ranges.push({ protocol: "udp", port: network.port });
  // Without private addresses and tunnels, nodes reach each other's workloads from public addresses, which change.
  if (!hasPrivateAddresses(configuration) && network?.mode !== "enforcing")
    ranges.push(...protocols.map((protocol) => ({ protocol, ...dynamicRange })));
  return ranges;
}

function entrancePorts(world: World): readonly number[] {
  const ofProxies = proxyPorts(world);
  if (ofProxies.length === 0) return [];
  const routes = [...world.all(routings)].flatMap(({ row }) => row.routing.routes);
  const ofRoutes = routes.flatMap((route) => (isHttp(route) ? [] : [route.port]));
  return [...new Set([...ofProxies, ...ofRoutes])].toSorted((a, b) => a - b);
}

function publishedPorts(world: World): readonly PortRange[] {
  const ports = world
    .by(workloads, "has", "published-port")
    .flatMap(({ row }) => [row.spec, ...row.earlier].flatMap(({ template }) => publishedPortsOf(template, row.spec.tenant)));
  return ports.flatMap(({ host, through, protocol: declared }): PortRange[] => {
    const protocol = declared === "udp" ? "udp" : "tcp";
    if (host !== undefined) return [{ protocol, port: host, through: through ?? host }];
    // The node picks this port. The whole range may be open only where the nodes guard the other ports in it.
    return arePortsPrivate(world) ? [{ protocol, ...dynamicRange }] : [];
  });
}

/** `[network] allow_from` reaches private ports. */
function portsOfAllowedSources(configuration: unknown): readonly OpenPort[] {
  const sources = toCidrs(networkSectionIn(configuration).allow_from ?? []);
  return sources.length === 0 ? [] : protocols.map((protocol) => ({ protocol, ...dynamicRange, sources }));
}

/** Vendors take a subnet only by its first address, and no bare address. */
function toCidrs(sources: readonly string[]): readonly string[] {
  const subnets = sources.flatMap((source) => parseIpOrSubnet(source) ?? []);
  return [...new Set(subnets.map((subnet) => `${ipText(subnet)}/${subnet.prefix}`))];
}

/** Ranges that touch become one, because vendors allow few rules and refuse a repeated one. */
function openToAll(ranges: readonly PortRange[]): readonly OpenPort[] {
  const merged: { readonly protocol: PortRange["protocol"]; readonly port: number; through: number }[] = [];
  const sorted = ranges.toSorted((a, b) => a.protocol.localeCompare(b.protocol) || a.port - b.port);
  for (const { protocol, port, through = port } of sorted) {
    const last = merged.at(-1);
    if (last?.protocol === protocol && port <= last.through + 1) last.through = Math.max(last.through, through);
    else merged.push({ protocol, port, through });
  }
  return merged.map(({ protocol, port, through }) => ({ protocol, port, ...(through > port && { through }), sources: anywhere }));
}
