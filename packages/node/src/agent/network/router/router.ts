/**
 * A node's router: a network namespace with an interface for each instance, the link to the host, and all policy. No process runs in it,
 * so it outlasts the agent, and the host's firewall neither sees nor flushes it.
 */
import { sharedAddresses } from "@aether/core/internal/network/addressing/blocks";
import { hostInterface } from "../../host-interface.ts";
import type { NetworkPlan, HostEnvironment } from "../ports.ts";
import { instanceInterface, taskNamespace, uplinkInterface } from "./names.ts";
import { namespacePath, type Programs } from "../programs.ts";
import { ScriptQueue } from "../script-queue.ts";
import { buildTable, renderChange, type RouterTable } from "./table.ts";

/** `ofPid`: the veth goes into the namespace of this process. `name`: of a tap on the host. */
export type InterfaceRequest =
  | { readonly kind: "veth"; readonly ofPid?: number; readonly hasDockerResolver?: boolean }
  | { readonly kind: "tap"; readonly name: string };

/** It passes a nested tunnel over a link of 1,420 bytes, and a guest keeps it when it migrates. */
export const instanceMtu = 1280;
/** Every router has this address on each instance's interface, so a guest that has migrated notices nothing. */
const routerMac = "02:ae:00:00:00:01";
/** Marks the routes to instances, so that they can be told from those of the tunnels. No routing daemon has this number. */
const routeProtocol = "112";

/** No placement has this id. */
const trialPlacement = "trial";

/** A new namespace inherits some of these from the host. */
const netSettings = {
  "ipv4/conf/all/rp_filter": 0,
  "ipv4/conf/default/rp_filter": 0,
  "ipv4/conf/all/arp_ignore": 0,
  "ipv4/conf/default/arp_ignore": 0,
  "ipv4/conf/all/send_redirects": 0,
  "ipv4/conf/default/send_redirects": 0,
  // Else a connection whose entry was dropped would be tracked afresh, with whoever sends next as its caller.
  "netfilter/nf_conntrack_tcp_loose": 0,
  // Else a late retransmission, outside the window as the router has seen it, would be invalid, and its connection would be reset.
  "netfilter/nf_conntrack_tcp_be_liberal": 1,
  "ipv4/ip_forward": 1,
};

const ipScript = (commands: readonly string[]): string => `ip -batch - <<'END'\n${commands.join("\n")}\nEND`;

/** Many images have the address of Docker's DNS server in their configuration. These commands lead it to the gateway. */
const dockerResolverSteps = (address: string, gateway: string): readonly string[] => [
  // A query has a loopback source until it leaves. The router, which is the only neighbour, sends nothing to a loopback address.
  "sh -c 'echo 1 >/proc/sys/net/ipv4/conf/eth0/route_localnet'",
  `nft 'table ip aether {
    chain queries { type nat hook output priority -110; ip daddr 127.0.0.11 meta l4proto { tcp, udp } th dport 53 dnat to ${gateway}; }
    chain sources { type nat hook postrouting priority 90; ip saddr 127.0.0.0/8 ip daddr ${gateway} snat to ${address}; }
  }'`,
];

export class Router {
  readonly name: string;
  readonly programs: Programs;
  readonly #host: Programs;
  readonly #scripts: ScriptQueue;
  /** Undefined while it is not known what the kernel has. */
  #table: RouterTable | undefined;
  #routes: ReadonlyMap<string, string> = new Map();

  constructor(name: string, host: Programs) {
    this.name = name;
    this.programs = host.inNamespace(name);
    this.#host = host;
    this.#scripts = new ScriptQueue(host);
  }

  /** `interfaces`: the placements whose interface exists. */
  async apply(plan: NetworkPlan, environment: HostEnvironment, interfaces: ReadonlySet<string>): Promise<void> {
    const loaded = this.#table;
    this.#table = undefined;
    if (loaded === undefined && !(await this.exists())) await this.#host.ip([`netns add ${this.name}`]);
    const table = buildTable(plan, environment);
    const change = renderChange(loaded, table);
    if (change !== "") await this.programs.run(["nft", "--file", "-"], `${change}\n`);
    // Forwarding is turned on only now, so that no packet passes a router without rules.
    if (loaded === undefined) await this.#connectToHost(plan);
    await this.#route(plan, interfaces, loaded === undefined);
    this.#table = table;
  }

  async exists(): Promise<boolean> {
    return (await this.#listNamespaces()).includes(this.name);
  }

  /** The next `apply` reads the kernel, and writes all again. */
  forget(): void {
    this.#table = undefined;
  }

  /** The placement must have no interface yet. The routes follow with the next `apply`. */
  async addInterface(placement: string, request: InterfaceRequest, address: string, range: string): Promise<void> {
    const name = instanceInterface(placement);
    const settings = `address ${routerMac} mtu ${instanceMtu}`;
    this.#routes = new Map([...this.#routes].filter(([routed]) => routed !== address));
    if (request.kind === "tap")
      return this.#host.ip([`link set dev ${request.name} netns ${this.name} name ${name} ${settings} up`]);
    const namespace = taskNamespace(this.name, placement);
    const outside = [
      request.ofPid === undefined ? `netns add ${namespace}` : `netns attach ${namespace} ${request.ofPid}`,
      `link add ${name} netns ${this.name} ${settings} up type veth peer name eth0 mtu ${instanceMtu} netns ${namespace}`,
    ];
    const { gateway } = sharedAddresses(range);
    const inside = [
      "link set lo up",
      "link set eth0 up",
      `address add ${address}/32 dev eth0`,
      `route add default via ${gateway} dev eth0 onlink`,
    ];
    const steps = [ipScript(inside), ...(request.hasDockerResolver === true ? dockerResolverSteps(address, gateway) : [])];
    const entered = steps.map((step) => `nsenter --net=${namespacePath(namespace)} ${step}`);
    await this.#scripts.run([ipScript(outside), ...entered].join("\n"));
  }

  /** Makes an interface as for a task, and removes it. The router has no route to it, so its address is in nobody's way. */
  async tryInterface(range: string): Promise<void> {
    // An agent that was killed may have left one.
    await this.removeInterface(trialPlacement);
    try {
      await this.addInterface(trialPlacement, { kind: "veth" }, sharedAddresses(range).unidentified, range);
    } finally {
      await this.removeInterface(trialPlacement);
    }
  }

  /** Removes what is there of the placement's interface and namespace. */
  async removeInterface(placement: string): Promise<void> {
    const namespace = taskNamespace(this.name, placement);
    const namespaces = await this.#listNamespaces();
    const name = instanceInterface(placement);
    if (namespaces.includes(this.name) && (await this.#listInterfaces()).includes(name))
      await this.programs.ip([`link delete ${name}`]);
    if (namespaces.includes(namespace)) await this.#host.ip([`netns delete ${namespace}`]);
  }

  /** Removes the router and its tasks' namespaces. The host's addresses and routes go with its end of the link. */
  async remove(): Promise<void> {
    this.#table = undefined;
    const own = (await this.#listNamespaces()).filter((name) => name === this.name || name.startsWith(`${this.name}-`));
    // The kernel removes a deleted namespace's interfaces only later, and not at all while a process is in it.
    if (own.includes(this.name) && (await this.#listInterfaces()).includes(uplinkInterface))
      await this.programs.ip([`link delete ${uplinkInterface}`]);
    await this.#host.ip(own.map((name) => `netns delete ${name}`));
  }

  async #connectToHost({ own, settings }: NetworkPlan): Promise<void> {
    const { gateway, unidentified } = sharedAddresses(settings.range);
    await this.programs.setNet(netSettings);
    // The router has no rules for IPv6, so it must not speak it. A kernel without IPv6 has no such setting.
    await this.programs.setNet({ "ipv6/conf/all/disable_ipv6": 1, "ipv6/conf/default/disable_ipv6": 1 }).catch(() => undefined);
    if (!(await this.#listInterfaces()).includes(uplinkInterface)) {
      const peer = `name ${uplinkInterface} mtu ${instanceMtu} netns ${this.name}`;
      await this.#host.ip([`link add ${hostInterface} mtu ${instanceMtu} type veth peer ${peer}`]);
    }
    const ofHost = [own.agent, own.entrance, own.direct, unidentified];
    await this.programs.ip([
      "link set lo up",
      `link set ${uplinkInterface} up`,
      `address replace ${gateway}/32 dev lo`,
      ...own.tunnels.map((address) => `address replace ${address}/32 dev ${uplinkInterface}`),
      ...ofHost.map((address) => `route replace ${address}/32 dev ${uplinkInterface}`),
      // What no tunnel takes must not follow the default route, where it would leave in clear.
      `route replace unreachable ${settings.range} metric 1000`,
      `route replace default via ${own.agent} dev ${uplinkInterface}`,
    ]);
    await this.#removeFormerAddresses(own.tunnels, ofHost);
  }

  /** After a restore the node has another block, and a peer may get the old one. */
  async #removeFormerAddresses(own: readonly string[], ofHost: readonly string[]): Promise<void> {
    const addresses = await this.programs.listAddresses(uplinkInterface);
    const routes = await this.programs.list<{ readonly dst: string }>("route", "show", "dev", uplinkInterface, "scope", "link");
    await this.programs.ip([
      ...addresses
        .filter((address) => !own.includes(address))
        .map((address) => `address delete ${address}/32 dev ${uplinkInterface}`),
      ...routes.filter(({ dst }) => !ofHost.includes(dst)).map(({ dst }) => `route delete ${dst} dev ${uplinkInterface}`),
    ]);
  }

  async #route({ own, instances }: NetworkPlan, interfaces: ReadonlySet<string>, readsKernel: boolean): Promise<void> {
    if (readsKernel) {
      const listed = await this.programs.list<{ readonly dst: string }>("route", "show", "proto", routeProtocol);
      this.#routes = new Map(listed.map(({ dst }) => [dst, ""]));
    }
    const existing = readsKernel ? new Set(await this.#listInterfaces()) : undefined;
    const wanted = new Map<string, string>();
    for (const { placement, address, link, isHere } of instances) {
      const name = instanceInterface(placement);
      if (!isHere) continue;
      if (link === "host") wanted.set(address, `via ${own.agent} dev ${uplinkInterface}`);
      else if (interfaces.has(placement) && existing?.has(name) !== false) wanted.set(address, `dev ${name}`);
    }
    const gone = [...this.#routes.keys()].filter((address) => !wanted.has(address));
    const changed = [...wanted].filter(([address, way]) => this.#routes.get(address) !== way);
    await this.programs.ip([
      // A route goes with its interface. Unlike `delete`, `flush` does not fail then.
      ...gone.map((address) => `route flush exact ${address}/32 proto ${routeProtocol}`),
      ...changed.map(([address, way]) => `route replace ${address}/32 ${way} proto ${routeProtocol}`),
    ]);
    this.#routes = wanted;
  }

  async #listNamespaces(): Promise<readonly string[]> {
    return (await this.#host.list<{ readonly name: string }>("netns", "list")).map(({ name }) => name);
  }

  async #listInterfaces(): Promise<readonly string[]> {
    return (await this.programs.list<{ readonly ifname: string }>("link", "show")).map(({ ifname }) => ifname);
  }
}
