/**
 * The rule by which a pool's agents follow demand (docs/internals/maintenance.md). For each pool with `max`, in this order:
 *
 * 1. A drain of the leader's own ends with the agent's removal, or is undone if the agent is needed after all.
 * 2. Machines are ordered for the work that fits none of those that are on their way, and up to `min`.
 * 3. Agents that have been spare for `remove_after` are drained. Those that are lost, or have not joined, are removed.
 *
 * Its only memory is since when each wish has lasted. A new leader starts without it, and so waits again.
 */
import { machinePoolOf } from "../../cluster/agent/machine-pool.ts";
import { agentLifecycle, agents, type AgentRow } from "../../cluster/agent/state.ts";
import { RetryInstance } from "../../cluster/cloud-instance/commands.ts";
import { cloudInstances, isDeleted, waits } from "../../cluster/cloud-instance/state.ts";
import { disruptionOf } from "../../cluster/disruption/state.ts";
import { Guards } from "../../fencing/fence/guards.ts";
import { fences } from "../../fencing/fence/state.ts";
import { backoffMs } from "../../kernel/backoff.ts";
import type { Command } from "../../kernel/command.ts";
import { byText } from "../../kernel/sort-steps.ts";
import type { Stored, World } from "../../kernel/world.ts";
import type { Target, Work } from "../../scheduling/demand/packing.ts";
import {
  countOrderable,
  listLiveAgents,
  listPlaces,
  listScaledPools,
  type ScaledPool,
} from "../../scheduling/demand/scaled-pool.ts";
import { packDemand } from "../../scheduling/demand/supply.ts";
import { listWaitingWork } from "../../scheduling/demand/waiting-work.ts";
import { isTurnedDown } from "../../scheduling/plan/overlap.ts";
import type { Answers } from "../../scheduling/rebalance/shortlist.ts";
import { cloudDisks } from "../../storage/cloud-disk/state.ts";
import { sumAccount } from "../../workloads/capacity/ledger.ts";
import { AddAgents, DrainSpareAgent, KeepSpareAgent, ordersMax, RemoveAddedAgent } from "./commands.ts";
import { isDispensable } from "./decide.ts";
import type { MachineOrder } from "./events.ts";
import { isReadyToDrain, listWorkOn, SpareRoom } from "./spare.ts";
import { addedAgents, isLeavingAsSpare, spareReason } from "./state.ts";
import { findTie } from "./ties.ts";

export interface ScalingPlan {
  readonly commands: readonly Command[];
  /** For the next plan: since when each agent could go, and each pool has wanted more. */
  readonly since: ReadonlyMap<string, number>;
  /** When a wait ends; Infinity for never. */
  readonly nextAt: number;
}

/** Room that an update or a stop frees is taken within this time, and the services of one deployment have arrived. */
const burstMs = 2_000;
const quotaAgainMs = 600_000;
const drainMsMax = 1_800_000;
const keptMsMax = 86_400_000;
/** The most agents of a pool whose work one plan tries to fit elsewhere. */
const examinedMax = 50;

/** `answers`: the bids of those that `listBidders` names. */
export function planScaling(world: World, answers: Answers, since: ScalingPlan["since"], now: number): ScalingPlan {
  const planner = new Planner(world, answers, since, now);
  planner.plan();
  return planner;
}

class Planner {
  readonly commands: Command[] = [];
  readonly since = new Map<string, number>();
  nextAt = Infinity;
  readonly #world: World;
  readonly #room: SpareRoom;
  readonly #before: ScalingPlan["since"];
  readonly #now: number;

  constructor(world: World, answers: Answers, before: ScalingPlan["since"], now: number) {
    this.#world = world;
    this.#room = new SpareRoom(world, answers);
    this.#before = before;
    this.#now = now;
  }

  plan(): void {
    const world = this.#world;
    const pools = listScaledPools(world);
    const demand = pools.length === 0 ? [] : listWaitingWork(world, this.#now);
    const added: Stored<AgentRow>[] = [];
    for (const { id } of [...world.all(addedAgents)].toSorted((a, b) => byText(a.id, b.id))) {
      const agent = world.get(agents, id);
      if (agent === undefined || agent.row.duty === "shutting-down") this.#remove(id, "it was shut down");
      else if (pools.some(({ name }) => name === machinePoolOf(world, id))) added.push(agent);
      else this.#remove(id, "its pool has no max any more");
    }
    for (const pool of pools) {
      const own = added.filter(({ id }) => machinePoolOf(world, id) === pool.name);
      this.#planPool(pool, own, demand);
    }
  }

  #planPool(pool: ScaledPool, added: readonly Stored<AgentRow>[], demand: readonly Work[]): void {
    const { machines } = packDemand(this.#world, pool, demand, this.#now);
    const needed = new Set(machines.map(({ name }) => name));
    const count = listLiveAgents(this.#world, pool.name).length;
    const leaving = added.filter(({ row }) => isLeavingAsSpare(row));
    const isBelowMin = count - leaving.length < pool.min;
    for (const agent of leaving) this.#followDrain(agent, needed.has(agent.id) || isBelowMin, demand);

    const orders = machines.flatMap((machine) => (machine.state === "new" ? describeOrder(this.#world, pool, machine) : []));
    const countMissing = Math.min(pool.min - count, countOrderable(this.#world, pool));
    while (orders.length < countMissing) orders.push({ because: `pool ${pool.name} has fewer agents than its min` });
    // The work that waits may be that of a drain which is being undone.
    const isUndoing = this.commands.some(({ type }) => type === KeepSpareAgent.type);
    if (orders.length > 0 && !isUndoing && this.#hasLasted(`pool ${pool.name}`, burstMs))
      this.commands.push(AddAgents.of(pool.name, { count, orders: orders.slice(0, ordersMax) }));

    for (const agent of added) {
      if (agent.row.contact === "lost") this.#planLost(pool, agent.id);
      else if (needed.has(agent.id) || count <= pool.min) this.#retryAfterQuota(agent.id);
    }
    const others = added.filter(({ id, row }) => !needed.has(id) && row.contact !== "lost" && !isLeavingAsSpare(row));
    // The room that a drain is about to take is not known, so the other agents' times only run on.
    if (leaving.length > 0) for (const { id } of others) this.#carryOver(id);
    else if (orders.length === 0) this.#planSpare(pool, others, count - pool.min);
  }

  #followDrain({ id, row }: Stored<AgentRow>, isNeeded: boolean, demand: readonly Work[]): void {
    const world = this.#world;
    const services = listWorkOn(world, id).flatMap((each) => (each.row.workloadType === "service" ? each.row.workload : []));
    const disks = demand.flatMap(({ name, bound }) => (bound && world.get(cloudDisks, name)?.row.node === id ? name : []));
    const unplaced = services.find((name) => isTurnedDown(world, name)) ?? disks[0];
    // No guard lets a draining node be fenced.
    const obstacle = row.contact === "lost" ? "it is lost" : findTie(world, id);
    if (unplaced !== undefined) this.#keep(id, `no other node takes ${unplaced}`, true);
    else if (obstacle !== null) this.#keep(id, obstacle);
    else if (isNeeded) this.#keep(id, "its pool needs it again");
    else if (row.duty === "decommissioned" && isDispensable(world, id)) this.#remove(id, spareReason);
    else if (this.#reached(row.since.at + drainMsMax)) this.#keep(id, "its drain has not ended in time", true);
  }

  /** The fence of a silent node ends its singletons, and its disks move on. Until then something depends on it. */
  #planLost({ removeAfterMs }: ScaledPool, node: string): void {
    const world = this.#world;
    if (!isDispensable(world, node)) return;
    if (isDeleted(world.get(cloudInstances, node)?.row)) return this.#remove(node, "its machine was deleted");
    // A drained node runs nothing that the guard of maintenance could protect.
    const hold = new Guards(world).holdOf(node, "healing")?.hold ?? "maintenance";
    if (hold !== "maintenance" || world.get(fences, node)?.row.state === "cancelled") return;
    if (this.#hasLasted(`lost ${node}`, removeAfterMs)) this.#remove(node, "it is lost");
  }

  /** A quota is raised or freed without anybody telling the cluster. */
  #retryAfterQuota(node: string): void {
    const machine = this.#world.get(cloudInstances, node)?.row;
    if (machine?.held === true && machine.fault?.tag === "Quota" && this.#reached(machine.since + quotaAgainMs))
      this.commands.push(RetryInstance.of(node, {}));
  }

  #planSpare(pool: ScaledPool, candidates: readonly Stored<AgentRow>[], countAboveMin: number): void {
    const world = this.#world;
    // An agent that was spare stays the first choice, or each new instance would restart the wait. Otherwise the emptiest is.
    const ranked = candidates
      .filter((agent) => mayGo(world, agent))
      .map(({ id, row }) => ({
        id,
        row,
        since: this.#before.get(id) ?? this.#now,
        load: sumAccount(world, "node", id).reserved.memoryBytes,
      }))
      .toSorted((a, b) => a.since - b.since || a.load - b.load);
    let countLeft = countAboveMin;
    let isMovingWork = false;
    for (const { id, row } of ranked.slice(0, examinedMax)) {
      if (countLeft <= 0) return;
      if (!this.#room.tryRemoving(id)) continue;
      countLeft -= 1;
      const isRefused = row.duty === "joining" && waits(world.get(cloudInstances, id)?.row);
      if (!this.#hasLasted(id, isRefused ? burstMs : pool.removeAfterMs)) continue;
      if (row.duty === "joining") {
        this.#remove(id, "nothing waits for it any more");
        continue;
      }
      const hasWork = listWorkOn(world, id).length + world.countBy(cloudDisks, "node", id) > 0;
      if ((hasWork && isMovingWork) || !this.#mayDrain(pool, id)) continue;
      isMovingWork ||= hasWork;
      this.commands.push(DrainSpareAgent.of(id, {}));
    }
  }

  /** Each failed drain makes the wait for the next four times as long. */
  #mayDrain({ removeAfterMs }: ScaledPool, node: string): boolean {
    const order = this.#world.get(addedAgents, node);
    const failures = order?.row.failedDrains ?? 0;
    if (order !== undefined && failures > 0 && !this.#reached(order.at + backoffMs(removeAfterMs, 2 * failures, keptMsMax)))
      return false;
    return disruptionOf(this.#world) === undefined && isReadyToDrain(this.#world, node, removeAfterMs, this.#now);
  }

  #remove(node: string, because: string): void {
    this.commands.push(RemoveAddedAgent.of(node, { because }));
  }

  #keep(node: string, because: string, hasFailed = false): void {
    this.commands.push(KeepSpareAgent.of(node, { because, hasFailed }));
  }

  #hasLasted(wish: string, ms: number): boolean {
    const since = this.#before.get(wish) ?? this.#now;
    this.since.set(wish, since);
    return this.#reached(since + ms);
  }

  #carryOver(wish: string): void {
    const since = this.#before.get(wish);
    if (since !== undefined) this.since.set(wish, since);
  }

  #reached(at: number): boolean {
    if (this.#now < at) this.nextAt = Math.min(this.nextAt, at);
    return this.#now >= at;
  }
}

function mayGo(world: World, { id, row }: Stored<AgentRow>): boolean {
  if (agentLifecycle(row) === "expected") return isDispensable(world, id);
  return !row.revoked && row.duty === "on-duty" && findTie(world, id) === null;
}

/** Zones and sizes are named only if the work needs that, so that a later change of the file applies to the order. */
function describeOrder(world: World, pool: ScaledPool, { places, work }: Target): MachineOrder {
  const narrowed = (key: "zone" | "size"): readonly string[] | undefined => {
    const chosen = [...new Set(places.map((place) => place[key]))];
    const offered = [...new Set(listPlaces(world, pool).map((place) => place[key]))];
    return chosen.join() === offered.join() ? undefined : chosen;
  };
  const zones = narrowed("zone");
  const sizes = narrowed("size");
  const names = [...Map.groupBy(work, ({ name }) => name)].map(([name, all]) =>
    all.length > 1 ? `${name} (${all.length})` : name,
  );
  return { because: `no node has room for ${names.join(", ")}`.slice(0, 200), ...(zones && { zones }), ...(sizes && { sizes }) };
}
