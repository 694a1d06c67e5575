/** How a node's proxies reach instances while the cluster has a private network. It is loaded only then. */
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { planTrafficSplit } from "@aether/core/internal/delivery/routing/plan";
import type { RoutingView } from "@aether/core/internal/delivery/routing/spec";
import { reservedAddresses, type ReservedAddresses } from "@aether/core/internal/network/addressing/blocks";
import { networkNodesInView } from "@aether/core/internal/network/protocol/view-key";
import type { View } from "../../ports.ts";
import type { Dialled, NetworkPorts } from "./network-ports.ts";

interface Addressed {
  readonly host: string;
  readonly address?: string | undefined;
}

export class PrivatePaths {
  readonly isEnforcing: boolean;
  /** Undefined without a router. They come from the view, so an agent that restarts gives its proxies the table that they have. */
  readonly sources: ReservedAddresses | undefined;
  readonly #network: Pick<NetworkPorts, "pathTo" | "tunnels">;

  constructor(view: Pick<View, "things">, node: string, network: Pick<NetworkPorts, "pathTo" | "tunnels">) {
    const { keys, blocks: [block] = [] } = networkNodesInView.get(view, node) ?? {};
    this.isEnforcing = portPolicyInView.entries(view)[0]?.[1].network?.mode === "enforcing";
    this.sources = keys === undefined || block === undefined ? undefined : reservedAddresses(block);
    this.#network = network;
  }

  /** A closed UDP port must not break a cluster that only counts. So there a pair keeps the node's port until its path has been open. */
  isPrivate({ host, address }: Addressed): boolean {
    if (address === undefined) return false;
    if (this.isEnforcing || host === address) return true;
    return this.sources !== undefined && this.#network.tunnels?.hasBeenOpen?.(address) === true;
  }

  /** Where to connect, and from which address. Without a router a private address would leave by the default route, so it is left out. */
  dial<Instance extends Addressed>(instances: readonly Instance[], source: "entrance" | "agent"): readonly Dialled<Instance>[] {
    return instances.flatMap((instance) => {
      if (!this.isPrivate(instance)) return [instance];
      return this.sources === undefined ? [] : [{ ...instance, host: instance.address, localAddress: this.sources[source] }];
    });
  }

  isBroken = (instance: Dialled<Addressed>): boolean => this.#stateOf(instance) === "broken";

  /** An instance whose path is broken is left out, unless nothing would serve then. */
  forEntrance(routing: RoutingView): RoutingView {
    const all = routing.sides.map((side) => ({ ...side, instances: this.dial(side.instances, "entrance") }));
    const open = all.map((side) => ({ ...side, instances: side.instances.filter((one) => !this.isBroken(one)) }));
    return { ...routing, sides: planTrafficSplit({ sides: open, rules: [] }).shares.length > 0 ? open : all };
  }

  /** The old instances stop once a revision is confirmed, so the ways to the new ones must have been tried by then. */
  hasUnknownPath = ({ sides }: Pick<RoutingView, "sides">): boolean =>
    sides.some(({ instances }) => instances.some((one) => this.#stateOf(one) === "unknown"));

  /** A text that changes whenever the way to one of these instances does. */
  describe = (instances: readonly Addressed[]): string =>
    this.dial(instances, "entrance")
      .map((one) => `${one.host} ${this.#stateOf(one)}`)
      .join();

  /** False until this node has a router, and has tried the path to each instance that it reaches only by a tunnel. */
  hasTriedPaths({ sides }: Pick<RoutingView, "sides">): boolean {
    const tunnelled = sides.flatMap(({ instances }) => instances.filter((one) => this.isPrivate(one)));
    const dialled = this.dial(tunnelled, "entrance");
    return dialled.length === tunnelled.length && dialled.every((one) => this.#stateOf(one) !== "unknown");
  }

  #stateOf({ host, localAddress }: Dialled<Addressed>): ReturnType<NetworkPorts["pathTo"]> {
    return localAddress === undefined ? "open" : this.#network.pathTo(host);
  }
}
