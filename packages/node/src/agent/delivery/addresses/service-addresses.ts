/** The lasting addresses of the services that a node's tasks use: docs/internals/delivery/names.md. Its code is loaded with the first such task. */
import { isIPv4 } from "node:net";
import { isDeepStrictEqual } from "node:util";
import type { SideReading } from "@aether/core/internal/delivery/routing/traffic";
import type { AddressRow } from "@aether/core/internal/delivery/discovery/address";
import { InstanceChecks, type CheckPorts } from "../ingress/instance-checks.ts";
import type { ProxyFolder } from "../ingress/proxy-folder.ts";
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
import { addressFolder, clearAddresses, clearStaleTables, Kernel } from "./kernel.ts";
import { applyToRelay, readRelay } from "./relay-process.ts";
import { relayFlag } from "./table.ts";

export interface AddressOptions extends CheckPorts {
  readonly folder: Pick<AgentFolder, "path" | "read" | "save">;
  /** The agent's private key. */
  readonly key: string;
  readonly directory: Directory;
  /** The tasks that hold resources of this node, running or not. */
  readonly tasks: () => readonly Task[];
  /** No leader has confirmed the node's heartbeats lately. */
  readonly isCutOff: () => boolean;
  /** Default: this program. */
  readonly relayCommand?: readonly string[];
}

/** addresses.json. */
interface Stored {
  readonly means: Means;
  readonly bindings: readonly Binding[];
  /** The rows and endpoints of these services. endpoints.json may lag by minutes, and must not undo a release after a crash. */
  readonly things: Readonly<Record<string, unknown>>;
}

const pollMs = 500;

export class ServiceAddresses {
  readonly #options: AddressOptions;
  readonly #folder: ProxyFolder;
  readonly #kernel: Kernel;
  readonly #checks: InstanceChecks;
  readonly #bindings = new Map<string, Binding>();
  #means: Means = "loopback";
  /** The ids of the endpoints that fail this node's own checks. */
  #failing: ReadonlySet<string> = new Set();
  #timer: NodeJS.Timeout | undefined;
  /** What is on disk, and what the relay has. */
  #stored: Stored | null = null;
  #relayed = "";
  #queue: Promise<unknown> = Promise.resolve();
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
    return this.#inTurn(async () => {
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
      await this.#apply();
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
    void this.#inTurn(() => {
      this.#isDue = false;
      return this.#apply();
    });
  }

  /** Call it every few seconds: it gives up what no task uses, and repairs the rest. */
  check(): Promise<void> {
    return this.#inTurn(async () => {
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
    return (await readRelay(this.#folder)).filter(({ routing }) => routing === service);
  }

  /** Stops following changes. The relay and the kernel's rules stay, so the addresses keep working. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#queue;
  }

  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(step);
    this.#queue = done.catch(() => undefined);
    return done;
  }

  #rowOf = ({ service, tenant }: Binding): AddressRow | undefined => this.#options.directory.addressOf(service, tenant);

  /** Never rejects. */
  async #apply(): Promise<void> {
    if (this.#isClosed) return;
    const faults = await this.#forward().catch((error: unknown) => [reasonOf(error)]);
    const unsaved = await failureMessage(this.#save());
    const fault = [...faults, unsaved ?? []].flat().join("; ");
    if (fault !== "" && fault !== this.#fault) this.#options.log.warn("service-address-failed", { why: fault });
    this.#fault = fault;
  }

  /** Applies the bindings, and returns the faults. The relay is updated first, so that the kernel never leads to a port without a listener. */
  async #forward(): Promise<readonly string[]> {
    const { folder, directory } = this.#options;
    const means = this.#means;
    if (this.#bindings.size === 0) {
      this.#kernel.forget();
      await clearAddresses(folder.path);
      return [];
    }
    const hosts = [...new Set(Array.from(this.#bindings.values(), ({ host }) => host))];
    if (means !== "loopback") await this.#kernel.route(hosts);
    for (const [key, binding] of this.#bindings)
      this.#bindings.set(key, await withPorts(binding, this.#rowOf(binding), means, [...this.#bindings.values()]));
    const forwards = [...this.#bindings.values()].flatMap((binding) =>
      buildForwards(
        binding,
        this.#rowOf(binding),
        means,
        (workload) => directory.instancesOf(workload, binding.tenant),
        this.#failing,
      ),
    );
    let faults: readonly string[] = [];
    if (
      JSON.stringify(forwards) !== this.#relayed &&
      (forwards.some(({ isDirect }) => !isDirect) || this.#folder.runs("proxy"))
    ) {
      const command = this.#options.relayCommand ?? [process.execPath, process.argv[1] ?? "", "agent", relayFlag];
      faults = await applyToRelay(this.#folder, command, { dataDir: folder.path, forwards }).catch((error: unknown) => [
        reasonOf(error),
      ]);
      this.#relayed = faults.length === 0 ? JSON.stringify(forwards) : "";
    }
    if (means === "nat") await this.#kernel.translate(hosts, forwards);
    return faults;
  }

  async #save(): Promise<void> {
    const stored = { means: this.#means, bindings: [...this.#bindings.values()], things: this.#things() };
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
    if (template.kind !== "container" || this.#means === "loopback") return [];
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
      listCheckedInstances(this.#rowOf(binding), (workload) => this.#options.directory.instancesOf(workload, binding.tenant)),
    );
    const before = this.#failing;
    this.#failing = new Set(this.#checks.failing(all).map(({ id }) => id));
    if (!isDeepStrictEqual(before, this.#failing)) this.changed();
    if (!this.#isClosed) this.#timer = setTimeout(() => this.#watch(), pollMs).unref();
  }
}
