/** What must hold of fences: each event is evaluated against the machines, and each order to a switch against the log. */
import { stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { agents } from "@aether/core/internal/cluster/agent/state";
import type { FenceEvent } from "@aether/core/internal/fencing/fence/events";
import { fences } from "@aether/core/internal/fencing/fence/state";
import type { Scene } from "../cluster/agents/scene.ts";
import { hold } from "../../checks/violation.ts";
import { findMachine, type Machine } from "../workloads/machine.ts";
import { idsOf } from "../workloads/rows.ts";
import { listHolds, isSilent, strandedOn } from "./guards.ts";

/** A power-off may still be sent this long after the entry that withdraws it: the time of a read barrier on the slowest clock. */
const crossingMs = 2_100;

export class FenceRules {
  readonly #scene: Scene;
  readonly #machines: readonly Machine[];
  /** By node: committed orders that no switch has got yet. */
  readonly #orders = new Map<string, { withdrawnAt: number }[]>();
  /** By node: the boot that had power when its level started. */
  readonly #boots = new Map<string, string | undefined>();
  readonly #pending = new Set<string>();

  constructor(scene: Scene, machines: readonly Machine[]) {
    this.#scene = scene;
    this.#machines = machines;
  }

  committed(event: FenceEvent, entry: readonly FenceEvent[]): void {
    const { rows, cluster } = this.#scene;
    const { id, type } = event;
    const orders = this.#orders.get(id) ?? [];
    for (const order of orders) order.withdrawnAt = Math.min(order.withdrawnAt, cluster.world.now);
    if (type === "FenceLevelStarted" || type === "FencePowerOffOrdered") this.#acts(id);
    if (type === "FencePowerOffOrdered") this.#orders.set(id, [...orders, { withdrawnAt: Infinity }]);
    if (type === "FenceLevelStarted") this.#boots.set(id, this.#poweredBoot(id));
    if (event.type === "FenceProven") this.#proven(id, event.by);
    if (type === "FenceClosed" && this.#pending.has(id)) this.#closedUnproven(id);
    // Other events of the entry may have changed what the guard counts.
    if (event.type === "FenceHeld" && entry.every((other) => other.type !== "FenceClosed") && event.hold !== "quorum")
      hold(listHolds(rows, id).includes(event.hold), "a fence is held only by a guard", () => `${id}: ${event.evidence}`);
    if (type === "FenceRequested") this.#pending.add(id);
    if (type === "FenceProven" || type === "FenceCancelled" || type === "FenceClosed") this.#pending.delete(id);
  }

  switchesOff(node: string): void {
    const { now } = this.#scene.cluster.world;
    const orders = this.#orders.get(node) ?? [];
    const openOrders = orders.filter(({ withdrawnAt }) => now <= withdrawnAt + crossingMs);
    hold(openOrders.length > 0, "no power-off without a standing order", () => `${node} has ${JSON.stringify(orders)}`);
    this.#orders.set(node, openOrders.slice(1));
  }

  #acts(node: string): void {
    const { rows } = this.#scene;
    const holds = listHolds(rows, node);
    hold(holds.length === 0, "no fence acts against a guard", () => `${node}: ${holds.join()}`);
    const isWanted = rows.get(fences, node)?.row.cause === "operator" || isSilent(rows.get(agents, node)?.row);
    hold(isWanted && this.#pending.has(node), "a node that is back is left alone", () => node);
  }

  #proven(node: string, by: string): void {
    const programs = this.#machineOf(node)?.programs;
    const boot = this.#boots.get(node);
    const singletons = (by === "lease" ? programs?.leased : programs?.singletons) ?? [];
    if (by === "lease" && programs?.singletons.length !== 0) this.#scene.count("outlastedProofs");
    hold(singletons.length === 0, "a proof is true", () => `${node} is proven by ${by}, and has ${idsOf(singletons)}`);
    const wasOff = boot === undefined || boot !== this.#poweredBoot(node);
    hold(by !== "redfish" || wasOff, "a proof is true", () => `${node} has had power all the time`);
    const { simHost, watchdog } = this.#machineOf(node) ?? {};
    if (by !== "lease" || simHost === undefined) return;
    const leftMs = simHost.jobs.leaseUntil + stopMs + (watchdog?.timeoutMs ?? 0) - simHost.now();
    hold(leftMs <= 0, "a proof is true", () => `the watchdog of ${node} has ${leftMs.toFixed(0)} ms left`);
    hold(watchdog?.virtual === false, "a proof is true", () => `${node} has no hardware watchdog`);
  }

  #closedUnproven(node: string): void {
    const { rows } = this.#scene;
    const fence = rows.get(fences, node)?.row;
    const agent = rows.get(agents, node)?.row;
    if (fence?.incarnation !== (agent?.incarnation ?? null) || fence.closed === "recovered") return;
    const isNeeded = fence.cause === "operator" || (isSilent(agent) && strandedOn(rows, node).length > 0);
    hold(!isNeeded, "no fence is dropped", () => `that of ${node} closes as ${fence.closed}`);
  }

  #poweredBoot(node: string): string | undefined {
    const simHost = this.#machineOf(node)?.simHost;
    return simHost?.isOn === true ? simHost.boot : undefined;
  }

  #machineOf(node: string): Machine | undefined {
    return findMachine(this.#scene.rows, this.#machines, node);
  }
}
