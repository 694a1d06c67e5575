/** The lasting addresses of the services that a node's tasks use: docs/internals/delivery.md. Its code is loaded with the first such task. */
import { isIPv4 } from "node:net";
import { isDeepStrictEqual } from "node:util";
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";
import type { AddressRow } from "@aether/core/internal/delivery/discovery/address";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import { InstanceChecks, type CheckPorts } from "../ingress/instance-checks.ts";
import type { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { addressesFile, type AgentFolder } from "../../folder.ts";
import type { Directory } from "../dns/directory.ts";
import { readContainerSubnets } from "../../workloads/runtime/container/engine-choice.ts";
import type { ServiceAddress, Task } from "../../workloads/runtime/runtime.ts";
import { failureMessage } from "../../workloads/runtime/tool.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import {
  addressFor,
  listCheckedInstances,
  buildForwards,
  inheritBinding,
  keyOf,
  newBinding,
  withPorts,
  type Binding,
  type Means,
} from "./bindings.ts";
import { addressFolder, clearAddresses, clearStaleTables, httpRelayFolder, Kernel, translationsOf } from "./kernel.ts";
import type { PrivateAddresses } from "./private-addresses.ts";
import { applyTable } from "../../helper-process/apply-table.ts";
import { exchange } from "../../helper-process/control-socket.ts";
import { relayFlag, trafficSocket, type Forward, type RelayTable } from "./table.ts";
import { hasContainerNetwork } from "@aether/core/internal/workloads/spec/privileges";
import { roleOfUsed } from "@aether/core/internal/workloads/spec/roles";

export interface AddressOptions extends CheckPorts {
  readonly folder: Pick<AgentFolder, "path" | "read" | "save">;
  /** The agent's private key. */
  readonly key: string;
  readonly directory: Directory;
  /** The tasks that hold resources of this node, running or not. */
  readonly tasks: () => readonly Task[];
  /** No leader has confirmed the node's heartbeats lately. */
  readonly isCutOff: () => boolean;
  /** Undefined while the private network is off. "unknown": the agent has not read its view yet. */
  readonly privateAddresses?: () => Promise<PrivateAddresses | "unknown" | undefined>;
  /** Default: this program. */
  readonly relayCommand?: readonly string[];
}

/** addresses.json. */
interface Stored {
  readonly means: Means;
  readonly bindings: readonly Binding[];
  /** The rows and endpoints of these services. endpoints.json may lag by minutes, and must not undo a release after a crash. */
  readonly things: Readonly<Record<string, unknown>>;
  readonly isInNetwork?: true;
}

const pollMs = 500;

export class ServiceAddresses {
  readonly #options: AddressOptions;
  readonly #folder: ProxyFolder;
  readonly #kernel: Kernel;
  readonly #checks: InstanceChecks;
  readonly #bindings = new Map<string, Binding>();
  #means: Means = "loopback";
  #network: PrivateAddresses | undefined;
  /** The ids of the endpoints that fail this node's own checks. */
  #failing: ReadonlySet<string> = new Set();
  #timer: NodeJS.Timeout | undefined;
  /** What is on disk, and what the relay has. */
  #stored: Stored | null = null;
  #relayed = "";
  readonly #queue = new OneAtATime();
  #isDue = false;
  #isClosed = false;
  #fault = "";

  constructor(options: AddressOptions) {
    this.#options = options;
    this.#checks = new InstanceChecks(options);
    this.#folder = addressFolder(options.folder.path);
    this.#kernel = new Kernel(this.#folder, options.folder.path);
  }

  /** Takes over from an earlier agent, also one of an earlier boot. */
  async open(): Promise<void> {
    this.#stored = await this.#options.folder.read<Stored>(addressesFile).catch(() => null);
    const { means = "loopback", bindings = [], things = {} } = this.#stored ?? {};
    this.#means = means;
    for (const binding of bindings) this.#bindings.set(keyOf(binding), binding);
    this.#options.directory.take({ whole: false, things, removed: [] });
    const removed = Object.keys(this.#things()).filter((thing) => !(thing in things));
    this.#options.directory.take({ whole: false, things: {}, removed });
    this.changed();
    this.#watch();
  }

  /** Before each start of a task with `uses`. Its addresses answer when this resolves; if not, a warning says why, and it is tried again. */
  attach(task: Task): Promise<Pick<Task, "serviceAddresses" | "hosts">> {
    return this.#queue.run(async () => {
      const uses = task.template.uses ?? [];
      if (this.#bindings.size === 0) this.#means = await this.#probe(task);
      const subnets = await this.#subnetsOf(task);
      const keys = uses.map((service) => {
        const own = newBinding(this.#options.key, this.#means, task, service);
        const inherited = task.incoming?.machine.services?.find(({ name }) => name === service);
        const fresh = inherited ? inheritBinding(own, inherited.host, this.#means, [...this.#bindings.values()]) : own;
        const known = this.#bindings.get(keyOf(fresh)) ?? fresh;
        this.#bindings.set(keyOf(fresh), subnets.length > 0 ? { ...known, subnets } : known);
        return keyOf(fresh);
      });
      await this.#apply([task]);
      const serviceAddresses: Record<string, ServiceAddress> = {};
      const hosts: Record<string, string> = {};
      for (const binding of keys.flatMap((key) => this.#bindings.get(key) ?? [])) {
        const { address, hasName } = addressFor(task, binding, this.#rowOf(binding), this.#means);
        serviceAddresses[binding.service] = address;
        if (hasName) hosts[binding.service] = address.host;
        else if (!binding.isShared) this.#warnOfPort(binding, address);
      }
      return { serviceAddresses, hosts };
    });
  }

  /** Call it when the directory has changed. */
  changed(): void {
    if (this.#isDue || this.#bindings.size === 0) return;
    this.#isDue = true;
    void this.#queue.run(() => {
      this.#isDue = false;
      return this.#apply();
    });
  }

  /** Call it every few seconds: it gives up what no task uses, and repairs the rest. */
  check(): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#bindings.size === 0) return;
      const used = new Set(
        this.#options.tasks().flatMap(({ tenant, template }) => template.uses?.map((name) => `${tenant} ${name}`) ?? []),
      );
      for (const [key, { tenant, service }] of this.#bindings) if (!used.has(`${tenant} ${service}`)) this.#bindings.delete(key);
      await this.#kernel.verify();
      this.#relayed = "";
      await this.#apply();
    });
  }

  async traffic(service: string): Promise<readonly SideReading[]> {
    const ofRelay = (await readRelay(this.#folder)).filter(({ routing }) => routing === service);
    return [...ofRelay, ...((await this.#network?.httpRelay.traffic(service)) ?? [])];
  }

  /** Stops following changes. The relay and the kernel's rules stay, so the addresses keep working. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#queue.settle();
  }

  #rowOf = ({ service, tenant }: Binding): AddressRow | undefined => this.#options.directory.addressOf(service, tenant);

  #instancesOf =
    ({ service, tenant }: Binding) =>
    (workload: string) => {
      if (this.#network === undefined) return this.#options.directory.instancesOf(workload, tenant);
      // A node must count the instances that it cannot reach, to know that it is on the small side of a partition.
      const isOfRole = roleOfUsed(service) !== undefined;
      return isOfRole ? this.#network.allInstancesOf(workload, tenant) : this.#network.instancesOf(workload, tenant);
    };

  /** Never rejects. */
  async #apply(starting: readonly Task[] = []): Promise<void> {
    const network = await this.#options.privateAddresses?.();
    // Without the view, the rules would let everybody in and lead to closed ports.
    if (this.#isClosed || (network === "unknown" && this.#stored?.isInNetwork === true)) return;
    this.#network = network === "unknown" ? undefined : network;
    const faults = await this.#forward(starting).catch((error: unknown) => [reasonOf(error)]);
    const unsaved = await failureMessage(this.#save());
    const fault = [...faults, unsaved ?? []].flat().join("; ");
    if (fault !== "" && fault !== this.#fault) this.#options.log.warn("service-address-failed", { why: fault });
    this.#fault = fault;
  }

  /** Applies the bindings, and returns the faults. The relay is updated first, so that the kernel never leads to a port without a listener. */
  async #forward(starting: readonly Task[]): Promise<readonly string[]> {
    const { folder, tasks } = this.#options;
    const network = this.#network;
    const means = this.#means;
    if (this.#bindings.size === 0) {
      this.#kernel.forget();
      await network?.publish([]);
      await clearAddresses(folder.path);
      return [];
    }
    const hosts = [...new Set(Array.from(this.#bindings.values(), ({ host }) => host))];
    if (means !== "loopback") await this.#kernel.route(hosts);
    for (const [key, binding] of this.#bindings)
      this.#bindings.set(key, await withPorts(binding, this.#rowOf(binding), means, [...this.#bindings.values()]));
    const bound = Array.from(this.#bindings.values(), (binding) => ({
      binding,
      forwards: buildForwards(binding, this.#rowOf(binding), means, this.#instancesOf(binding), this.#failing),
    }));
    const served = await network?.serve(bound, [...tasks(), ...starting]);
    const forwards = served?.forwards ?? bound.flatMap((one) => one.forwards);
    const needsRelay = served?.needsRelay ?? forwards.some(({ isDirect }) => !isDirect);
    const faults = needsRelay || this.#folder.runs("proxy") ? await this.#updateRelay(forwards) : [];
    if (served !== undefined) await network?.publish(served.lasting);
    if (means === "nat") await this.#kernel.translate(hosts, served?.translations ?? translationsOf(forwards));
    if (network === undefined && this.#stored?.isInNetwork === true) await httpRelayFolder(folder.path).clear();
    return faults;
  }

  async #updateRelay(forwards: readonly Forward[]): Promise<readonly string[]> {
    if (JSON.stringify(forwards) === this.#relayed) return [];
    const command = this.#options.relayCommand ?? [process.execPath, process.argv[1] ?? "", "agent", relayFlag];
    const table: RelayTable = { dataDir: this.#options.folder.path, forwards };
    const faults = await applyTable(this.#folder, command, table, "the relay").catch((error: unknown) => [reasonOf(error)]);
    this.#relayed = faults.length === 0 ? JSON.stringify(forwards) : "";
    return faults;
  }

  async #save(): Promise<void> {
    const stored: Stored = {
      means: this.#means,
      bindings: [...this.#bindings.values()],
      things: this.#things(),
      ...(this.#network && { isInNetwork: true }),
    };
    if (isDeepStrictEqual(stored, this.#stored)) return;
    await this.#options.folder.save(addressesFile, stored);
    this.#stored = stored;
  }

  #things = (): Stored["things"] =>
    this.#options.directory.thingsOf(Array.from(this.#bindings.values(), ({ service }) => service));

  async #probe(task: Task): Promise<Means> {
    if (process.getuid?.() !== 0) return "loopback";
    const { host } = newBinding(this.#options.key, "nat", task, task.template.uses?.[0] ?? "");
    const lackOfRoutes = await failureMessage(this.#kernel.route([host]));
    const lack = lackOfRoutes ?? (await this.#kernel.lackOfNat(host));
    if (lack === null) return clearStaleTables(this.#folder).then(() => "nat");
    this.#options.log.warn("service-address-without-nftables", { why: lack, next: "all connections to services pass the relay" });
    return lackOfRoutes === null ? "routes" : "loopback";
  }

  async #subnetsOf({ template, tenant }: Task): Promise<readonly string[]> {
    if (!hasContainerNetwork(template) || this.#means === "loopback") return [];
    return (await readContainerSubnets(this.#options.folder.path, tenant)).filter((subnet) => isIPv4(subnet.split("/")[0] ?? ""));
  }

  #warnOfPort(binding: Binding, { ports }: ServiceAddress): void {
    const { service } = binding;
    this.#options.log.warn("service-name-not-given", {
      why: `the agent cannot listen for ${service}:${this.#rowOf(binding)?.ports[0]?.port}, and took port ${ports[0]?.port}`,
      next: `write \${services:${service}}, or give its port a number from 1024 on that is free on the node, with the key service`,
    });
  }

  #watch(): void {
    const all = (this.#options.isCutOff() ? [...this.#bindings.values()] : []).flatMap((binding) =>
      listCheckedInstances(this.#rowOf(binding), this.#instancesOf(binding)),
    );
    const before = this.#failing;
    this.#failing = new Set(this.#checks.failing(all).map(({ id }) => id));
    if (!isDeepStrictEqual(before, this.#failing)) this.changed();
    if (!this.#isClosed) this.#timer = setTimeout(() => this.#watch(), pollMs).unref();
  }
}

/** Rejects if the relay does not answer: an empty list would be read as a restart of its counters. */
async function readRelay(folder: ProxyFolder): Promise<readonly SideReading[]> {
  return folder.runs("proxy") ? (JSON.parse(await exchange(folder.pathOf(trafficSocket), "")) as SideReading[]) : [];
}
