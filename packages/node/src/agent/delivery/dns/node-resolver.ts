/** The node's DNS resolver: the addresses at which it listens, and which tenant and application ask at each. See docs/internals/delivery.md. */
import { mkdirSync, rmSync, statSync } from "node:fs";
import { BlockList, isIPv4 } from "node:net";
import { join } from "node:path";
import { addressText, isLoopback, type HostPort } from "@aether/core/internal/kernel/address";
import { unprivilegedDnsPort } from "@aether/core/internal/workloads/spec/needs";
import type { AgentFolder } from "../../folder.ts";
import type { AgentPorts } from "../../ports.ts";
import { readContainerSubnets } from "../../workloads/runtime/container/engine-choice.ts";
import { fileMountLines } from "../../workloads/runtime/mount-table.ts";
import { remount } from "../../workloads/runtime/resolver-mounts.ts";
import type { Task, TaskResolver } from "../../workloads/runtime/runtime.ts";
import { failureMessage, runTool } from "../../workloads/runtime/tool.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { Forwarder } from "./forwarder.ts";
import { listen, type Answer, type Listener, type Resolver } from "./listener.ts";
import { writeInPlace } from "./mounted-file.ts";
import {
  dnsPort,
  nameserversIn,
  nameserversOf,
  rewriteNsswitch,
  renderResolvConf,
  serversBeyondLoopback,
} from "./resolv-conf.ts";
import { addToLoopback, commonContainerHost, containerHost, loopbackHost, removeFromLoopback } from "./resolver-hosts.ts";
import { ScopeHosts, scopeKeyOf } from "./scope-hosts.ts";
import type { Zone } from "./zone.ts";
import { hasContainerNetwork } from "@aether/core/internal/workloads/spec/privileges";
import { textIn } from "@aether/system/internal/read-or-empty";

export interface NodeResolverOptions {
  readonly folder: AgentFolder;
  /** The agent's private key. The addresses come from it, so they outlast a restart. */
  readonly key: string;
  readonly log: AgentPorts["log"];
  /** Undefined: those of the node's resolv.conf. */
  readonly upstreams?: readonly HostPort[] | undefined;
  /** Default: 53. */
  readonly dnsPort?: number | undefined;
  readonly zone: () => Zone;
}

const resolvConf = "/etc/resolv.conf";
const nsswitchConf = "/etc/nsswitch.conf";
/** Where systemd-resolved and NetworkManager name the servers behind their stubs. */
const behindStubs = ["/run/systemd/resolve/resolv.conf", "/run/NetworkManager/no-stub-resolv.conf"];
/** What the log says when the resolver cannot have port 53. */
const withoutPort = `workloads keep the node's resolv.conf; the resolver is on port ${unprivilegedDnsPort}`;
const subnetsFile = "container-subnets.json";

export class NodeResolver {
  readonly #options: NodeResolverOptions;
  readonly forwarder = new Forwarder(() => this.#upstreams);
  /** By address. */
  readonly #listeners = new Map<string, Promise<Listener>>();
  readonly #scopeHosts = new ScopeHosts();
  /** The names of the resolv.conf files that lead to each address of a scope. */
  readonly #scopeFiles = new Map<string, Set<string>>();
  /** The tenant of each container network, by its subnet. */
  #subnets: ReadonlyMap<string, { readonly tenant: string | null; readonly range: BlockList }> = new Map();
  #subnetsSaved: Promise<unknown> | undefined;
  #nodeConf = { text: "", stamp: "" };
  #upstreams: readonly HostPort[] = [];
  #port: number;
  /** The names of the resolv.conf files that were written for QEMU. `close` rewrites them. */
  readonly #machineFiles = new Set<string>();
  #canMount: Promise<boolean> | undefined;
  #lastFault = "";
  #hasFailed = false;

  constructor(options: NodeResolverOptions) {
    this.#options = options;
    this.#port = options.dnsPort ?? dnsPort;
    this.#readNodeConf();
  }

  /**
   * Listens for the task's queries, and returns how the task reaches the resolver. Undefined: the task keeps the node's resolvers. Never
   * rejects.
   */
  async attach(task: Task): Promise<TaskResolver | undefined> {
    this.#leavePortTo([task]);
    try {
      if (task.template.dns === false) return undefined;
      if (!hasContainerNetwork(task.template)) return await this.#onLoopback(task, task.scope);
      if (process.getuid?.() !== 0) return undefined;
      await this.#admit(task.tenant, await readContainerSubnets(this.#options.folder.path, task.tenant));
      return await this.#forContainers(task, task.scope);
    } catch (error) {
      return this.#warn(error);
    }
  }

  /** Listens for tasks that an earlier agent has started. `pidOf`: a task's process, while it runs. */
  async resume(tasks: readonly Task[], pidOf: (task: Task) => number | undefined): Promise<void> {
    this.#hasFailed = false;
    this.#leavePortTo(tasks);
    const withResolver = tasks.filter(({ resolver }) => resolver !== undefined);
    const attached = withResolver.filter((task) => !hasInterface(task));
    const onHost = attached.filter(({ template }) => !hasContainerNetwork(template));
    const warn = (error: unknown): undefined => this.#warn(error);
    for (const task of attached) this.#scopeHosts.adopt(task);
    // Tasks with the same file name share a listener and their files, so one of them stands for all.
    for (const task of new Map(onHost.map((one) => [fileNameOf(one, one.resolver?.scope), one])).values())
      await this.#onLoopback(task, task.resolver?.scope).catch(warn);
    // Admitting no new subnet loads the stored ones.
    const containers = attached.filter(({ template }) => hasContainerNetwork(template));
    for (const task of new Map(containers.map((one) => [one.resolver?.address, one])).values())
      await this.#admit(null, [])
        .then(() => this.#forContainers(task, task.resolver?.scope))
        .catch(warn);
    const inRouter = withResolver.filter((task) => hasInterface(task) && task.template.kind === "process");
    for (const task of inRouter) this.atGateway(task, task.resolver?.nameservers[0] ?? "");
    // Linux drops the mounts over the node's resolv.conf when that file is replaced.
    for (const task of [...onHost, ...inRouter])
      if (task.template.kind !== "container") await remount(task, pidOf(task)).catch(warn);
  }

  /** A task with an interface asks its gateway, and the router passes that to the listener of `listenAt`, or to the DNS proxy. */
  atGateway(task: Task, gateway: string, isProxied = false): TaskResolver {
    const { template } = task;
    const isClosed = template.internet === false;
    // Images for Docker count on one server. nginx asks all in turn and musl all at once, and the node's servers know no service.
    const nameservers = nameserversOf(gateway, isClosed || isProxied ? [] : this.#serversBeyondLoopback());
    const reached = { address: addressText({ host: gateway, port: dnsPort }), nameservers };
    if (template.kind !== "process") return { ...reached, files: {} };
    return { ...reached, files: this.#writeFiles(isClosed ? "gateway-only.conf" : "gateway.conf", nameservers) };
  }

  /** The servers to which other names are forwarded. */
  get upstreams(): readonly HostPort[] {
    return this.#upstreams;
  }

  /** The addresses at which tasks ask: the node's servers, and this resolver's. */
  get servers(): readonly string[] {
    return [...new Set([...this.#serversBeyondLoopback().map(({ host }) => host), ...this.#listeners.keys()])];
  }

  /** Gives up the addresses of the scopes that have had no task for `graceMs`. */
  async prune(tasks: readonly Task[], graceMs?: number): Promise<void> {
    const unused = await this.#scopeHosts.takeUnused(tasks, graceMs);
    // The files go before anything is awaited: a task that starts meanwhile writes its own under the same name.
    for (const host of unused) {
      for (const name of this.#scopeFiles.get(host) ?? []) {
        this.#machineFiles.delete(name);
        rmSync(join(this.#options.folder.path, "names", name), { force: true });
      }
      this.#scopeFiles.delete(host);
    }
    for (const host of unused) {
      const listening = this.#listeners.get(host);
      this.#listeners.delete(host);
      (await listening?.catch(() => undefined))?.close();
      if (!isLoopback(host)) await removeFromLoopback(host);
      this.#scopeHosts.release(host);
    }
  }

  /** Whether {@link resume} is due: the node's resolv.conf has changed, or something has failed. */
  isStale(): boolean {
    return this.#readNodeConf() || this.#hasFailed;
  }

  /**
   * Stops listening. QEMU asks only the first server in its resolv.conf, so that file names the node's own servers until the next agent
   * starts. That is not needed with a stand-in, which is a process that answers in the agent's place while the agent restarts.
   */
  async close(hasStandIn = false): Promise<void> {
    const servers = this.#upstreams.flatMap(({ host, port }) => (port === dnsPort ? host : []));
    try {
      if (servers.length > 0 && !hasStandIn)
        for (const name of this.#machineFiles) this.#write(name, renderResolvConf(this.#nodeConf.text, servers));
    } catch (error) {
      this.#warn(error);
    }
    for (const listening of this.#listeners.values()) (await listening.catch(() => undefined))?.close();
  }

  /** Moves off port 53 if a task wants it: the task could not bind that port on all addresses while the agent has it on one. */
  #leavePortTo(tasks: readonly Task[]): void {
    // A container's port is published only at the node's address.
    const wantsPort = ({ template }: Task) =>
      !hasContainerNetwork(template) && template.ports.some(({ host }) => host === dnsPort);
    if (this.#port !== dnsPort || !tasks.some(wantsPort)) return;
    this.#port = unprivilegedDnsPort;
    this.#options.log.warn("resolver-port-taken", { why: "a workload has port 53", next: withoutPort });
  }

  /** Serves a process or a virtual machine. Each tenant and each scope has a loopback address, so the address that is asked tells who asks. */
  async #onLoopback(task: Task, scope: string | undefined): Promise<TaskResolver> {
    const { tenant } = task;
    const hostFor = (purpose: string): string => loopbackHost(this.#options.key, purpose);
    const key = scopeKeyOf(task, scope);
    const isFree = async (candidate: string): Promise<boolean> => !this.#listeners.has(candidate);
    const host = key === undefined ? hostFor(`tenant ${tenant ?? ""}`) : await this.#scopeHosts.hostOf(key, hostFor, isFree);
    const tenantAt = (source: string) => (isLoopback(source) ? tenant : undefined);
    const listener = await this.#listen(host, tenantAt, scope);
    const reached = { address: addressText(listener), ...(scope !== undefined && { scope }) };
    // A resolv.conf cannot name a port.
    if (listener.port !== dnsPort) return { ...reached, nameservers: [], files: {} };
    const nameservers = nameserversOf(listener.host, this.#upstreams);
    const fileName = fileNameOf(task, scope);
    if (task.template.kind === "vm") this.#machineFiles.add(fileName);
    if (scope !== undefined) this.#scopeFiles.set(host, new Set(this.#scopeFiles.get(host)).add(fileName));
    const files = this.#writeFiles(fileName, nameservers);
    this.#canMount ??= failureMessage(
      runTool("/usr/bin/unshare", ["--mount", "/bin/sh", "-ec", fileMountLines(files).join("\n")]),
    ).then((why) => {
      if (why !== null) this.#options.log.warn("resolver-not-mounted", { why, next: "processes keep the node's resolv.conf" });
      return why === null;
    });
    return { ...reached, nameservers, files: (await this.#canMount) ? files : {} };
  }

  /** Containers reach a link-local address of the node through their gateway. Clouds have theirs in 169.254.169.0/24 and above. */
  async #forContainers(task: Task, scope: string | undefined): Promise<TaskResolver> {
    const hostFor = (purpose: string): string => containerHost(this.#options.key, purpose);
    const common = commonContainerHost(this.#options.key);
    const key = scopeKeyOf(task, scope);
    const claim = async (candidate: string): Promise<boolean> => candidate !== common && (await addToLoopback(candidate));
    const host = key === undefined ? common : await this.#scopeHosts.hostOf(key, hostFor, claim);
    if (!this.#listeners.has(host)) await addToLoopback(host);
    const tenantAt = (source: string) => {
      const tenant = [...this.#subnets.values()].find(({ range }) => range.check(source))?.tenant;
      return scope === undefined || tenant === task.tenant ? tenant : undefined;
    };
    const listener = await this.#listen(host, tenantAt, scope);
    return {
      address: addressText(listener),
      ...(scope !== undefined && { scope }),
      nameservers: listener.port === dnsPort ? nameserversOf(host, this.#serversBeyondLoopback()) : [],
      files: {},
    };
  }

  #serversBeyondLoopback(): readonly HostPort[] {
    return serversBeyondLoopback(this.#upstreams, () =>
      this.#options.upstreams ? "" : behindStubs.map((path) => textIn(path)).join("\n"),
    );
  }

  #writeFiles(fileName: string, nameservers: readonly string[]): TaskResolver["files"] {
    const nsswitch = rewriteNsswitch(textIn(nsswitchConf));
    return {
      [resolvConf]: this.#write(fileName, renderResolvConf(this.#nodeConf.text, nameservers)),
      ...(nsswitch !== null && { [nsswitchConf]: this.#write("nsswitch.conf", nsswitch) }),
    };
  }

  /** Stores whose containers have these subnets, one change after the other. */
  async #admit(tenant: string | null, subnets: readonly string[]): Promise<void> {
    const { folder } = this.#options;
    const admit = async (): Promise<void> => {
      if (this.#subnets.size > 0 && subnets.every((subnet) => this.#subnets.get(subnet)?.tenant === tenant)) return;
      const stored = await folder.read<Record<string, string | null>>(subnetsFile).catch(() => null);
      const owners = { ...stored, ...Object.fromEntries(subnets.map((subnet) => [subnet, tenant])) };
      await folder.save(subnetsFile, owners);
      this.#subnets = new Map(
        Object.entries(owners).map(([subnet, owner]) => [subnet, { tenant: owner, range: rangeOf(subnet) }]),
      );
    };
    await (this.#subnetsSaved = Promise.allSettled([this.#subnetsSaved]).then(admit));
  }

  /**
   * Opens the listener at `host`, once. `tenantAt` gives the tenant of a query's source address, or undefined for a source that gets no
   * answer.
   */
  #listen(host: string, tenantAt: Resolver["tenantAt"], scope: string | undefined): Promise<Listener> {
    return this.#listenOnce(host, { zone: this.#options.zone, forwarder: this.forwarder, tenantAt, scope });
  }

  /** The router translates the port, so port 53 stays free for workloads and for the host's own resolver. */
  listenAt(host: string, answer: Answer): Promise<Listener> {
    return this.#listenOnce(host, answer, unprivilegedDnsPort);
  }

  #listenOnce(host: string, resolver: Resolver | Answer, port = this.#port): Promise<Listener> {
    const open = async (): Promise<Listener> => {
      const listener = await listen(host, port, resolver).catch((error: unknown) => {
        if (typeof resolver === "function") throw error;
        if (process.getuid?.() === 0) this.#options.log.warn("resolver-port-taken", { why: reasonOf(error), next: withoutPort });
        return listen(host, unprivilegedDnsPort, resolver);
      });
      this.#options.log.info("resolver-listening", { address: addressText(listener) });
      return listener;
    };
    const listening = this.#listeners.getOrInsertComputed(host, () => open());
    listening.catch(() => this.#listeners.delete(host));
    return listening;
  }

  #write(name: string, text: string): string {
    const path = join(this.#options.folder.path, "names", name);
    mkdirSync(join(this.#options.folder.path, "names"), { recursive: true });
    writeInPlace(path, text);
    return path;
  }

  /** Reads the node's resolv.conf if it has changed, and returns whether it has. */
  #readNodeConf(): boolean {
    const stamp = readFileStamp(resolvConf);
    if (stamp === this.#nodeConf.stamp) return false;
    this.#nodeConf = { stamp, text: textIn(resolvConf) };
    this.#upstreams = (this.#options.upstreams ?? nameserversIn(this.#nodeConf.text)).filter(
      ({ host }) => !this.#listeners.has(host),
    );
    return true;
  }

  #warn(error: unknown): undefined {
    if (reasonOf(error) !== this.#lastFault) this.#options.log.warn("resolver-failed", { why: reasonOf(error) });
    this.#lastFault = reasonOf(error);
    this.#hasFailed = true;
    return undefined;
  }
}

export const hasInterface = ({ network }: Task): boolean => network !== undefined && network.link !== "host";

const fileNameOf = ({ tenant, template }: Task, scope: string | undefined): string =>
  [template.kind === "vm" ? "qemu" : "resolv", tenant ?? "", scope ?? [], "conf"].flat().join(".");

/** Returns a text that changes when the file is written or replaced. */
export function readFileStamp(path: string): string {
  try {
    const { ino, size, mtimeMs } = statSync(path);
    return `${ino} ${size} ${mtimeMs}`;
  } catch {
    return "missing";
  }
}

function rangeOf(subnet: string): BlockList {
  const range = new BlockList();
  const [address = "", bits] = subnet.split("/");
  if (isIPv4(address)) range.addSubnet(address, Number(bits));
  return range;
}
