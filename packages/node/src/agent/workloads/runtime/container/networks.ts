/** podman's networks: an isolated one with NAT for each tenant, and one on the bridge of each VLAN. They stay until the node leaves. */
import { isIPv6 } from "node:net";
import type { Task } from "../runtime.ts";
import { exitsWithZero, tolerateIf } from "../tool.ts";
import { tenantBridge } from "../vlan.ts";
import { podman } from "./podman.ts";

export const natName = (tenant: string | null): string => (tenant === null ? "aether" : `aether.${tenant}`);

/** Compose calls the network of a project "aether" `aether_default`, which is not among these. */
export const isOwnNetwork = (name: string): boolean => /^aether(?:\.[a-z][a-z0-9-]*|-vlan\d+)?$/.test(name);
/** A container's interface in its tenant's VLAN. */
export const vlanInterface = "eth1";

const natOptions = ["--opt=isolate=true", "--disable-dns"];
const create = (name: string, options: readonly string[]) =>
  podman("network", "create", ...options, name).catch(tolerateIf(() => exitsWithZero(podman("network", "exists", name))));

const knownSubnets = new Map<string | null, readonly string[]>();

/** The subnets from which the tenant's containers reach the node, such as "10.89.0.0/24". Needs root. */
export async function readSubnets(tenant: string | null): Promise<readonly string[]> {
  const inspect = () => podman("network", "inspect", "--format={{range .Subnets}}{{.Subnet}} {{end}}", natName(tenant));
  const subnets =
    knownSubnets.get(tenant) ?? (await inspect().catch(() => create(natName(tenant), natOptions).then(inspect))).split(" ");
  knownSubnets.set(tenant, subnets);
  return subnets;
}

/**
 * netavark does not translate between IPv6 and IPv4, and Docker only by a proxy that can be off. A dual-stack network would turn on IPv6
 * forwarding, at which Linux ignores the router advertisements that may give the node its route.
 */
export function expectIpv4(host: string, ports: Task["ports"]): void {
  if (isIPv6(host) && Object.keys(ports).length > 0)
    throw new Error(`a root agent publishes no ports of containers at ${host}: choose a node with an IPv4 address`);
}

export class Networks {
  readonly #made = new Set<string>();
  #hasPasta: boolean | undefined;

  /** Makes what is missing, and resolves with the options of `podman run`. `mac` is for the VLAN. */
  async options(
    task: Pick<Task, "tenant" | "vlan"> & Partial<Pick<Task, "host" | "ports" | "template">>,
    mac?: string,
  ): Promise<readonly string[]> {
    const { tenant, vlan, host = "", ports = {} } = task;
    const bridge = await tenantBridge(vlan);
    // Without root each container has a network stack of its own in user space.
    if (process.getuid?.() !== 0) {
      this.#hasPasta ??= await usesPasta();
      return this.#hasPasta ? [pastaOption(host)] : [];
    }
    expectIpv4(host, ports);
    const nat = await this.#make(natName(tenant), ...natOptions);
    if (bridge === null) return [`--network=${nat}`];
    const tagged = await this.#make(`aether-vlan${vlan}`, "--driver=macvlan", `--opt=parent=${bridge}`, "--ipam-driver=none");
    // podman refuses a capability that is both added and dropped by name.
    const added = ["NET_ADMIN", "NET_RAW"].filter((name) => task.template?.container?.dropCapabilities?.includes(name) !== true);
    // Like a machine, the container sets its own address in the VLAN.
    return [
      `--network=${nat}:interface_name=eth0`,
      `--network=${tagged}:interface_name=${vlanInterface}${mac === undefined ? "" : `,mac=${mac}`}`,
      ...(added.length === 0 ? [] : [`--cap-add=${added.join(",")}`]),
    ];
  }

  /** Call it after a failed start: somebody may have pruned the networks. */
  forget(): void {
    this.#made.clear();
    this.#hasPasta = undefined;
    knownSubnets.clear();
  }

  async #make(name: string, ...options: readonly string[]): Promise<string> {
    if (!this.#made.has(name)) await create(name, options);
    this.#made.add(name);
    return name;
  }
}

/** pasta is the default for rootless networking since podman 5.0, whose `info` does not yet say so. */
async function usesPasta(): Promise<boolean> {
  const { host, version } = JSON.parse(await podman("info", "--format=json")) as {
    readonly host: { readonly rootlessNetworkCmd?: string };
    readonly version: { readonly Version: string };
  };
  return host.rootlessNetworkCmd === undefined ? Number.parseInt(version.Version) >= 5 : host.rootlessNetworkCmd === "pasta";
}

/** By default pasta gives the container the node's own address, so nothing of the node can be reached there. Use slirp4netns's addresses. */
const pastaOption = (host: string): string =>
  `--network=pasta:-a,10.0.2.100,-n,24,-g,10.0.2.2${isIPv6(host) ? ",-a,fd00::100" : ""}`;
