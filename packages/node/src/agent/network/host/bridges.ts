/**
 * Containers that started before the cluster enforced share their engine's bridge, where the host's table sees their packets only with the
 * module br_netfilter. A table of the family `bridge` keeps them apart. It exists only while a node has two such containers.
 */
import { basename } from "node:path";
import { admissionsOf } from "@aether/core/internal/network/policy/groups";
import { isInSubnet, parseIp, parseSubnet } from "@aether/core/internal/kernel/ip";
import type { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { failureMessage } from "../../workloads/runtime/tool.ts";
import type { NetworkPlan, PlannedInstance } from "../ports.ts";
import type { Programs } from "../programs.ts";
import { elementsOf, filterVersion, renderChain } from "../rule-text.ts";

/** In the run folder. It holds the chain as long as the table may exist. */
const chainFile = "bridge.nft";

export const listContainerAddresses = (instances: readonly PlannedInstance[]): readonly string[] =>
  instances.flatMap(({ identity }) =>
    identity !== undefined && "source" in identity ? filterVersion(4, [identity.source]) : [],
  );

/** The containers' own addresses, for each group whose members reach each other at any port. */
export function listContainerFamilies({ instances }: NetworkPlan): readonly (readonly string[])[] {
  const containers = instances.filter(({ identity }) => identity !== undefined && "source" in identity);
  const open = containers.flatMap(({ groups }) => admissionsOf(groups).filter(({ access }) => access === "any-port"));
  return [...new Set(open.map(({ from }) => from))]
    .map((group) => listContainerAddresses(containers.filter(({ groups }) => groups.includes(group))))
    .filter((addresses) => addresses.length > 1);
}

/** `isInDoubt`: a firewall may have flushed the table. */
export async function separateContainers(
  host: Programs,
  folder: ProxyFolder,
  plan: NetworkPlan,
  isInDoubt: boolean,
): Promise<void> {
  const addresses = listContainerAddresses(plan.instances);
  if (plan.settings.mode !== "enforcing" || addresses.length < 2) return removeSeparation(host, folder);
  const chain = [renderSeparation(plan, addresses), ...renderIpv6Separation(await listBridgePorts(host, addresses))].join("\n");
  if (chain === folder.read(chainFile) && !isInDoubt) return;
  folder.write(chainFile, chain);
  await host.run(["nft", "--file", "-"], `${deletionOf(folder)}\ntable ${tableOf(folder)} {\n${chain}\n}\n`);
}

export async function removeSeparation(host: Programs, folder: ProxyFolder): Promise<void> {
  if (folder.read(chainFile) === "") return;
  // The table may be gone already, or the kernel may never have taken it.
  await failureMessage(host.run(["nft", `delete table ${tableOf(folder)}`]));
  folder.remove(chainFile);
}

/** A bridge tracks no connections. Of TCP only the first packet is dropped, so connections that were open before go on. */
function renderSeparation(plan: NetworkPlan, all: readonly string[]): string {
  const among = (addresses: readonly string[]): string => `ip saddr ${elementsOf(addresses)} ip daddr ${elementsOf(addresses)}`;
  return renderChain("prerouting", [
    // This is before br_netfilter translates a published port to its container.
    "type filter hook prerouting priority filter",
    ...listContainerFamilies(plan).map((family) => `${among(family)} accept`),
    `${among(all)} tcp flags syn / syn,ack drop`,
    `${among(all)} meta l4proto udp drop`,
  ]);
}

/** The kernel gives each container a link-local address that no plan knows, so IPv6 is told apart by the bridge's ports. */
function renderIpv6Separation(ports: readonly string[]): readonly string[] {
  if (ports.length === 0) return [];
  const names = elementsOf(ports.map((name) => `"${name}"`));
  const among = `iifname ${names} oifname ${names} meta protocol ip6`;
  const rules = [`${among} tcp flags syn / syn,ack drop`, `${among} meta l4proto udp drop`];
  return [renderChain("forward", ["type filter hook forward priority filter", ...rules])];
}

/** The veths of the bridges that have these addresses. A host's other bridges, such as that of bridged machines, keep their IPv6. */
async function listBridgePorts(host: Programs, addresses: readonly string[]): Promise<readonly string[]> {
  const [routes, veths] = await Promise.all([
    host.list<{ readonly dst: string; readonly dev?: string }>("-4", "route", "show", "scope", "link"),
    host.list<{ readonly ifname?: string; readonly master?: string }>("link", "show", "type", "veth"),
  ]);
  const bridges = routes.flatMap(({ dst, dev }) => {
    const subnet = parseSubnet(dst);
    return subnet !== null && addresses.some((address) => isInSubnet(parseIp(address), subnet)) ? (dev ?? []) : [];
  });
  return veths.flatMap(({ ifname = "", master = "" }) => (bridges.includes(master) && /^[\w.-]+$/.test(ifname) ? ifname : []));
}

const tableOf = (folder: ProxyFolder): string => `bridge ${basename(folder.path)}-network`;
const deletionOf = (folder: ProxyFolder): string => `add table ${tableOf(folder)}\ndelete table ${tableOf(folder)}`;
