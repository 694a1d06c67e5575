/** What the private network adds to a node's names and lasting addresses. It is loaded with the first view that has the network. */
import { isDeepStrictEqual } from "node:util";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { endpointOf, type Endpoint, type EndpointRow } from "@aether/core/internal/delivery/discovery/endpoint";
import { endpointsInView } from "@aether/core/internal/delivery/discovery/view-key";
import { sharedAddresses } from "@aether/core/internal/network/addressing/blocks";
import { listAddressesByAge, networkAddressesInView } from "@aether/core/internal/network/protocol/view-key";
import { unprivilegedDnsPort } from "@aether/core/internal/workloads/spec/needs";
import type { AgentPorts, View } from "../../ports.ts";
import { isComposeService } from "../../workloads/runtime/own-interface.ts";
import type { Task, TaskResolver } from "../../workloads/runtime/runtime.ts";
import { HttpRelay } from "../addresses/http-relay.ts";
import { PrivateAddresses } from "../addresses/private-addresses.ts";
import type { NetworkEnvironment, NetworkPorts } from "../ingress/network-ports.ts";
import { PrivatePaths } from "../ingress/private-paths.ts";
import type { Directory } from "./directory.ts";
import { answerAtGateway, listLastingHosts } from "./gateway-resolver.ts";
import type { Answer } from "./listener.ts";
import type { NodeResolver } from "./node-resolver.ts";
import { proxyTokenOf } from "./proxy/client-trailer.ts";
import { DnsProxyProcess } from "./proxy/proxy-process.ts";
import type { DnsClient, DnsProxyTable } from "./proxy/table.ts";
import type { Zone } from "./zone.ts";

export interface PrivateNamesOptions {
  readonly node: string;
  readonly key: string;
  readonly folder: { readonly path: string };
  readonly log: AgentPorts["log"];
  readonly directory: Directory;
  readonly resolver: Pick<NodeResolver, "atGateway" | "forwarder" | "listenAt" | "servers" | "upstreams">;
  readonly network: Omit<NetworkPorts, "onPathChange">;
  readonly view: () => Pick<View, "things">;
  readonly tasks: () => readonly Task[];
  readonly hasStandIn?: () => boolean;
}

/** Tenants choose the names of services, so the list of those that were asked for in vain needs an end. */
const refusingMax = 256;

export class PrivateNames {
  readonly #options: PrivateNamesOptions;
  readonly #answer: Answer;
  readonly #httpRelay: HttpRelay;
  readonly #proxy: DnsProxyProcess;
  /** Compose services by id, from their start until the supervisor lists them as such. */
  readonly #starting = new Map<string, Task>();
  #isListening = false;
  /** The service of each lasting address that was given out only to be refused. */
  readonly #refusing = new Map<string, string>();
  readonly #privateZones = new WeakMap<Zone, Zone>();
  readonly #placedByView = new WeakMap<object, ReadonlyMap<string, Endpoint>>();
  #served: NetworkEnvironment["lasting"] = [];
  /** Listing them takes a pass over all endpoints. */
  #nodePorts: NetworkEnvironment["nodePorts"] | undefined;
  #published: Partial<NetworkEnvironment> = {};
  #publishing: Promise<void> = Promise.resolve();

  constructor(options: PrivateNamesOptions) {
    const { directory, resolver, view, tasks } = options;
    this.#options = options;
    this.#httpRelay = new HttpRelay(options.folder.path, (why) =>
      options.log.warn("service-address-failed", { why, next: "HTTP to services passes the slower relay" }),
    );
    this.#proxy = new DnsProxyProcess({
      dataDir: options.folder.path,
      log: options.log,
      hasStandIn: () => options.hasStandIn?.() === true,
      buildTable: () => this.#buildProxyTable(),
      route: (dnsProxyClients) => this.#publish({ dnsProxyClients }),
    });
    this.#answer = answerAtGateway({
      ...options,
      forwarder: resolver.forwarder,
      zone: () => this.#zone(),
      taskAt(address) {
        const placement = networkAddressesInView.get(view(), address)?.placement;
        return tasks().find(({ id }) => id === placement);
      },
      onRefusing: (host, service) => this.#noteRefusing(host, service),
    });
    directory.findPlaced = (service, slot) => this.#placed().get(`${service} ${slot}`);
    directory.forget();
  }

  /** Listens for the router's queries, and tells the kernel of the nodes' ports and the resolvers. Call it after each change. Never rejects. */
  async follow(): Promise<void> {
    const { resolver } = this.#options;
    const paths = this.#paths();
    if (paths.sources === undefined) return;
    // After a boot the address does not exist until the router does. The next call tries again.
    const listening = resolver.listenAt(paths.sources.agent, this.#answer).catch(() => undefined);
    const resolvers = resolver.servers.filter((host) => host !== paths.sources?.agent);
    this.#nodePorts ??= this.#listNodePorts(paths);
    await this.#publish({ nodePorts: this.#nodePorts, resolvers, resolverPort: unprivilegedDnsPort });
    this.#isListening = (await listening) !== undefined;
  }

  /** Gives the DNS proxy the present names. Call it every few seconds, and when a task has new peers. Never rejects. */
  async updateProxy(): Promise<void> {
    // The proxy's address comes with the agent's own.
    if (this.#isListening) await this.#proxy.update();
  }

  close(): Promise<void> {
    return this.#proxy.close();
  }

  /** Call it before `follow` when an endpoint, a path or the network's part of the view has changed. */
  forgetNodePorts(): void {
    this.#nodePorts = undefined;
  }

  /** For a task with an interface. */
  async attach(task: Task): Promise<TaskResolver | undefined> {
    const range = portPolicyInView.entries(this.#options.view())[0]?.[1].network?.range;
    if (range === undefined || task.template.dns === false) return undefined;
    await this.follow();
    const isProxied = isComposeService(task);
    if (isProxied) {
      this.#starting.set(task.id, task);
      await this.updateProxy();
    }
    return this.#options.resolver.atGateway(task, sharedAddresses(range).gateway, isProxied);
  }

  /** As of the present view and paths. */
  addresses(): PrivateAddresses {
    return new PrivateAddresses(this.#options.view(), this.#paths(), this.#options.directory, {
      httpRelay: this.#httpRelay,
      publish: (lasting) => {
        this.#served = lasting;
        return this.#publish({ lasting: this.#listLasting() });
      },
    });
  }

  #buildProxyTable(): DnsProxyTable | undefined {
    const { key, folder, directory, resolver } = this.#options;
    const { sources } = this.#paths();
    const clients = this.#listComposeServices().map((task): readonly [string, DnsClient] => [
      task.network?.address ?? "",
      { tenant: task.tenant, hasInternet: task.template.internet !== false, hosts: listLastingHosts(key, directory, task) },
    ]);
    if (sources === undefined || clients.length === 0) return undefined;
    return {
      dataDir: folder.path,
      listenAt: { host: sources.entrance, port: unprivilegedDnsPort },
      agent: { host: sources.agent, port: unprivilegedDnsPort },
      token: proxyTokenOf(key),
      upstreams: resolver.upstreams,
      clients: Object.fromEntries(clients),
    };
  }

  /** Only those whose address the view still gives to them: its next holder may be another tenant's. */
  #listComposeServices(): readonly Task[] {
    const { view, tasks } = this.#options;
    const hasAddress = ({ id, network }: Task) => networkAddressesInView.get(view(), network?.address ?? "")?.placement === id;
    const listed = tasks().filter(isComposeService).filter(hasAddress);
    for (const { id } of listed) this.#starting.delete(id);
    for (const task of this.#starting.values()) if (!hasAddress(task)) this.#starting.delete(task.id);
    return [...listed, ...this.#starting.values()];
  }

  #paths(): PrivatePaths {
    return new PrivatePaths(this.#options.view(), this.#options.node, this.#options.network);
  }

  #publish(change: Partial<NetworkEnvironment>): Promise<void> {
    const next = { ...this.#published, ...change };
    if (!isDeepStrictEqual(next, this.#published)) this.#publishing = this.#options.network.setEnvironment(change);
    this.#published = next;
    return this.#publishing;
  }

  #noteRefusing(host: string, service: string): void {
    if (this.#refusing.has(host)) return;
    if (this.#refusing.size >= refusingMax) this.#refusing.delete(this.#refusing.keys().next().value ?? "");
    this.#refusing.set(host, service);
    void this.#publish({ lasting: this.#listLasting() });
  }

  #listLasting(): NetworkEnvironment["lasting"] {
    const served = new Set(this.#served.map(({ host }) => host));
    const refusing = [...this.#refusing].filter(([host]) => !served.has(host));
    return [...this.#served, ...refusing.map(([host, service]) => ({ service, host, callers: [], forwards: [], instances: [] }))];
  }

  /**
   * The kernel sends a declared caller of such a port through the tunnel, so the port is left out until that path counts. An endpoint whose
   * address is not in the view has no declared caller here, and is listed so that the others are counted.
   */
  #listNodePorts(paths: PrivatePaths): NetworkEnvironment["nodePorts"] {
    const view = this.#options.view();
    return [...this.#options.directory.things].flatMap(([thing, value]) => {
      if (!endpointsInView.owns(thing)) return [];
      const { host, address, ports, published = [] } = value as EndpointRow;
      if (address === undefined || address === host) return [];
      if (networkAddressesInView.has(view, address) && !paths.isPrivate({ host, address })) return [];
      return ports.map(({ name, protocol, port }) => ({
        host,
        address,
        protocol: protocol === "udp" ? ("udp" as const) : ("tcp" as const),
        port,
        isPublished: published.some((one) => one.name === name),
      }));
    });
  }

  #zone(): Zone {
    const { directory } = this.#options;
    const common = directory.zone();
    if (directory.hasApplicationPeers) return common;
    return this.#privateZones.getOrInsertComputed(common, () => directory.buildPrivateZone());
  }

  /** By "SERVICE SLOT". While the cluster only counts, names give the nodes' ports, and an instance has none before it is ready. */
  #placed(): ReadonlyMap<string, Endpoint> {
    const view = this.#options.view();
    const placed = this.#placedByView.getOrInsertComputed(view, () =>
      this.#paths().isEnforcing ? indexPlaced(view) : new Map(),
    );
    return placed;
  }
}

/** Of two placements in a slot the newer one counts. */
function indexPlaced(view: Pick<View, "things">): ReadonlyMap<string, Endpoint> {
  const placed = new Map<string, Endpoint>();
  for (const [host, { placement, node, alias, groups }] of listAddressesByAge(view)) {
    // A job is in no service's group, and has no name.
    const tenant = groups.map((group) => /^service:([^/]*)\//.exec(group)?.[1]).find((found) => found !== undefined);
    if (tenant === undefined) continue;
    const row = { node, pool: "", host, ports: [], ...(tenant !== "" && { tenant }), ...(alias !== undefined && { alias }) };
    const endpoint = endpointOf(placement, row);
    for (const name of [placement.slice(0, placement.indexOf(".")), endpoint.service])
      placed.set(`${name} ${endpoint.slot.toLowerCase()}`, endpoint);
  }
  return placed;
}
