/** While no agent listens, the kernel passes the instances' queries to a DNS server of the node. So outside names resolve without an agent. */
import { hostInterface } from "../../host-interface.ts";
import { failureMessage } from "../../workloads/runtime/tool.ts";
import type { HostEnvironment, NetworkPlan } from "../ports.ts";
import type { Programs } from "../programs.ts";
import { elementsOf, filterVersion } from "../rule-text.ts";

/** Matches a packet for which the host has an ordinary socket. */
const hasListener = "socket transparent 0";

const hostsWithSocketMatch = new WeakSet<Programs>();

/** A kernel without the module nft_socket would refuse the host's whole table, so it gets no fallback. */
export async function fitFallback(host: Programs, environment: HostEnvironment): Promise<HostEnvironment> {
  if (!environment.fallbackResolver || hostsWithSocketMatch.has(host)) return environment;
  const trial = `add table inet aether_trial; add chain inet aether_trial trial; add rule inet aether_trial trial ${hasListener}`;
  if ((await failureMessage(host.run(["nft", "--check", trial]))) !== null) return { ...environment, fallbackResolver: null };
  hostsWithSocketMatch.add(host);
  return environment;
}

/** Chains of the host's table, by name. */
export function renderResolverFallback(
  { own, instances }: NetworkPlan,
  { fallbackResolver, resolverPort = 53 }: HostEnvironment,
  natPriority: number,
): Readonly<Record<string, readonly string[]>> {
  // Queries would be a way out for an instance without internet.
  const callers = instances.filter(({ link, internet }) => link !== "host" && internet).map(({ address }) => address);
  if (!fallbackResolver || filterVersion(4, [fallbackResolver.host]).length === 0 || callers.length === 0) return {};
  const query = (protocol: string): string =>
    `iifname "${hostInterface}" ip daddr ${own.agent} ${protocol} dport ${resolverPort}`;
  const toFallback = `ip saddr ${elementsOf(callers)} dnat ip to ${fallbackResolver.host}:${fallbackResolver.port}`;
  return {
    // A translation lasts for as long as datagrams come, and nginx sends all from one port. A zone of its own ends it when the agent is back.
    fallback_zone: [
      "type filter hook prerouting priority raw",
      `${query("udp")} ${hasListener} accept`,
      `${query("udp")} ct original zone set 1`,
    ],
    fallback: [
      `type nat hook prerouting priority ${natPriority}`,
      `${query("udp")} ct original zone 1 ${toFallback}`,
      `${query("tcp")} ${hasListener} accept`,
      `${query("tcp")} ${toFallback}`,
    ],
  };
}
