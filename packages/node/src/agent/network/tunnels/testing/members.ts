/** Stands for the members: it turns the nodes' reports into plans, in which all nodes are peers. Node N has the block 10.112.N.0/26. */
import { reservedAddresses } from "@aether/core/internal/network/addressing/blocks";
import { groups } from "@aether/core/internal/network/policy/groups";
import type { NetworkNodeView } from "@aether/core/internal/network/protocol/view-key";
import type { View } from "../../../ports.ts";
import type { NetworkPlan, TunnelReport } from "../../ports.ts";

export const range = "10.112.0.0/12";

export class Members {
  readonly views = new Map<string, NetworkNodeView>();
  /** The node that each migrated address is on. */
  readonly moved = new Map<string, string>();
  index = 1;
  #blocks = 0;

  add(name: string, roles: Partial<NetworkNodeView> = {}): void {
    this.views.set(name, { blocks: [`10.112.${++this.#blocks}.0`], endpoints: [], ...roles });
  }

  addressesOf = (name: string) => reservedAddresses(this.#viewOf(name).blocks[0] ?? "");

  change(name: string, change: Partial<NetworkNodeView>): void {
    this.views.set(name, { ...this.#viewOf(name), ...change });
    this.index += 1;
  }

  /** Returns whether a view has changed. */
  record(name: string, { keys, nextKeys, endpoints }: TunnelReport): boolean {
    if (!this.views.has(name)) return false;
    const before = this.#viewOf(name);
    const { nextKeys: _, ...rest } = before;
    const view = { ...rest, keys, ...(nextKeys && { nextKeys }), endpoints };
    if (JSON.stringify([before.keys, before.nextKeys, before.endpoints]) === JSON.stringify([keys, nextKeys, endpoints]))
      return false;
    this.views.set(name, view);
    this.index += 1;
    return true;
  }

  planOf(name: string): NetworkPlan {
    const peers = [...this.views].flatMap(([peer, view]) => {
      const moved = [...this.moved].filter(([, node]) => node === peer).map(([address]) => `${address}/32`);
      const prefixes = [...view.blocks.map((block) => `${block}/26`), ...moved];
      return peer === name || view.keys === undefined ? [] : { name: peer, view, prefixes };
    });
    const own = { ...this.addressesOf(name), name, view: this.#viewOf(name) };
    const settings = { mode: "enforcing", range, port: 7401, blocked: [] } as const;
    return { index: this.index, settings, allowFrom: [], own, peers, sets: {}, relaySets: {}, instances: [] };
  }

  /** The address of the one instance that {@link Members.buildView} gives each node. */
  instanceOf = (name: string): string => this.#viewOf(name).blocks[0]?.replace(/0$/, "10") ?? "";

  /** For real routers. Each node is an entrance, and has a routed instance. */
  buildView(): Pick<View, "epoch" | "things"> {
    const network = { mode: "enforcing", range, port: 7401, blocked: [] };
    const things: Record<string, object> = { "cluster/test": { privatePorts: true, allowFrom: [], network } };
    for (const [node, view] of this.views) {
      const instance = { placement: `${node}.0.1`, node, groups: [groups.routed], routedPorts: ["echo"] };
      things[`network-node/${node}`] = { ...view, isEntrance: true };
      things[`network-address/${this.instanceOf(node)}`] = instance;
    }
    return { epoch: { generation: 1, index: this.index }, things };
  }

  #viewOf(name: string): NetworkNodeView {
    const view = this.views.get(name);
    if (view === undefined) throw new Error(`${name} is no node`);
    return view;
  }
}
