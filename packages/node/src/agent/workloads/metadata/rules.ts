/** The nftables table that keeps workloads from a cloud's metadata service, as text: docs/internals/workloads.md. */
import { metadataAddresses } from "@aether/core/internal/workloads/spec/cloud-metadata";
import { hostInterface } from "../../host-interface.ts";
import { families, isOfFamily, renderChain, renderElements } from "../private-ports/rules.ts";

export interface CgroupPlace {
  readonly level: number;
  readonly path: string;
  /** The kernel matches by this, and a cgroup that is made again has another. */
  readonly inode: number;
}

export interface MetadataFilter {
  /** The cgroups below which all workloads run. */
  readonly parents: readonly CgroupPlace[];
  /** Of the container engine's networks. */
  readonly subnets: readonly string[];
  /** The instances whose files ask for the service. */
  readonly allowedCgroups: readonly CgroupPlace[];
  readonly allowedAddresses: readonly string[];
}

/** After connection tracking (-200), and before the private network's rules (-160), which would count the attempt as undeclared. */
const priority = -170;
/** The same addresses serve DNS, DHCP and the time. Only TCP carries metadata. */
const toService = families.map((family) => {
  const addresses = metadataAddresses.filter((address) => isOfFamily(address, family));
  return `${family.match} daddr ${renderElements(addresses)} tcp dport != 53`;
});

/** One transaction, so no packet meets an empty table. Only TCP to the service's addresses gets past the first rules of a hook. */
export function renderMetadataRules(table: string, filter: MetadataFilter): string {
  const chains = [
    renderChain("sockets", socketRules(filter)),
    renderChain("forwarded", forwardedRules(filter)),
    renderChain("output", [`type filter hook output priority ${priority}`, ...toService.map((match) => `${match} goto sockets`)]),
    renderChain("prerouting", [
      `type filter hook prerouting priority ${priority}`,
      ...toService.map((match) => `${match} goto forwarded`),
      ...hopLimitRules(filter),
    ]),
  ];
  return `add table ${table}\ndelete table ${table}\ntable ${table} {\n${chains.join("\n")}\n}\n`;
}

/** Processes, machines behind QEMU's NAT, and containers with the node's network. The agent and the host's programs are in other cgroups. */
function socketRules({ parents, allowedCgroups }: MetadataFilter): readonly string[] {
  const rule = ({ level, path, inode }: CgroupPlace, verdict: string): string =>
    `socket cgroupv2 level ${level} "${path}" ${verdict} comment "inode ${inode}"`;
  return [
    ...allowedCgroups.map((cgroup) => rule(cgroup, "accept")),
    ...parents.map((cgroup) => rule(cgroup, "meta l4proto tcp reject with tcp reset")),
  ];
}

/**
 * Instances with an interface of their own. Containers that are not Aether's, such as the pods of Kubernetes, are left alone.
 * An engine tells a container's address only after its start. So packets are dropped, and an allowed container's next attempt passes.
 */
function forwardedRules({ subnets, allowedAddresses }: MetadataFilter): readonly string[] {
  const fromEach = (sources: readonly string[], verdict: string): readonly string[] =>
    families.flatMap((family) =>
      sources.filter((source) => isOfFamily(source, family)).map((source) => `${family.match} saddr ${source} ${verdict}`),
    );
  return [...fromEach(allowedAddresses, "accept"), ...fromEach(subnets, "drop"), `iifname "${hostInterface}" drop`];
}

/** AWS may send the token of IMDSv2 with a hop limit of 1, which would end it at this node. */
function hopLimitRules({ allowedAddresses }: MetadataFilter): readonly string[] {
  const [ipv4] = families;
  const services = renderElements(metadataAddresses.filter((address) => isOfFamily(address, ipv4)));
  return allowedAddresses
    .filter((address) => isOfFamily(address, ipv4))
    .map((address) => `ip saddr ${services} ct original ip saddr ${address} ip ttl set 64`);
}
