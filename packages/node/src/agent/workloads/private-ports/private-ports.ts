/**
 * Keeps this node's table of private ports equal to its tasks, the cluster's nodes and the cluster's `[network]`. A task whose ports cannot
 * be kept private does not start. See docs/internals/workloads.md.
 */
import { isDeepStrictEqual } from "node:util";
import { mayAdmitNodes, portPolicyInView, type PortPolicy } from "@aether/core/internal/cluster/cluster/view-key";
import { membersInView } from "@aether/core/internal/cluster/member/view-key";
import type { EndpointRow } from "@aether/core/internal/delivery/discovery/endpoint";
import { endpointsInView } from "@aether/core/internal/delivery/discovery/view-key";
import { isLoopback, parseAddress } from "@aether/core/internal/kernel/address";
import { isInSubnet, parseIp, parseIpOrSubnet } from "@aether/core/internal/kernel/ip";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import {
  isKeptToItsTenant,
  needsPortFilter,
  privatePortsOf,
  publicPortsLabel,
} from "@aether/core/internal/workloads/spec/private-ports";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import type { Changes } from "../../delivery/dns/directory.ts";
import { EndpointsFile } from "../../delivery/dns/endpoints-file.ts";
import { nodeAddressesFile, type AgentFolder } from "../../folder.ts";
import { ownView } from "../../link/view.ts";
import type { AgentPorts, View } from "../../ports.ts";
import { SerialUpdates } from "../../serial-updates.ts";
import { tenantIdOf } from "../runtime/confinement.ts";
import { readContainerSubnets } from "../runtime/container/engine-choice.ts";
import { hasOwnInterface } from "../runtime/own-interface.ts";
import type { Task } from "../runtime/runtime.ts";
import { KnownNodes } from "./node-addresses.ts";
import type { Port, PortFilter, TenantAccess } from "./rules.ts";
import { PortTable } from "./table.ts";

export interface PrivatePortsOptions extends Pick<AgentPorts, "clock" | "log"> {
  readonly node: string;
  readonly folder: Pick<AgentFolder, "path" | "read" | "save">;
  /** The IP address at which workloads answer. */
  readonly address: () => Promise<string>;
  readonly tasks: () => readonly Task[];
  /** The things that members have broadcast, by "endpoint/ID". */
  readonly endpoints: ReadonlyMap<string, unknown>;
  /** `sources` has changed. */
  readonly onChange: () => void;
}

interface Settings extends PortPolicy {
  /** An operator has accepted that ports stay open if this node cannot filter. */
  readonly allowsPublicPorts: boolean;
  readonly members: readonly { readonly name: string; readonly host: string }[];
}

/** With the remedy, a reason must fit the 200 characters of a bid's lack. */
const reasonCharsMax = 70;
/** Routes change rarely, so they are read again only at every sixth check. */
const checksPerRouteReading = 6;

export class PrivatePorts {
  /** The addresses from which this node connects to other nodes. */
  sources: readonly string[] = [];
  readonly #options: PrivatePortsOptions;
  readonly #table: PortTable;
  readonly #readSubnets: typeof readContainerSubnets;
  readonly #nodes = new KnownNodes();
  readonly #nodesFile: EndpointsFile;
  /** Each task as of its latest start. Its record gets the ports of that start only after the rules have them. */
  readonly #started = new Map<string, Task>();
  readonly #subnetsByTenant = new Map<string | null, readonly string[]>();
  /** Undefined until the agent has a view. Until then the table of an earlier agent stays as it is. */
  #settings: Settings | undefined;
  readonly #updates = new SerialUpdates(async () => {
    const why = await this.#writeTable().catch(async (error: unknown) => (await this.#table.findLack()) ?? errorText(error));
    this.#report(this.#refusalFor(why));
    return why;
  });
  #reportedFault: string | null = null;
  #checksUntilRouteReading = 0;
  #isClosed = false;

  constructor(options: PrivatePortsOptions, table = new PortTable(options.folder.path), readSubnets = readContainerSubnets) {
    this.#options = options;
    this.#table = table;
    table.onDeleted = () => void this.#verifyAndUpdate();
    this.#readSubnets = readSubnets;
    this.#nodesFile = new EndpointsFile(options, this.#nodes, nodeAddressesFile);
  }

  /** Loads the nodes that an earlier agent knew, so that they are admitted while no member answers. */
  async open(): Promise<void> {
    await this.#nodesFile.load();
    this.sources = await this.#nodes.findSources(this.#options.node);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#updates.settle(), this.#nodesFile.close()]);
    this.#table.close();
  }

  obey(view: View): void {
    const own = ownView(view, this.#options.node);
    if (own === undefined) return;
    const policy = portPolicyInView.entries(view)[0]?.[1] ?? { privatePorts: false, allowFrom: [] };
    const members = membersInView.entries(view).map(([name, { address }]) => ({ name, host: parseAddress(address)?.host ?? "" }));
    const settings = { ...policy, members, allowsPublicPorts: own.labels[publicPortsLabel] === "yes" };
    if (isDeepStrictEqual(settings, this.#settings)) return;
    this.#settings = settings;
    void this.#update();
  }

  /** Call it after the endpoints have taken the same broadcast. */
  take(changes: Changes): void {
    const haveNodesChanged = this.#nodes.take(changes);
    if (haveNodesChanged) {
      this.#nodesFile.changed();
      this.#checksUntilRouteReading = 0;
    }
    if (haveNodesChanged || this.#listTenants(this.#listTasks()).length > 0) void this.#update();
  }

  /** Why the node must not bid for a workload that needs the filter, or null. */
  async findLack(): Promise<string | null> {
    if (isLoopback(await this.#options.address())) return null;
    return this.#refusalFor(await this.#table.findLack());
  }

  /** Resolves when the rules hold for the task's ports. Rejects if the task needs them, and they cannot be had. */
  async beforeStart(task: Task): Promise<void> {
    if (isLoopback(task.host)) return;
    this.#started.set(task.id, task);
    if (task.template.kind === "container") await this.#renewSubnets(task);
    const refusal = this.#refusalFor(await this.#verifyAndUpdate());
    if (refusal !== null && this.#needsFilter(task)) throw new Error(refusal);
  }

  /** The next check takes the task's ports out of the rules. */
  release(id: string): void {
    this.#started.delete(id);
  }

  /** Call it every few seconds: it restores what a firewall has flushed, and repeats what has failed. */
  async check(): Promise<void> {
    await this.#verifyAndUpdate();
    if (this.#checksUntilRouteReading-- > 0) return;
    this.#checksUntilRouteReading = checksPerRouteReading;
    const sources = await this.#nodes.findSources(this.#options.node);
    if (isDeepStrictEqual(sources, this.sources)) return;
    this.sources = sources;
    this.#options.onChange();
  }

  /**
   * Somebody may have pruned the engine's network, and the new one may have another subnet. If the engine does not say, the known subnet
   * stays in the rules for the containers that run. A tenant's container must then not start, because nothing might confine it.
   */
  async #renewSubnets({ template, tenant }: Task): Promise<void> {
    if (!this.#listTasks().some((task) => this.#needsFilter(task))) {
      this.#subnetsByTenant.delete(tenant);
      return;
    }
    try {
      this.#subnetsByTenant.set(tenant, await this.#readSubnets(this.#options.folder.path, tenant));
    } catch (error) {
      const refusal = this.#refusalFor(errorText(error));
      const needsSubnets = isKeptToItsTenant(template, tenant, this.#settings?.privatePorts === true);
      if (needsSubnets && refusal !== null) throw new Error(refusal, { cause: error });
    }
  }

  #verifyAndUpdate(): Promise<string | null> {
    this.#table.doubt();
    return this.#update();
  }

  /** Resolves with why it failed, or null. */
  #update(): Promise<string | null> {
    return this.#updates.request();
  }

  async #writeTable(): Promise<string | null> {
    if (this.#isClosed || this.#settings === undefined) return "the agent is starting or stopping";
    const tasks = this.#listTasks();
    if (!tasks.some((task) => this.#needsFilter(task))) {
      await this.#table.remove();
      return null;
    }
    await this.#table.load(await this.#buildFilter(tasks, this.#settings));
    return null;
  }

  async #buildFilter(tasks: readonly Task[], { privatePorts, allowFrom, members, network }: Settings): Promise<PortFilter> {
    const containers = tasks.filter(({ template }) => template.kind === "container");
    const subnets = new Map<string | null, readonly string[]>();
    for (const tenant of new Set(containers.map((task) => task.tenant))) subnets.set(tenant, await this.#subnetsOf(tenant));
    // A member without an agent reports no address, but may call a workload, such as a Vault or a git server.
    const ofMembers = members.filter(({ name }) => !this.#nodes.has(name)).map(({ host }) => host);
    return {
      ports: tasks.flatMap((task) => listPorts(task, privatePortsOf(task.template, privatePorts))),
      // This node's own address may not have come back in a broadcast yet.
      nodes: [...this.#nodes.addresses, ...ofMembers, ...tasks.map(({ host }) => host)],
      allowFrom,
      excepted: network?.mode === "enforcing" ? listCoveredNodes(this.#nodes.addresses, allowFrom) : [],
      ...(network !== undefined && { networkMode: network.mode }),
      containerSubnets: [...subnets.values()].flat(),
      tenants: this.#listTenants(tasks).map((tenant) => this.#buildAccess(tenant, tasks, subnets.get(tenant) ?? [])),
    };
  }

  /** An engine that does not answer must not keep the ports of other workloads open. The next update asks it again. */
  async #subnetsOf(tenant: string | null): Promise<readonly string[]> {
    const subnets =
      this.#subnetsByTenant.get(tenant) ?? (await this.#readSubnets(this.#options.folder.path, tenant).catch(() => undefined));
    if (subnets !== undefined) this.#subnetsByTenant.set(tenant, subnets);
    return subnets ?? [];
  }

  #buildAccess(tenant: string, tasks: readonly Task[], subnets: readonly string[]): TenantAccess {
    const endpoints = [...this.#options.endpoints].flatMap(([thing, row]) =>
      endpointsInView.owns(thing) ? [row as EndpointRow] : [],
    );
    const own = tasks.filter((task) => task.tenant === tenant);
    const routed = this.#settings !== undefined && mayAdmitNodes(this.#settings) ? own.filter(hasOwnInterface) : [];
    return {
      gid: tenantIdOf(tenant),
      subnets,
      addresses: routed.flatMap(({ network }) => network?.address ?? []),
      localPorts: own.flatMap((task) => listPorts(task, task.template.ports)),
      endpoints: endpoints
        .filter((endpoint) => endpoint.tenant === tenant)
        .flatMap(({ host, ports }) => ports.map(({ protocol, port }) => ({ host, protocol: transportOf(protocol), port }))),
    };
  }

  /** No other machine reaches a task on loopback. So a local cluster needs neither root nor a table. */
  #listTasks(): readonly Task[] {
    return [...this.#options.tasks(), ...this.#started.values()].filter((task) => !isLoopback(task.host));
  }

  #listTenants(tasks: readonly Task[]): readonly string[] {
    const isDefault = this.#settings?.privatePorts === true;
    const kept = tasks.filter(({ template, tenant }) => isKeptToItsTenant(template, tenant, isDefault));
    return [...new Set(kept.flatMap(({ tenant }) => tenant ?? []))].toSorted();
  }

  #needsFilter({ template, tenant }: Task): boolean {
    return needsPortFilter(template, tenant, this.#settings?.privatePorts === true);
  }

  #refusalFor(why: string | null): string | null {
    if (why === null || this.#settings?.allowsPublicPorts === true) return null;
    const remedy = `fix that, or accept open ports: aether node label ${this.#options.node} ${publicPortsLabel}=yes`;
    return `it cannot keep ports private: ${why.slice(0, reasonCharsMax)}; ${remedy}`;
  }

  #report(fault: string | null): void {
    if (fault === this.#reportedFault || this.#isClosed || this.#settings === undefined) return;
    this.#reportedFault = fault;
    if (fault === null) this.#options.log.info("ports-private", {});
    else this.#options.log.warn("ports-not-private", { why: fault });
  }
}

/**
 * What a workload sends out has its node's address, so a subnet of `allow_from` would admit every workload of the nodes in it. Such a node
 * is admitted only if the list names its own address.
 */
function listCoveredNodes(addresses: readonly string[], allowFrom: readonly string[]): readonly string[] {
  const admitted = allowFrom.flatMap((entry) => parseIpOrSubnet(entry) ?? []);
  return addresses.filter((address) => {
    const covering = admitted.filter((subnet) => isInSubnet(parseIp(address), subnet));
    return covering.length > 0 && covering.every(({ prefix, bits }) => prefix < bits);
  });
}

const transportOf = (protocol: string): Port["protocol"] => (protocol === "udp" ? "udp" : "tcp");

/** The numbers that these ports of the task have on the node. */
const listPorts = (task: Task, ports: Template["ports"]): readonly Port[] =>
  ports.flatMap(({ name, protocol }) => {
    const port = task.ports[name];
    return port === undefined ? [] : [{ protocol: transportOf(protocol), port }];
  });
