/**
 * Gives a node's tasks what they need to find services: a DNS resolver, and for each service in their `uses` the variables and the lasting
 * address. A task is a placement as this node runs it. See docs/internals/delivery.md.
 */
import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";
import { serviceOfWorkload } from "@aether/core/internal/delivery/discovery/naming";
import { addressVariables, serviceVariables } from "@aether/core/internal/delivery/discovery/variables";
import { addressesInView, endpointsInView } from "@aether/core/internal/delivery/discovery/view-key";
import { networkNodesInView } from "@aether/core/internal/network/protocol/view-key";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import { seenName } from "@aether/core/internal/workloads/spec/bindings";
import { roleOfUsed, serviceOfUsed } from "@aether/core/internal/workloads/spec/roles";
import type { ServiceAddresses } from "../addresses/service-addresses.ts";
import { isComposeService } from "../../workloads/runtime/own-interface.ts";
import type { CheckPorts } from "../ingress/instance-checks.ts";
import type { NetworkPorts } from "../ingress/network-ports.ts";
import { addressesFile } from "../../folder.ts";
import type { AgentClock, Orders } from "../../ports.ts";
import { isConfined, tenantIdOf } from "../../workloads/runtime/confinement.ts";
import type { Launcher } from "../../workloads/runtime/launcher.ts";
import { filterPorts, unfilteredAmong } from "../../workloads/runtime/port-filter.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { failureMessage, runTool } from "../../workloads/runtime/tool.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import type { Supervisor } from "../../workloads/tasks/supervisor.ts";
import { isNameThing } from "./application-names.ts";
import { atPrivateAddress, Directory, type Changes } from "./directory.ts";
import { EndpointsFile } from "./endpoints-file.ts";
import { etcHosts, lackOfHostsMount, writeHostsFile } from "./hosts-file.ts";
import { hasInterface, NodeResolver, readFileStamp, type NodeResolverOptions } from "./node-resolver.ts";
import { differsInNetwork } from "./network-things.ts";
import type { PrivateNames } from "./private-names.ts";
import { dnsPort } from "./resolv-conf.ts";
import { hasStandIn, startStandIn } from "./stand-in.ts";
import { dnsNameOf, listHostNames, listOwnHosts } from "./task-hosts.ts";
import { filterTenants, isFiltered, isFilterMissing } from "./tenant-filter.ts";

interface NodeNamesOptions extends Omit<NodeResolverOptions, "zone">, Pick<CheckPorts, "checkInstance"> {
  readonly node?: string;
  readonly network?: NetworkPorts;
  readonly clock: AgentClock;
  readonly launcher: Pick<Launcher, "locate">;
  readonly supervisor: () => Pick<Supervisor, "recordOf" | "tasks">;
  /** An operator has accepted that tenants are not kept apart here. */
  readonly allowsUnconfined?: () => boolean;
  /** See `Runtime.setHosts`. */
  readonly setHosts?: (task: Task) => Promise<boolean>;
}

/** How long a start waits for a used service. All waits must end: services may use each other, and one without ports never gets an address. */
const waitMsMax = { named: 600_000, instance: 30_000, address: 2_000 };
/** With less of its lease left, the node counts as cut off. A lease is normally renewed when about 10 s are left. */
const leaseLeftMsMin = 6_000;

/** The entries of a task's /etc/hosts. `addresses`: of each service that it reaches by name. */
export function hostNames(addresses: Readonly<Record<string, string>>, aliases: Readonly<Record<string, string>>) {
  const further = Object.entries(aliases).flatMap(([alias, service]) =>
    Object.hasOwn(addresses, service) ? [[alias, addresses[service] ?? ""] as const] : [],
  );
  // A service named "localhost" must not replace the loopback's entry.
  const { localhost: _localhost, ...names } = { ...addresses, ...Object.fromEntries(further) };
  return names;
}

export class NodeNames {
  readonly directory: Directory;
  readonly #resolver: NodeResolver;
  readonly #file: EndpointsFile;
  readonly #options: NodeNamesOptions;
  /** Since when a task's start waits for a used service, by the task's id. */
  readonly #waitingSince = new Map<string, number>();
  /** The peers that each container's /etc/hosts has, as JSON, by the task's id. */
  readonly #peersGiven = new Map<string, string>();
  /** The tasks whose containers could not be given their peers at the last try. */
  #lackingPeers: ReadonlySet<string> = new Set();
  /** The lasting addresses. Their module is loaded only when a task uses a service. */
  #addresses: Promise<ServiceAddresses> | undefined;
  #canMountHosts: Promise<boolean> | undefined;
  #hostsStamp = "";
  /** Why tenants are not kept apart, as it was last logged. */
  #filterFault: string | null = null;
  /** The end of the agent's lease. It shows whether a leader hears the node. */
  #leaseUntil = 0;
  #view: Orders["view"] | undefined;
  #privateNames: Promise<PrivateNames> | undefined;
  #isInNetwork = false;

  constructor(options: NodeNamesOptions) {
    this.directory = new Directory((id) => options.supervisor().recordOf(id)?.report);
    this.#resolver = new NodeResolver({ ...options, zone: this.directory.zone });
    this.#file = new EndpointsFile(options, this.directory);
    this.#options = options;
  }

  /** Listens for the tasks that an earlier agent has started. */
  async open(): Promise<void> {
    await this.#file.load();
    if (existsSync(join(this.#options.folder.path, addressesFile))) await this.#openAddresses();
    await this.#resume();
  }

  obey({ view, leaseUntil }: Pick<Orders, "view" | "leaseUntil">): void {
    this.#leaseUntil = leaseUntil;
    const before = this.#view;
    if (view === before) return;
    this.#view = view;
    const wasInNetwork = this.#isInNetwork;
    const mode = portPolicyInView.entries(view)[0]?.[1].network?.mode;
    const hasRouter = networkNodesInView.get(view, this.#options.node ?? "")?.keys !== undefined;
    this.#isInNetwork = mode !== undefined;
    this.directory.hasApplicationPeers = mode === "enforcing" && hasRouter;
    const hasNewEndpoints = this.directory.takeView(view);
    if (hasNewEndpoints) this.#file.changed();
    if (!(this.#isInNetwork || wasInNetwork) || !(hasNewEndpoints || differsInNetwork(before, view))) return;
    this.directory.forget();
    void this.#followChange();
  }

  async #followChange(): Promise<void> {
    (await this.#privateNames)?.forgetNodePorts();
    await this.#followNetwork();
  }

  async #followNetwork(): Promise<void> {
    await (await this.#openPrivateNames())?.follow();
  }

  /** Undefined while the private network is off. */
  #openPrivateNames(): Promise<PrivateNames> | undefined {
    const { node = "", network, supervisor } = this.#options;
    if (!this.#isInNetwork || network === undefined) return undefined;
    return (this.#privateNames ??= import("./private-names.ts").then(({ PrivateNames }) => {
      network.onPathChange(() => {
        this.directory.onChange();
        void this.#followChange();
      });
      const view = () => this.#view ?? { things: {} };
      const tasks = () => supervisor().tasks;
      return new PrivateNames({
        ...this.#options,
        node,
        network,
        view,
        tasks,
        directory: this.directory,
        resolver: this.#resolver,
        hasStandIn: () => hasStandIn(this.#options.folder.path),
      });
    }));
  }

  /** Takes the changes of endpoints and service addresses that a member has broadcast. */
  take(changes: Changes): void {
    this.directory.take(changes);
    const things = [...changes.removed, ...Object.keys(changes.things)];
    // After a crash, a name that the file lacked would lead to another application's service.
    this.#file.changed(things.some(isNameThing));
    if (changes.whole || things.some((thing) => endpointsInView.owns(thing))) void this.#followChange();
    const mayHaveNewPeer = changes.whole || things.some((thing) => addressesInView.owns(thing) || isNameThing(thing));
    // The resolver gives out a new peer's lasting address at once, so that must not wait for the next check.
    if (this.directory.hasApplicationPeers && mayHaveNewPeer) void this.#followPeers();
  }

  /** Call it every few seconds: it follows the node's resolv.conf and hosts, and repeats what has failed. */
  async check(): Promise<void> {
    const isStale = this.#resolver.isStale();
    const stamp = readFileStamp(etcHosts);
    const mounting =
      stamp === this.#hostsStamp ? [] : this.#options.supervisor().tasks.filter(({ resolver }) => resolver?.files[etcHosts]);
    this.#hostsStamp = stamp;
    for (const task of mounting) writeHostsFile(task);
    if (isStale || mounting.length > 0) await this.#resume();
    await this.#resolver.prune(this.#options.supervisor().tasks);
    await this.#checkFilters();
    await this.#followNetwork();
    await (await this.#addresses)?.check();
    await this.#followPeers();
  }

  /** Gives running containers and the DNS proxy the names of services that have joined their group. */
  async #followPeers(): Promise<void> {
    const { supervisor, launcher, setHosts, log } = this.#options;
    const lacking = new Set<string>();
    for (const task of this.#view === undefined ? [] : supervisor().tasks) {
      const peers = this.directory.peersOf(task);
      const given = this.#peersGiven.get(task.id);
      const text = JSON.stringify(peers);
      if (peers.length === 0 || given === text || task.template.dns === false || launcher.locate(task).pid === undefined)
        continue;
      try {
        const isSet = await setHosts?.({ ...task, hosts: (await this.#bindServices(task)).names });
        // A start meanwhile has made a new container, and noted what that got.
        if (isSet === true && this.#peersGiven.get(task.id) === given) this.#peersGiven.set(task.id, text);
      } catch (error) {
        lacking.add(task.id);
        log.warn("service-name-not-given", {
          task: task.id,
          why: reasonOf(error),
          next: `if this lasts, restart ${task.workload}`,
        });
      }
    }
    // The warning ends when the container has its names, or is gone.
    for (const task of this.#lackingPeers) if (!lacking.has(task)) log.info("service-name-not-lacking", { task });
    this.#lackingPeers = lacking;
    await (await this.#privateNames)?.updateProxy();
  }

  #withPeers(task: Task): Task {
    const peers = this.directory.peersOf(task).map(({ service }) => service);
    if (peers.length === 0) return task;
    return { ...task, template: { ...task.template, uses: [...new Set([...(task.template.uses ?? []), ...peers])] } };
  }

  /** Gives lasting addresses to the services that the task uses, and to its peers. */
  async #bindServices(task: Task) {
    const peers = this.directory.peersOf(task);
    const user = this.#withPeers(task);
    const { serviceAddresses = {}, hosts = {} } = await (await this.#openAddresses()).attach(user);
    const services = listHostNames(task, peers, this.directory.names);
    const named = Object.entries(hostNames(hosts, Object.fromEntries(services)));
    // An id that is not among the task's names could hide a host of that name.
    const isNamed = (name: string): boolean => services.has(name) && Object.hasOwn(hosts, services.get(name) ?? "");
    const ofServices = Object.fromEntries(named.filter(([name]) => isNamed(name)));
    return { serviceAddresses, names: { ...ofServices, ...listOwnHosts(task, this.directory.names) } };
  }

  async close(): Promise<void> {
    await this.#resolver.prune(this.#options.supervisor().tasks, 0);
    await this.#resolver.close(hasStandIn(this.#options.folder.path));
    await this.#file.close();
    await (await this.#privateNames)?.close();
    await (await this.#addresses)?.close();
  }

  /** Has another process answer the tasks' names, for at most so long. */
  startStandIn(forMs: number): Promise<void> {
    const { folder, upstreams, supervisor, node } = this.#options;
    const order = { dataDir: folder.path, upstreams, dnsPort: this.#options.dnsPort, tasks: supervisor().tasks, forMs };
    return startStandIn(this.#isInNetwork && node !== undefined ? { ...order, networkNode: node } : order);
  }

  /**
   * Returns a used service for which the task's start should still wait, because it has no healthy instance or no lasting address yet. A
   * task does not wait for instances of its own service. The wait is counted from the first call that finds such a service.
   */
  awaitedBy({ id, workload, tenant, template, serviceVariables: ofLastStart }: Task): string | undefined {
    const { directory } = this;
    // A first release's endpoints may get the service's name a moment before its lasting address gets a side. Without one, that refuses.
    const isServed = (service: string): boolean =>
      directory.instancesOf(serviceOfUsed(service), tenant).length > 0 &&
      directory.addressOf(service, tenant)?.sides.length !== 0;
    const isReady = (service: string): boolean =>
      isServed(service) ||
      directory.addressOf(service, tenant)?.hasCompleted === true ||
      (template.uses?.includes(service) !== true && directory.addressOf(service, tenant)?.isReady === true);
    const absent = (template.waitFor ?? template.uses)?.find(
      (service) => ![workload, serviceOfWorkload(workload)].includes(serviceOfUsed(service)) && !isReady(service),
    );
    const awaited = absent ?? template.uses?.find((service) => directory.addressOf(service, tenant) === undefined);
    if (awaited === undefined) return undefined;
    const since = this.#waitingSince.getOrInsertComputed(id, () => this.#options.clock.now());
    // A missing address is worth the long wait only to a workload that has it in its command or variables.
    const usualMs = absent !== undefined || template.references ? waitMsMax.instance : waitMsMax.address;
    // Only a first start waits long. What has served before must come back soon after a crash, whatever it depends on.
    const limitMs = ofLastStart === undefined && template.waitFor?.includes(awaited) === true ? waitMsMax.named : usualMs;
    return this.#options.clock.now() - since < limitMs ? awaited : undefined;
  }

  /** Returns the task with its resolver, variables and host names filled in. Call it before each start. */
  async attach(task: Task): Promise<Task> {
    const attached = { ...(await this.#withNames(this.#withScope(task))), ...(await resolveEngineGroup(task)) };
    // A filter that cannot be set up does not stop the start. The next `check` reports the fault.
    if (isFiltered(attached)) await this.#filter([attached]);
    return attached;
  }

  /** A stored task may lack its scope, which only the view has. */
  #withScope(task: Task): Task {
    const assigned = this.#view && placementsInView.get(this.#view, task.id);
    return assigned !== undefined && "scope" in assigned ? { ...task, scope: assigned.scope } : task;
  }

  /** Writes the firewall rules that keep tenants from each other's resolvers and lasting addresses. Returns why that failed, or null. */
  async #filter(starting: readonly Task[]): Promise<string | null> {
    return filterTenants([...this.#options.supervisor().tasks, ...starting], this.#options.dnsPort ?? dnsPort);
  }

  /** Makes again what a firewall's reload has flushed, or a change of the host has outdated. */
  async #checkFilters(): Promise<void> {
    const { supervisor, launcher, log, allowsUnconfined } = this.#options;
    const tasks = supervisor().tasks.filter(isFiltered);
    let why = tasks.length > 0 && (await isFilterMissing(tasks)) ? await this.#filter([]) : null;
    for (const task of why === null ? await unfilteredAmong(tasks.filter(isConfined)) : []) {
      const { pid, cgroups } = launcher.locate(task);
      const fault = pid === undefined ? null : await filterPorts(task, cgroups);
      why ??= fault;
    }
    if (allowsUnconfined?.() === true) why = null;
    if (why === this.#filterFault) return;
    this.#filterFault = why;
    if (why === null) log.info("tenants-filtered", {});
    else log.warn("tenants-not-filtered", { why, next: "install nftables, or tenants can reach others' resolvers and ports" });
  }

  /** Replaces the resolver and the hosts that the task's previous start was given. */
  async #withNames({ resolver: _resolver, hosts: _hosts, ...task }: Task): Promise<Task> {
    this.release(task.id);
    const resolver = await (hasInterface(task) ? await this.#openPrivateNames() : this.#resolver)?.attach(task);
    // The kernel must know the resolver's address, which may lie among the blocked ones.
    await this.#followNetwork();
    const { uses = [] } = task.template;
    const peers = this.directory.peersOf(task);
    if (uses.length + peers.length === 0 && !isComposeService(task)) return { ...task, ...(resolver && { resolver }) };
    this.#peersGiven.set(task.id, JSON.stringify(peers));
    const { serviceAddresses, names } = await this.#bindServices(task);
    const variables = uses.flatMap((service) => {
      const name = seenName(task.template, service);
      // A role's instances change, so only its lasting address is of use.
      if (roleOfUsed(service) !== undefined) return Object.entries(addressVariables(name, serviceAddresses[service]));
      const listed = this.directory.instancesOf(service, task.tenant);
      const instances = hasInterface(task) ? listed.map(atPrivateAddress) : listed;
      return Object.entries({
        ...serviceVariables(name, instances, randomInt(2 ** 30), dnsNameOf(this.directory.names, task.scope, service)),
        ...addressVariables(name, serviceAddresses[service]),
      });
    });
    const attached = {
      ...task,
      ...(resolver && { resolver }),
      serviceAddresses,
      serviceVariables: Object.fromEntries(variables),
    };
    return task.template.dns === false || Object.keys(names).length === 0
      ? attached
      : this.#withHosts({ ...attached, hosts: names });
  }

  /**
   * Waits until nobody is connected to the task, if its service has a lasting address. Call it before a stop that was ordered. `isOver` ends
   * the wait.
   */
  async drain(task: Task, isOver: () => boolean): Promise<void> {
    const rows = () =>
      [task.workload, serviceOfWorkload(task.workload)].flatMap((name) => this.directory.addressOf(name, task.tenant) ?? []);
    if (rows().length === 0) return;
    const { drain } = await import("../addresses/drain.ts");
    const { cgroups, pid } = this.#options.launcher.locate(task);
    await drain(task, { rows, directory: this.directory, cgroups, pid, isOver });
  }

  /** Answers the leader's question `traffic`: the relay's counts of the answers that this node's tasks got from each release of a service. */
  async traffic(question: unknown): Promise<readonly SideReading[]> {
    return (await this.#addresses)?.traffic((question as { readonly relayed: string }).relayed) ?? [];
  }

  /** Forgets how long the task has waited in `awaitedBy`, and which peers it knows. */
  release(id: string): void {
    this.#peersGiven.delete(id);
    this.#waitingSince.delete(id);
  }

  #openAddresses(): Promise<ServiceAddresses> {
    const open = async (): Promise<ServiceAddresses> => {
      const { ServiceAddresses } = await import("../addresses/service-addresses.ts");
      const addresses = new ServiceAddresses({
        ...this.#options,
        directory: this.directory,
        tasks: () => this.#options.supervisor().tasks.map((task) => this.#withPeers(task)),
        privateAddresses: async () => (this.#view === undefined ? "unknown" : (await this.#openPrivateNames())?.addresses()),
        isCutOff: () => this.#leaseUntil - this.#options.clock.now() < leaseLeftMsMin,
      });
      await addresses.open();
      this.directory.onChange = () => addresses.changed();
      return addresses;
    };
    return (this.#addresses ??= open());
  }

  /**
   * Gives a process a hosts file of its own, to be mounted over /etc/hosts. The runtimes of containers and machines write the names
   * themselves.
   */
  async #withHosts(task: Task): Promise<Task> {
    const { resolver } = task;
    if (task.template.kind !== "process" || resolver === undefined) return task;
    const path = writeHostsFile(task);
    this.#canMountHosts ??= lackOfHostsMount(path).then((why) => {
      if (why !== null)
        this.#options.log.warn("service-name-not-given", { why, next: "write ${services:NAME} in place of NAME:PORT" });
      return why === null;
    });
    return (await this.#canMountHosts)
      ? { ...task, resolver: { ...resolver, files: { ...resolver.files, [etcHosts]: path } } }
      : task;
  }

  #resume(): Promise<void> {
    return this.#resolver.resume(this.#options.supervisor().tasks, (task) => this.#options.launcher.locate(task).pid);
  }
}

/** QEMU stays root for its disks and taps. Only its group tells whose connections it makes. */
async function resolveEngineGroup({ tenant, template }: Task): Promise<Pick<Task, "engineGid">> {
  if (tenant === null || template.vm?.engine !== "qemu" || process.getuid?.() !== 0) return {};
  if (process.env["AETHER_VM_NETWORK"] === "isolated") return {};
  return (await failureMessage(runTool("setpriv", ["--version"]))) === null ? { engineGid: tenantIdOf(tenant) } : {};
}
