/** The leader's controller of the private network. It keeps the rows of nodes and addresses in line with agents, placements and files. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { networkSettingsOf } from "@aether/core/internal/cluster/cluster/port-policy";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import { services } from "@aether/core/internal/delivery/application/state";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { entrances } from "@aether/core/internal/delivery/ingress/state";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import type { Command } from "@aether/core/internal/kernel/command";
import { changedIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { World } from "@aether/core/internal/kernel/world";
import { batchMax, UpdateNetworkAddresses } from "@aether/core/internal/network/address/commands";
import { planAddresses } from "@aether/core/internal/network/address/plan";
import { addressOf, networkAddresses } from "@aether/core/internal/network/address/state";
import { blockOf } from "@aether/core/internal/network/addressing/blocks";
import { ChooseNetworkRelay, namesMax, UpdateNetworkNodes } from "@aether/core/internal/network/node/commands";
import { planNodes, type Plan } from "@aether/core/internal/network/node/plan";
import { planRelayChange } from "@aether/core/internal/network/node/relays";
import { networkNodes } from "@aether/core/internal/network/node/state";
import { groups } from "@aether/core/internal/network/policy/groups";
import { standbys } from "@aether/core/internal/storage/standby/state";
import { migrations } from "@aether/core/internal/migration/vm/state";
import { findOwner } from "@aether/core/internal/workloads/names/grant";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { ControllerContext, NodeController } from "../cluster/runner/controller.ts";

const recheckMs = 500;
/** The users of a relay node need this long to notice a change and to find its successor. Meanwhile the other one stays. */
const relayHandoverMs = 60_000;
/** The search for a relay node reads all nodes. */
const relaySearchMs = 1_000;

export const networkController: NodeController = {
  name: "network",
  start(context) {
    const term = new NetworkReconciler(context);
    return { reconcile: (wakeup, now) => term.pass(wakeup, now) };
  },
};

/** The ids of nodes or of placements that may need a command. */
class Backlog {
  /** An id stays here until its rows are what they should be, so a command that is lost is made again. */
  readonly #unsettled = new Set<string>();
  /** Those for which the range had no room. */
  readonly #unserved = new Set<string>();

  get isEmpty(): boolean {
    return this.#unsettled.size === 0;
  }

  add(id: string): void {
    this.#unsettled.add(id);
  }

  retryUnserved(): void {
    for (const id of this.#unserved) this.#unsettled.add(id);
    this.#unserved.clear();
  }

  /** Tries the oldest ids, and returns those that need a command. They go to the back, so that none can starve the rest. */
  next(countMax: number, plan: (ids: readonly string[]) => Plan): readonly string[] {
    const ids = new Array<string>();
    for (const id of this.#unsettled) {
      if (ids.push(id) === countMax) break;
    }
    if (ids.length === 0) return [];
    const { changing, unserved } = plan(ids);
    for (const id of ids) this.#unsettled.delete(id);
    for (const id of changing) this.#unsettled.add(id);
    for (const id of unserved) this.#unserved.add(id);
    return changing;
  }
}

/** The controller's state during one leadership. */
class NetworkReconciler {
  readonly #world: World;
  readonly #context: ControllerContext;
  readonly #nodes = new Backlog();
  readonly #placements = new Backlog();
  /** The tenant and the grant of each used service, as JSON. Its users are read again only when these change. */
  readonly #owners = new Map<string, string>();
  /** What decides for all rows at once, as JSON. */
  #regime = "";
  /** When to check the relay nodes. Undefined: nothing has changed that concerns them. */
  #relaysDueAt: number | undefined;
  #relaysChangedAt = -Infinity;

  constructor(context: ControllerContext) {
    this.#world = context.world;
    this.#context = context;
  }

  pass(wakeup: Wakeup, now: number): readonly Command[] {
    const world = this.#world;
    const isOn = networkSettingsOf(world) !== undefined;
    const regime = JSON.stringify([isOn, currentGeneration(world)]);
    const isSweep = wakeup.sweep || regime !== this.#regime;
    this.#regime = regime;
    if (!isOn && world.count(networkNodes) + world.countBy(networkAddresses, "state", "used") === 0) return [];
    if (isSweep) this.#sweep();
    else this.#follow(wakeup);
    for (const { noun, id } of wakeup.due) if (noun === networkNodes.name) this.#nodes.add(id);
    if (isSweep || changedIds(wakeup, networkNodes.name).length + changedIds(wakeup, agents.name).length > 0)
      this.#relaysDueAt ??= now + relaySearchMs;

    // The rules draw their own bits. These only tell whether there is work.
    const trial = { at: now, bits: "0" };
    const ids = this.#placements.next(batchMax, (tried) => planAddresses(world, tried, trial));
    const names = this.#nodes.next(namesMax, (tried) => planNodes(world, tried, trial));
    const commands: Command[] = [];
    if (names[0] !== undefined) commands.push(UpdateNetworkNodes.of(names[0], { names }));
    if (ids[0] !== undefined) commands.push(UpdateNetworkAddresses.of(ids[0], { placements: ids }));
    if (!this.#placements.isEmpty || !this.#nodes.isEmpty) this.#context.wakeIn(commands.length > 0 ? recheckMs : 1);
    return [...commands, ...this.#relayCommands(now)];
  }

  #relayCommands(now: number): readonly Command[] {
    if (this.#relaysDueAt === undefined) return [];
    if (now < this.#relaysDueAt) {
      this.#context.wakeIn(this.#relaysDueAt - now);
      return [];
    }
    const change = planRelayChange(this.#world);
    this.#relaysDueAt = change && now + relaySearchMs;
    if (change === undefined) return [];
    this.#context.wakeIn(relaySearchMs);
    if (change.isHandover && now < this.#relaysChangedAt + relayHandoverMs) return [];
    this.#relaysChangedAt = now;
    return [ChooseNetworkRelay.of(theCluster(this.#world)?.id ?? "", {})];
  }

  /** Reads all rows again. `#follow` reads only those that a change concerns. */
  #sweep(): void {
    const world = this.#world;
    this.#owners.clear();
    for (const { id } of [...world.all(agents), ...world.all(networkNodes)]) this.#nodes.add(id);
    for (const { id, row } of world.all(placements)) if (row.ended === null) this.#placements.add(id);
    for (const { row } of world.by(networkAddresses, "state", "used")) this.#placements.add(row.placement);
  }

  #follow(wakeup: Wakeup): void {
    const world = this.#world;
    for (const id of changedIds(wakeup, placements.name)) {
      this.#placements.add(id);
      // The commit of a migration takes the address away, and leaves the source in its groups.
      const row = world.get(placements, id)?.row;
      if (row?.migratedTo !== undefined) this.#nodes.add(row.node);
    }
    for (const id of changedIds(wakeup, migrations.name)) {
      const source = world.get(migrations, id)?.row.source;
      if (source !== undefined) this.#placements.add(source.placement);
    }
    for (const id of changedIds(wakeup, workloads.name)) this.#followWorkload(id);
    for (const id of new Set([...changedIds(wakeup, services.name), ...changedIds(wakeup, deployments.name).map(serviceOf)])) {
      this.#followOwner(id);
      for (const release of world.by(workloads, "service", id)) this.#followWorkload(release.id);
    }
    for (const id of changedIds(wakeup, standbys.name)) this.#followStandby(id);
    const changedAgents = changedIds(wakeup, agents.name);
    for (const name of [...changedAgents, ...changedIds(wakeup, entrances.name)]) this.#nodes.add(name);
    // A broken path counts once its other end is reachable.
    if (changedAgents.length > 0) for (const { id } of world.by(networkNodes, "has", "broken-path")) this.#nodes.add(id);
    for (const name of changedIds(wakeup, networkNodes.name)) this.#followNode(name);
    for (const address of changedIds(wakeup, networkAddresses.name)) this.#followAddress(address);
  }

  #followWorkload(id: string): void {
    this.#addInstancesOf(id);
    this.#followOwner(id);
  }

  #followStandby(volume: string): void {
    const row = this.#world.get(standbys, volume)?.row;
    for (const { node } of row === undefined ? [] : [row.primary, row.standby]) this.#nodes.add(node);
    for (const { id } of this.#world.by(networkNodes, "group", groups.standby(volume))) this.#nodes.add(id);
  }

  #followOwner(id: string): void {
    if (this.#world.countBy(workloads, "uses", id) === 0) {
      this.#owners.delete(id);
      return;
    }
    const owner = JSON.stringify(findOwner(this.#world, id) ?? null);
    if (owner === this.#owners.get(id)) return;
    this.#owners.set(id, owner);
    for (const user of this.#world.by(workloads, "uses", id)) this.#addInstancesOf(user.id);
  }

  #addInstancesOf(workload: string): void {
    for (const { id, row } of this.#world.by(placements, "workload", workload)) if (row.ended === null) this.#placements.add(id);
  }

  #followNode(name: string): void {
    const world = this.#world;
    this.#nodes.add(name);
    if (world.get(networkNodes, name) === undefined)
      for (const { row } of world.by(networkAddresses, "node", name)) this.#placements.add(row.placement);
    else
      for (const { id } of world.by(placements, "node", name)) if (addressOf(world, id) === undefined) this.#placements.add(id);
    // It may have given up a block.
    this.#nodes.retryUnserved();
    this.#placements.retryUnserved();
  }

  #followAddress(address: string): void {
    const row = this.#world.get(networkAddresses, address)?.row;
    if (row !== undefined) this.#nodes.add(row.node);
    else for (const { id } of this.#world.by(networkNodes, "block", blockOf(address))) this.#nodes.add(id);
    if (row !== undefined && row.released === undefined) return;
    this.#nodes.retryUnserved();
    this.#placements.retryUnserved();
  }
}
