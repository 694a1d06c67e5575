/**
 * The router's address translation: to the resolver, from lasting addresses to instances or to the relay, and to tasks that live in the
 * host's network. It only redirects. Who may pass is decided by the filter, from the addresses before the translation.
 */
import { isIPv4 } from "node:net";
import type { HostPort } from "@aether/core/internal/kernel/address";
import { sharedAddresses } from "@aether/core/internal/network/addressing/blocks";
import type { LastingAddress, NetworkPlan, PlannedInstance, HostEnvironment } from "../ports.ts";
import { filterVersion, portText, ruleWith } from "../rule-text.ts";
import type { Chains } from "./filter.ts";
import { uplinkInterface } from "./names.ts";

export function renderTranslation(plan: NetworkPlan, environment: HostEnvironment): Chains {
  const { lasting, resolverPort = 53, dnsProxyClients = [] } = environment;
  const { own, settings } = plan;
  const here = plan.instances.filter(({ isHere }) => isHere);
  // The range is of IPv4, so nothing can be translated to a task at a node's IPv6 address.
  const translated = here.filter(({ link, host }) => link === "host" && isIPv4(host));
  const onHost = new Map(translated.map((instance) => [instance.address, instance]));
  const guests = here.filter(({ link }) => link === "tap").map(({ address }) => address);
  const hosts = [...onHost.values()].map(({ host }) => host);
  const { gateway } = sharedAddresses(settings.range);
  const query = `ip daddr ${gateway} meta l4proto { tcp, udp } th dport 53`;
  const proxied = here.map(({ address }) => address).filter((address) => dnsProxyClients.includes(address));
  return {
    // A translation lasts for as long as datagrams come, and nginx sends all from one port. Another zone ends it when the server changes.
    zones: [
      "type filter hook prerouting priority raw",
      ...ruleWith(proxied, (list) => `ip saddr ${list} ip daddr ${gateway} udp dport 53 ct original zone set 1`),
    ],
    destinations: [
      "type nat hook prerouting priority dstnat",
      ...ruleWith(proxied, (list) => `${query} ip saddr ${list} dnat to ${own.entrance}:${resolverPort}`),
      `${query} dnat to ${own.agent}:${resolverPort}`,
      ...ruleWith(
        here.flatMap(portTranslations),
        (map) => `dnat ip addr . port to ip daddr . meta l4proto . th dport map ${map}`,
      ),
      ...lasting.flatMap((address) => lastingRules(address, onHost, guests)),
    ],
    hairpins: [
      "type nat hook postrouting priority srcnat",
      // The caller may be on the host too, whose answer would then not pass the router again.
      ...ruleWith(hosts, (list) => `oifname "${uplinkInterface}" ct status dnat ip daddr ${list} snat to ${own.tunnels[0]}`),
      // An instance that reaches itself through its service's address would drop a packet from its own address.
      ...ruleWith(
        here.map(({ address }) => `${address} . ${address}`),
        (pairs) => `ct status dnat ip saddr . ip daddr ${pairs} snat to ${gateway}`,
      ),
    ],
  };
}

function portTranslations({ address, link, host, ports }: PlannedInstance): readonly string[] {
  if (link === "host" && filterVersion(4, [host]).length === 0) return [];
  return ports.flatMap(({ protocol, port, aliases }) => {
    const numbers = link === "host" ? [port, ...aliases] : aliases;
    const target = `${link === "host" ? host : address} . ${port}`;
    return numbers.map((number) => `${address} . ${portText({ protocol, port: number })} : ${target}`);
  });
}

/** Each side, a release, takes its weight's share of the connections that the sides before it have left. */
function lastingRules(
  { host, forwards, instances, unready = [] }: LastingAddress,
  onHost: ReadonlyMap<string, PlannedInstance>,
  guests: readonly string[],
): readonly string[] {
  const starting = filterVersion(4, unready).filter((address) => !onHost.has(address));
  if (starting.length > 0) return [`ip daddr ${host} dnat to ${chooseAmong(starting)}`];
  // A connection is translated only once here, so one to a task on this host goes straight to the node's port.
  const targetOf = (instance: HostPort): string => `${onHost.get(instance.host)?.host ?? instance.host} . ${instance.port}`;
  const declared = forwards.flatMap(({ port, relayPort, protocol, isDirect, sides, role }) => {
    const match = `ip daddr ${host} ${protocol === "udp" ? "udp" : "tcp"} dport ${port}`;
    const direct = (from: string) =>
      sides.map(({ weight, instances: ready }, index) => {
        const rest = sides.slice(index).reduce((sum, side) => sum + side.weight, 0);
        const share = weight < rest ? ` numgen random mod ${rest} < ${weight}` : "";
        return `${from}${match}${share} dnat ip addr . port to ${chooseAmong(ready.map(targetOf))}`;
      });
    if (isDirect) return direct("");
    // A connection through the relay could not follow a guest to another node. But only the relay knows who has a role.
    const isIpv4 = sides.every((side) => side.instances.every((instance) => isIPv4(instance.host)));
    const isForKernel = protocol !== "udp" && isIpv4 && role === undefined;
    const ofGuests = isForKernel ? ruleWith(guests, (list) => `ip saddr ${list} `).flatMap(direct) : [];
    return [...ofGuests, `${match} dnat to ${host}:${relayPort}`];
  });
  const withInterface = filterVersion(4, instances).filter((address) => !onHost.has(address));
  return withInterface.length === 0 ? declared : [...declared, `ip daddr ${host} dnat to ${chooseAmong(withInterface)}`];
}

const chooseAmong = (targets: readonly string[]): string =>
  `numgen random mod ${targets.length} map { ${targets.map((target, turn) => `${turn} : ${target}`).join(", ")} }`;
