/**
 * The private network as the rest of the agent sees it. Its code is loaded with the first view that has the network, so an agent of a
 * cluster without one pays nothing. A node whose workloads are on loopback needs no router, and works as without the network.
 */
import { isIPv4 } from "node:net";
import { networkInterfaces } from "node:os";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { isLoopback } from "@aether/core/internal/kernel/address";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { reservedAddresses, type ReservedAddresses } from "@aether/core/internal/network/addressing/blocks";
import type { NetworkReport } from "@aether/core/internal/network/protocol/report";
import { networkNodesInView, type NetworkSettings } from "@aether/core/internal/network/protocol/view-key";
import { ownNetworkNeed } from "@aether/core/internal/workloads/spec/private-network";
import { Lazy } from "../lazy.ts";
import { hostInterface } from "../host-interface.ts";
import type { NodeWorkOptions } from "../node-work-options.ts";
import type { Orders, View } from "../ports.ts";
import type { LocatedTask } from "../workloads/resources/health-check.ts";
import type { Task } from "../workloads/runtime/runtime.ts";
import type { NodeNetwork } from "./node-network.ts";
import type { HostEnvironment, Tunnels } from "./ports.ts";
import { SettledView, type SettledViewOptions } from "./settled-view.ts";
import { atOwnAddress } from "../workloads/runtime/own-interface.ts";

/** `onChange`: the receipt may have changed, or the state of a path. */
export type OpenNetwork = (
  environment: () => Partial<HostEnvironment>,
  onChange: () => void,
) => Promise<{ readonly network: NodeNetwork; readonly tunnels: Tunnels }>;

interface Options extends SettledViewOptions, Pick<NodeWorkOptions, "node" | "address" | "onChange"> {
  /** Whether the node has the task of this placement. */
  readonly hasTask: (placement: string) => boolean;
  /** Whether any task has an interface of its own. */
  readonly hasInterfaces: () => boolean;
}

export class LazyNetwork {
  /** The network's module sets it, because the tunnels need the agent's session. */
  open: OpenNetwork | undefined;
  /** Removes what this or an earlier agent has made. The network's module sets it too. */
  clear: (() => Promise<void>) | undefined;
  /** Undefined while the network is off. */
  settings: NetworkSettings | undefined;
  tunnels: Tunnels | undefined;
  readonly #options: Options;
  readonly #pathListeners: (() => void)[] = [];
  readonly #settled: SettledView;
  #given: Partial<HostEnvironment> = {};
  #view: Pick<View, "epoch" | "things"> | undefined;
  #network: NodeNetwork | undefined;
  /** A network that is removed gets a new one. */
  #loader = new Lazy(() => this.#openNetwork());
  #removal: Promise<void> = Promise.resolve();
  #isOnLoopback = false;
  #isOff = false;
  #isRemoved = false;

  constructor(options: Options) {
    this.#options = options;
    this.#settled = new SettledView(options);
  }

  /** Call it before the first `obey`. */
  restore = (): Promise<void> => this.#settled.load();

  obey(orders: Orders): void {
    const view = this.#settled.choose(orders);
    if (view === this.#view) return;
    this.#view = view;
    this.settings = portPolicyInView.entries(view)[0]?.[1].network;
    // A view that the agent could not read in full may only seem to have no network.
    this.#isOff = this.settings === undefined && orders.settled && view.refused.length === 0;
    if (this.settings === undefined) return this.#removeIfOff();
    this.#isRemoved = false;
    if (!this.#loader.isRequested) void this.#load();
    else void this.#network?.obey(view);
  }

  /** Whether the node's tasks get addresses. False while the network is off, and on a node that has no router. */
  async hasRouter(): Promise<boolean> {
    if (this.settings === undefined) return false;
    await this.#load();
    return this.#network?.plan !== undefined;
  }

  async findLack(need: string): Promise<string | null> {
    const hasRouter = await this.hasRouter();
    const report = this.#network?.report();
    // While the router's updates fail, no task can be attached.
    const fault = report?.state === "ready" ? report.fault : undefined;
    if (hasRouter) return fault === undefined ? null : `its private network is not ready: ${fault}`;
    if (this.#isOnLoopback) return need === ownNetworkNeed ? "its workloads are on loopback, outside the private network" : null;
    return `it is not in the private network${report?.state === "unavailable" ? `: ${report.why}` : " yet"}`;
  }

  /** The network's trial. A node on loopback has nothing to try, and a task's own interface is proof enough. */
  tryInterface = async (): Promise<void> => {
    if (!this.#options.hasInterfaces()) await this.#network?.tryInterface();
  };

  attach: NodeNetwork["attach"] = async (attachment, request) => {
    await this.#load();
    if (this.#network === undefined) throw new Error("this node is not in the private network");
    return this.#network.attach(attachment, request);
  };

  tryConnection: NodeNetwork["tryConnection"] = async (request) => {
    if (this.#network === undefined) throw new Error("this node is not in the private network");
    return this.#network.tryConnection(request);
  };

  detach = async (placement: string): Promise<void> => this.#network?.detach(placement);
  addressOf: NodeNetwork["addressOf"] = (placement, arrivesFrom) => this.#network?.addressOf(placement, arrivesFrom);
  pathTo = (address: string): ReturnType<Tunnels["pathTo"]> => this.tunnels?.pathTo(address) ?? "unknown";
  onPathChange = (listener: () => void): void => void this.#pathListeners.push(listener);

  /** The addresses from which the entrance and the agent call instances. Undefined without a router. */
  sources(): ReservedAddresses | undefined {
    return this.settings && this.#network?.plan?.own;
  }

  /** Whether that node's kernel answers through the tunnel, with or without its agent. Null: it is no peer. */
  async probePeer(name: string): Promise<boolean | null> {
    if (this.tunnels === undefined || this.#network?.plan?.peers.some((peer) => peer.name === name) !== true) return null;
    return (await this.tunnels.probePeers([name])).has(name);
  }

  /** For checks and forwards. A task in the network admits the agent only from the node's `agent` address. */
  withSource(task: Task): LocatedTask {
    // The view has that address before a restarted agent has read its router.
    const block = this.settings && this.#view && networkNodesInView.get(this.#view, this.#options.node)?.blocks[0];
    const located = atOwnAddress(task);
    // A check keeps the task as it was when its run began, which may be before the task has joined.
    const hasJoined = task.network !== undefined || this.#network?.placements.includes(task.id) === true;
    if (!hasJoined || block === undefined || !isIPv4(located.host)) return located;
    return { ...located, localAddress: reservedAddresses(block).agent };
  }

  /** Resolves when the kernel has the change, or has failed to take it. */
  async setEnvironment(change: Partial<Omit<HostEnvironment, "hostAddresses">>): Promise<void> {
    this.#given = { ...this.#given, ...change };
    await this.#network?.update();
  }

  /** Call it every few seconds. */
  async check(): Promise<void> {
    this.#removeIfOff();
    await this.#removal;
    if (this.settings !== undefined) await this.#load();
    for (const placement of this.#network?.placements ?? []) if (!this.#options.hasTask(placement)) await this.detach(placement);
    await this.#network?.check();
  }

  /** The node's receipt, by its thing. It has none until the view has that thing. */
  get states(): Readonly<Record<string, NetworkReport>> {
    const { node } = this.#options;
    const report = this.#isOnLoopback ? ({ state: "loopback" } as const) : this.#network?.report();
    if (report === undefined || this.#view === undefined || !networkNodesInView.has(this.#view, node)) return {};
    return { [networkNodesInView.key(node)]: report };
  }

  async close(): Promise<void> {
    this.#isOff = false;
    await Promise.all([this.#loader.settled(), this.#removal, this.#settled.close()]);
    await this.#network?.close();
  }

  /** The cluster refuses the mode off while an instance has an interface, but one that it has given up may still be stopping here. */
  #removeIfOff(): void {
    if (!this.#isOff || this.#isRemoved || this.clear === undefined || this.#options.hasInterfaces()) return;
    this.#isRemoved = true;
    this.#removal = Promise.all([this.#removal, this.#loader.settled()])
      .then(() => this.#remove())
      .catch((error: unknown) => {
        this.#isRemoved = false;
        this.#options.log.warn("network-not-removed", { why: errorText(error) });
      });
    this.#loader = new Lazy(() => this.#openNetwork());
  }

  async #remove(): Promise<void> {
    const network = this.#network;
    this.#network = undefined;
    this.tunnels = undefined;
    await network?.close();
    await this.clear?.();
  }

  #load(): Promise<void> {
    return this.#loader.load().catch((error: unknown) => this.#options.log.warn("network-not-opened", { why: errorText(error) }));
  }

  async #openNetwork(): Promise<void> {
    await this.#removal;
    this.#isOnLoopback = isLoopback(await this.#options.address());
    if (this.#isOnLoopback || this.open === undefined) return this.#options.onChange();
    const onChange = (): void => {
      for (const listener of this.#pathListeners) listener();
      this.#options.onChange();
    };
    const { network, tunnels } = await this.open(() => ({ ...this.#given, hostAddresses: listHostAddresses() }), onChange);
    this.#network = network;
    this.tunnels = tunnels;
    if (this.#view !== undefined) await network.obey(this.#view);
  }
}

/** The addresses on the router's link lie in the range, which is closed anyway. */
function listHostAddresses(): readonly string[] {
  const all = Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) => (name === hostInterface ? [] : addresses));
  return all.filter(({ family }) => family === "IPv4").map(({ address }) => address);
}
