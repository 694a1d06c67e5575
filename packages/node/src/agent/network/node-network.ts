/**
 * A node's part of the private network. It keeps the router, the host's side and the tunnels equal to the plan, which follows from the view
 * and the attached tasks. Everything stays in the kernel when the agent stops, and the next agent goes on from there.
 */
import { isDeepStrictEqual } from "node:util";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { ConnectAnswer, ConnectRequest, NetworkReport, RouterReport } from "@aether/core/internal/network/protocol/report";
import { networkAddressesInView } from "@aether/core/internal/network/protocol/view-key";
import { ProxyFolder } from "../helper-process/proxy-folder.ts";
import type { AgentClock, View } from "../ports.ts";
import { KeptTable } from "../workloads/private-ports/kept-table.ts";
import { StartBurst } from "./burst.ts";
import { tryConnection } from "./connect.ts";
import { removeSeparation, separateContainers } from "./host/bridges.ts";
import { closeIptables, openIptables } from "./host/firewall.ts";
import { Firewalld } from "./host/firewalld.ts";
import { HostForwarding } from "./host/forwarding.ts";
import { connectHost, disconnectHost } from "./host/host-link.ts";
import { findHostLack } from "./host/lack.ts";
import { withoutLostCgroup } from "./host/lost-cgroup.ts";
import { renderHostRules } from "./host/rules.ts";
import { HostWatch } from "./host/watch.ts";
import { planNetwork, type Attachment } from "./plan.ts";
import type { NetworkPlan, HostEnvironment, Tunnels } from "./ports.ts";
import { namespacePath, type Programs } from "./programs.ts";
import { RefusalCounts, takeRefusals, type CountedRefusal, type KernelRefusal } from "./refusals.ts";
import { networkFolder, routerNamespace, taskNamespace } from "./router/names.ts";
import { Router, type InterfaceRequest } from "./router/router.ts";
import { routerTable } from "./router/table.ts";

export interface NodeNetworkOptions {
  readonly node: string;
  readonly dataDir: string;
  readonly clock: Pick<AgentClock, "now">;
  readonly host: Programs;
  readonly tunnels: Pick<Tunnels, "apply" | "report" | "close">;
  readonly findTunnelLack: () => Promise<string | null>;
  readonly environment: () => Partial<HostEnvironment>;
  /** The receipt may have changed. */
  readonly onChange: () => void;
}

/** An attachment, with the interface that was made for it. */
interface Attached extends Attachment {
  readonly request?: InterfaceRequest;
}

/** In the run folder, so that it goes with a boot, as the interfaces do. */
const attachmentsFile = "attachments.json";
const environmentFile = "environment.json";
const refusalsFile = "refusals.json";
const reportFile = "report.json";
const emptyEnvironment: HostEnvironment = { lasting: [], nodePorts: [], hostAddresses: [], publicPorts: [], resolvers: [] };
/** The port that was opened in the firewall. */
const portFile = "port";
/** The most that a receipt takes. */
const faultCharsMax = 500;

export class NodeNetwork {
  readonly #options: NodeNetworkOptions;
  readonly #folder: ProxyFolder;
  readonly #router: Router;
  readonly #hostTable: KeptTable;
  readonly #forwarding: HostForwarding;
  readonly #hostWatch: HostWatch;
  readonly #burst = new StartBurst();
  readonly #firewalld: Firewalld;
  readonly #attached: Map<string, Attached>;
  readonly #refusals: RefusalCounts;
  #view: Pick<View, "epoch" | "things"> | undefined;
  /** The plan that the kernel has. */
  #applied: NetworkPlan | undefined;
  /** The tables that may have counted a refusal since their last reading. At first those of an earlier agent may have. */
  #counting = { router: true, host: true };
  #fault: string | undefined;
  #storedEnvironment: string | undefined;
  /** The router's last report, perhaps by an earlier agent. */
  #storedReport: RouterReport | undefined;
  #hostRules = "";
  /** The report and the plan as of the last `onChange`. */
  #announced: unknown;
  #isHostInDoubt = true;
  #lastUpdate: Promise<void> = Promise.resolve();
  #isUpdateQueued = false;

  constructor(options: NodeNetworkOptions) {
    const { dataDir, host } = options;
    this.#options = options;
    this.#folder = networkFolder(dataDir);
    this.#router = new Router(routerNamespace(dataDir), host);
    this.#hostTable = openHostTable(dataDir, host);
    this.#forwarding = new HostForwarding(host, this.#folder);
    this.#hostTable.onDeleted = () => {
      this.#hostWatch.doubt();
      void this.#verifyAndUpdate();
    };
    this.#firewalld = new Firewalld(dataDir, host);
    this.#refusals = new RefusalCounts(JSON.parse(this.#folder.read(refusalsFile) || "[]") as readonly CountedRefusal[]);
    this.#storedReport = (JSON.parse(this.#folder.read(reportFile) || "null") as RouterReport | null) ?? undefined;
    this.#hostWatch = new HostWatch(host);
    const stored = JSON.parse(this.#folder.read(attachmentsFile) || "[]") as readonly Attached[];
    this.#attached = new Map(stored.map((attached) => [attached.placement, attached]));
  }

  /** Resolves when the kernel has the view, or has failed to take it. */
  obey(view: Pick<View, "epoch" | "things">): Promise<void> {
    // Each renewal of the lease brings the same view again.
    if (view === this.#view) return this.#lastUpdate;
    this.#view = view;
    return this.update();
  }

  /**
   * Resolves when the task's rules, routes and interface exist, and rejects if they cannot be had. Without `request` the task stays in the
   * host's network. A repeated call keeps the interface, unless `request` differs.
   */
  async attach(attachment: Attachment, request?: InterfaceRequest): Promise<{ address: string; namespacePath: string }> {
    const { placement } = attachment;
    if (request !== undefined) await this.#burst.join();
    const address = this.addressOf(placement, attachment.arrivesFrom);
    if (address === undefined) throw new Error(`${placement} has no address on the private network yet`);
    // The first update makes the router, which the interface is put into.
    if (this.#applied === undefined) await this.#updateOrFail();
    const before = this.#attached.get(placement);
    if (JSON.stringify(before?.request) !== JSON.stringify(request)) await this.#replaceInterface(placement, request, address);
    this.#attached.set(placement, { ...attachment, ...(request !== undefined && { request }) });
    this.#save();
    await this.#updateOrFail();
    return { address, namespacePath: namespacePath(taskNamespace(this.#router.name, placement)) };
  }

  async detach(placement: string): Promise<void> {
    if (!this.#attached.has(placement)) return;
    await this.#router.removeInterface(placement);
    this.#attached.delete(placement);
    this.#save();
    await this.update();
  }

  /** Rejects if a task could not get an interface. */
  async tryInterface(): Promise<void> {
    if (this.#applied !== undefined) await this.#router.tryInterface(this.#applied.settings.range);
  }

  /** The plan that the kernel has, if any. */
  get plan(): NetworkPlan | undefined {
    return this.#applied;
  }

  get placements(): readonly string[] {
    return [...this.#attached.keys()];
  }

  /** `arrivesFrom`: see {@link Attachment}. */
  addressOf(placement: string, arrivesFrom?: string): string | undefined {
    const addresses = this.#view === undefined ? [] : networkAddressesInView.entries(this.#view);
    return addresses.find(
      ([, value]) =>
        value.placement === placement || (value.placement === arrivesFrom && value.movingTo?.node === this.#options.node),
    )?.[0];
  }

  async tryConnection(request: ConnectRequest): Promise<ConnectAnswer> {
    if (this.#applied === undefined) throw new Error("this node has no router");
    return tryConnection(this.#options.host, this.#router.name, this.#applied, request);
  }

  /** Call it every few seconds. It counts refusals, brings back what another program has removed, and repeats what has failed. */
  async check(): Promise<void> {
    if (this.#applied !== undefined) await this.#countRefusals(this.#applied);
    if (!(await this.#hostWatch.isRepairDue(this.#forwarding.guard.from))) return this.update();
    this.#isHostInDoubt = true;
    await this.#verifyAndUpdate();
  }

  /** Undefined until the first update has ended. */
  report(): NetworkReport | undefined {
    const tunnels = this.#options.tunnels.report();
    if (this.#applied === undefined || tunnels === undefined) {
      if (this.#fault === undefined) return undefined;
      if (this.#storedReport === undefined) return { state: "unavailable", why: this.#fault };
      // The router of an earlier agent still carries traffic. Peers would remove its tunnels if the report had no keys.
      return { ...this.#storedReport, ...tunnels, fault: this.#fault };
    }
    return {
      state: "ready",
      ...tunnels,
      blocks: this.#applied.own.view.blocks,
      ...(this.#fault !== undefined && { fault: this.#fault }),
      refusals: this.#refusals.list(this.#options.clock.now()),
    };
  }

  /** Updates run one at a time, and all callers that wait share the next one. So a hundred starts cost a few transactions. */
  update(): Promise<void> {
    if (this.#isUpdateQueued) return this.#lastUpdate;
    this.#isUpdateQueued = true;
    this.#lastUpdate = this.#lastUpdate.then(async () => {
      this.#isUpdateQueued = false;
      try {
        await this.#apply();
        this.#fault = undefined;
        this.#storeReport();
      } catch (error) {
        this.#fault = errorText(error).slice(0, faultCharsMax);
        this.#doubtAll();
      }
      this.#announce();
    });
    return this.#lastUpdate;
  }

  /** Makes the next update write the router and the host's side again. */
  #doubtAll(): void {
    this.#router.forget();
    this.#isHostInDoubt = true;
  }

  /** Names, entrance and receipts all work anew at `onChange`, so it is called only if something that they read differs. */
  #announce(): void {
    const { own, peers, instances } = this.#applied ?? {};
    const state = { report: this.report(), own, peers, instances };
    if (isDeepStrictEqual(state, this.#announced)) return;
    this.#announced = state;
    this.#options.onChange();
  }

  #storeReport(): void {
    const report = this.report();
    if (report?.state !== "ready" || isDeepStrictEqual(report, this.#storedReport)) return;
    this.#folder.write(reportFile, JSON.stringify(report));
    this.#storedReport = report;
  }

  /** Leaves the network running. */
  async close(): Promise<void> {
    this.#view = undefined;
    await this.#lastUpdate;
    this.#hostTable.close();
    await this.#options.tunnels.close();
  }

  async #apply(): Promise<void> {
    const { node, tunnels } = this.#options;
    const settings = this.#view && portPolicyInView.entries(this.#view)[0]?.[1].network;
    if (this.#view === undefined || settings === undefined) return;
    const attachments = new Map([...this.#attached].map(([placement, attached]) => [placement, withoutLostCgroup(attached)]));
    const plan = planNetwork(this.#view, settings, node, attachments);
    if (plan === undefined) return;
    if (this.#applied === undefined) await this.#prepareHost(plan, this.#view);
    else if (this.#applied.own.agent !== plan.own.agent) this.#doubtAll();
    const environment = this.#environment();
    const withInterface = [...this.#attached.values()].filter(({ request }) => request !== undefined);
    await this.#router.apply(plan, environment, new Set(withInterface.map(({ placement }) => placement)));
    try {
      await this.#applyToHost(plan, environment);
    } finally {
      // A fault of the host's firewall must not keep the key of a revoked node.
      await tunnels.apply(plan);
    }
    this.#applied = plan;
    const { router, host } = findCounting(plan);
    this.#counting = { router: router || this.#counting.router, host: host || this.#counting.host };
  }

  async #applyToHost(plan: NetworkPlan, environment: HostEnvironment): Promise<void> {
    const { host } = this.#options;
    const isInDoubt = this.#isHostInDoubt;
    this.#isHostInDoubt = false;
    if (isInDoubt) await this.#forwarding.survey();
    const rules = renderHostRules(this.#hostTable.name, plan, environment, this.#forwarding.guard);
    // New rules replace the table with its counts, such as those of a job that has just ended.
    if (rules !== this.#hostRules && this.#applied !== undefined && findCounting(this.#applied).host)
      await this.#countOnHost(this.#applied);
    await this.#hostTable.loadRules(() => rules);
    this.#hostRules = rules;
    await separateContainers(host, this.#folder, plan, isInDoubt);
    if (!isInDoubt) return;
    await connectHost(host, plan);
    await openIptables(host, plan.settings.port);
    await this.#forwarding.enable();
    await this.#firewalld.open(plan.settings.port);
  }

  /** A router that exists keeps running, whatever has changed around it, because its instances would lose their network. */
  async #prepareHost(plan: NetworkPlan, view: Pick<View, "things">): Promise<void> {
    const { settings } = plan;
    const { host, findTunnelLack } = this.#options;
    // The first update replaces the tables, with what they have counted while no agent ran.
    if (await this.#router.exists().catch(() => false)) await this.#countRefusals(plan);
    else {
      this.#storedReport = undefined;
      const lack = (await findHostLack(host, settings.range, view)) ?? (await findTunnelLack());
      if (lack !== null) throw new Error(lack);
    }
    this.#folder.write(portFile, String(settings.port));
  }

  #verifyAndUpdate(): Promise<void> {
    this.#hostTable.doubt();
    return this.update();
  }

  async #updateOrFail(): Promise<void> {
    await this.update();
    if (this.#fault !== undefined) throw new Error(`the private network is not ready: ${this.#fault}`);
    if (this.#applied === undefined) throw new Error("the private network is not ready: this node has no block of addresses yet");
  }

  async #replaceInterface(placement: string, request: InterfaceRequest | undefined, address: string): Promise<void> {
    const hadInterface = this.#attached.get(placement)?.request !== undefined;
    this.#attached.delete(placement);
    if (hadInterface) await this.#router.removeInterface(placement);
    if (request === undefined) return;
    const add = () => this.#router.addInterface(placement, request, address, this.#applied?.settings.range ?? "");
    // An agent that died in the middle of this step has left a part of the interface.
    await add().catch(() => this.#router.removeInterface(placement).then(add));
  }

  /** Each reading takes a process, so a table is read only while it has a task to count for, and once more after that. */
  async #countRefusals(plan: NetworkPlan): Promise<void> {
    const counting = this.#counting;
    this.#counting = findCounting(plan);
    if (counting.router) await this.#countIn(this.#router.programs, routerTable, false);
    if (counting.host) await this.#countOnHost(plan);
  }

  #countOnHost({ settings }: NetworkPlan): Promise<void> {
    return this.#countIn(this.#options.host, this.#hostTable.name, settings.mode === "counting");
  }

  async #countIn(place: Programs, table: string, wasAllowed: boolean): Promise<void> {
    const taken = await takeRefusals(place, table).catch(() => []);
    for (const refusal of taken) this.#count(refusal, wasAllowed);
    if (taken.length > 0) this.#folder.write(refusalsFile, JSON.stringify(this.#refusals.counted));
  }

  #count({ from, to, ...rest }: KernelRefusal, wasAllowed: boolean): void {
    const { nodePorts, lasting } = this.#environment();
    const service = lasting.find(({ host }) => host === to)?.service;
    const callee = nodePorts.find(({ host, port }) => host === to && port === rest.port)?.address ?? to;
    this.#refusals.add(
      { caller: this.#nameOf(from), callee: service ?? this.#nameOf(callee), ...rest, wasAllowed },
      this.#options.clock.now(),
    );
  }

  /** The id of the address's service or workload, or the address itself where the view has none. */
  #nameOf(address: string): string {
    const known = this.#view && networkAddressesInView.get(this.#view, address);
    return known === undefined ? address : (known.alias ?? known.placement.slice(0, known.placement.indexOf(".")));
  }

  /**
   * A restarted agent's router is updated before its names and its entrance have spoken. Until they have, what the last agent was told
   * holds: without it, open connections to lasting addresses would be reset.
   */
  #environment(): HostEnvironment {
    this.#storedEnvironment ??= this.#folder.read(environmentFile) || "{}";
    const stored = JSON.parse(this.#storedEnvironment) as Partial<HostEnvironment>;
    const environment = { ...emptyEnvironment, ...stored, ...this.#options.environment() };
    const text = JSON.stringify(environment);
    if (text !== this.#storedEnvironment) this.#folder.write(environmentFile, text);
    this.#storedEnvironment = text;
    return environment;
  }

  #save(): void {
    this.#folder.write(attachmentsFile, JSON.stringify([...this.#attached.values()]));
  }
}

/** Removes every namespace, interface, route and rule that the agent of this data folder has made. Its tunnels must have ended. */
export async function removeNetwork(dataDir: string, host: Programs): Promise<void> {
  await new Firewalld(dataDir, host).close();
  const folder = networkFolder(dataDir);
  const port = folder.read(portFile);
  // Without that file, whatever the host has belongs to another agent.
  if (port === "") return;
  await new Router(routerNamespace(dataDir), host).remove();
  await new HostForwarding(host, folder).restore();
  await openHostTable(dataDir, host).remove();
  await removeSeparation(host, folder);
  await disconnectHost(host);
  await closeIptables(host);
  await folder.clear();
}

const findCounting = ({ instances }: NetworkPlan) => ({
  router: instances.length > 0,
  host: instances.some(({ link }) => link === "host"),
});

function openHostTable(dataDir: string, host: Programs): KeptTable {
  const nft = (...words: readonly string[]) => host.run(["nft", ...words]);
  return new KeptTable(new ProxyFolder(dataDir, "network-host"), "network", nft, [...host.prefix, "nft"]);
}
