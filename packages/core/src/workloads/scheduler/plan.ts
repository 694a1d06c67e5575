/** Compares a workload with its placements: what to stop and restart, and which instances need a node (docs/internals/workloads/workloads.md). */
import { AuctionClosed } from "../auction/events.ts";
import { auctions } from "../auction/state.ts";
import { generations, isSettled } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isVacating } from "../../maintenance/rollout/state.ts";
import { cutOffChooser, isChoiceOutdated } from "../placement/cut-off.ts";
import {
  PlacementCarriedOver,
  PlacementRestartOrdered,
  PlacementRetired,
  PlacementStopOrdered,
  type StopReason,
} from "../placement/events.ts";
import { isActive, isServing, placements, type Placement } from "../placement/state.ts";
import { isInherited } from "../../cluster/cluster/state.ts";
import { mustStopForRestore } from "../../storage/job/state.ts";
import { volumes, volumesOf } from "../../storage/volume/state.ts";
import { hasCheck } from "../spec/checks.ts";
import { isShared, stemsOf } from "../spec/storage.ts";
import { wantsInstances, workloads } from "../workload/state.ts";
import { cleanUp } from "./clean-up.ts";
import { drainedFirst, isRouted } from "./drained-first.ts";
import { findCandidate, mismatch, placementPresence } from "./eligibility.ts";
import { listInstances, isReady, type Instance, type Workload } from "./instances.ts";
import { sumAccount, charged } from "./ledger.ts";
import { quotaExcess } from "./tenant-quota.ts";
import { explainColdMove, planDeparture } from "./migratable.ts";
import { findOwningService } from "./owned.ts";
import { awaitPreload } from "./preload.ts";
import {
  canLoadInputs,
  countOwedRestarts,
  findSuccessor,
  isChangeTakenBack,
  needsSuccessor,
  reviewSuccession,
  searchEndsAt,
} from "./succession.ts";
import { SuccessorReleased } from "../successor/events.ts";
import { successors, type Successor } from "../successor/state.ts";
import { findRival } from "./volume-rival.ts";
import { advanceRun } from "./job-runs.ts";
import { findPendingInstance, type Obstacle, type PendingInstance } from "./pending-instance.ts";
import { planNics } from "../network/plan.ts";

export interface Plan {
  readonly instances: readonly Instance[];
  /** Any prefix of this list may be committed without the rest. */
  readonly events: readonly DomainEvent[];
  /** Orders for instances that have traffic. Their service takes them out of its routing, and writes each when it is drained. */
  readonly afterDrain: readonly DomainEvent[];
  /** The instances that need a node: for a placement now, or for a successor while they run on. */
  readonly vacancies: readonly PendingInstance[];
  /** Machines that must leave their nodes, and for which a live migration is to be asked for now. */
  readonly departures: readonly Placement[];
  /** One for each instance that needs a node and cannot be auctioned, or whose node cannot load its update. */
  readonly obstacles: readonly Obstacle[];
  /** When an update may go on, although nothing has happened. */
  readonly againAt?: number | undefined;
}

/** Without a health check, a revision that crashes is ready for a moment after each start. */
const provenMs = 2_000;

/** Nothing wakes a workload when the instances of another have left a node. */
const clientsPollMs = 1_000;

/** Reasons for a failed auction that the next one may not have. */
const passing: ReadonlySet<string> = new Set(["late", "not-asked", "preemption"]);

const unsettled: Obstacle = {
  reason: "agents",
  detail: "no agent has joined, or not all have reported since a recovery; see aether cluster status",
};

export function planWorkload(world: World, workload: Workload, now: number): Plan {
  const instances = listInstances(world, workload);
  const planner = new Planner(world, workload, instances, now);
  for (const instance of instances) planner.steer(instance);
  const { events, vacancies, obstacles, takeDowns } = planner;
  for (const { id } of world.by(successors, "workload", workload.id))
    if (!planner.keptSuccessors.has(id)) events.push(SuccessorReleased.of(id, {}));
  // A restore drains also the last instance: the request that it would cut may be a write.
  const drainedForRestore = isRouted(world, workload) ? planner.restoreStops : [];
  const afterDrain = [...drainedFirst(world, workload, instances, takeDowns), ...drainedForRestore];
  events.push(...[...takeDowns, ...planner.restoreStops].filter((order) => !afterDrain.includes(order)));
  const nics = planNics(world, workload, instances, now);
  if (!isSettled(world)) {
    // Where there never was an agent, nothing can be running.
    const isUnplaced = world.count(generations) === 0;
    return {
      instances,
      events: isUnplaced ? [...nics.events, ...cleanUp(world, workload, instances, now)] : [],
      afterDrain: [],
      vacancies: [],
      departures: [],
      obstacles: [...obstacles, ...vacancies.map(() => unsettled)],
    };
  }
  if (vacancies.length === 0 && world.get(auctions, workload.id) !== undefined) events.push(AuctionClosed.of(workload.id, {}));
  return {
    instances,
    events: [...nics.events, ...events, ...advanceRun(workload, instances, now), ...cleanUp(world, workload, instances, now)],
    afterDrain,
    vacancies,
    departures: planner.departures,
    obstacles,
    againAt: planner.againAt ?? nics.againAt,
  };
}

class Planner {
  readonly events: DomainEvent[] = [];
  /** Orders that stop or restart an instance which is still wanted. */
  readonly takeDowns: DomainEvent[] = [];
  /** Orders that stop an instance whose data is to be replaced. */
  readonly restoreStops: DomainEvent[] = [];
  readonly vacancies: PendingInstance[] = [];
  readonly departures: Placement[] = [];
  readonly obstacles: Obstacle[] = [];
  /** The successors that instances wait for or will use. The plan releases all others. */
  readonly keptSuccessors = new Set<string>();
  againAt: number | undefined;
  readonly #world: World;
  readonly #workload: Workload;
  readonly #now: number;
  readonly #down: readonly Instance[];
  /** How many more ready instances may go down, and how many more may get a second placement. */
  #budget: number;
  #surge: number;
  /** The instances that are ready, without those that this plan takes down. */
  #serving: number;
  #whenCutOff: ReturnType<typeof cutOffChooser> | undefined;

  constructor(world: World, workload: Workload, instances: readonly Instance[], now: number) {
    this.#world = world;
    this.#workload = workload;
    this.#now = now;
    const { type, maxUnavailable } = workload.row.spec;
    this.#down = type === "job" ? [] : instances.filter((each) => this.#isDown(each));
    this.#budget = type === "job" ? Infinity : maxUnavailable - this.#down.length;
    const unproven = this.#unprovenUntil(instances);
    this.#budget -= unproven.length;
    // The deletion of an adopted volume, whose id has another workload's name, does not wake this workload. So a purge polls.
    const isPurging =
      workload.row.wanted === "purged" && world.by(volumes, "workload", workload.id).some(({ row }) => row.workload);
    this.againAt = isPurging ? now + provenMs : unproven.length === 0 ? undefined : Math.min(...unproven);
    this.#surge = maxUnavailable - instances.filter(({ active }) => active.length > 1).length;
    this.#serving = instances.filter(({ inSpec, active }) => inSpec && active.some((each) => isReady(world, each))).length;
  }

  /** A recovery can bring back a placement from before its volume went elsewhere. */
  #mayHaveStaleData({ row }: Placement, slot: string): boolean {
    const world = this.#world;
    const { id, row: workload } = this.#workload;
    const data = isInherited(world, row.placed.index) ? volumesOf(world, id, slot, workload.spec.template.volumes) : [];
    return data.some((volume) => findRival(world, volume) !== undefined);
  }

  steer(instance: Instance): void {
    const [current, ...older] = instance.active;
    if (!instance.inSpec || !wantsInstances(this.#workload.row))
      return instance.active.forEach((each) => this.#stop(each, "unwanted"));
    const stems =
      current?.row.exclusive === true ? stemsOf(this.#workload.id, instance.slot, this.#workload.row.spec.template.volumes) : [];
    if (current !== undefined && stems.some((stem) => mustStopForRestore(this.#world, stem)))
      return this.#stop(current, "updated", this.restoreStops);
    if (current !== undefined && this.#mayHaveStaleData(current, instance.slot)) return this.#stop(current, "replaced");
    // A move has failed. The instance has not finished, because its old placement still runs.
    if (current !== undefined && instance.finished !== undefined) this.events.push(PlacementRetired.of(instance.finished.id, {}));
    if (current === undefined || placementPresence(this.#world, current.row) !== "present") return this.#open(instance);
    // A service stops its own, when the proxies have drained them.
    if (isReady(this.#world, current) && findOwningService(this.#world, this.#workload) === undefined)
      for (const each of older) this.#stop(each, "replaced");
    // An old placement that no longer serves has no traffic to hand over, and its successor may be unready for the same cause until the
    // drain ends.
    else if (!isReady(this.#world, current))
      for (const each of older) if (this.#isDraining(each) && !isServing(each.row)) this.#stop(each, "moved");

    const { spec, revision, run } = this.#workload.row;
    const isBehind = current.row.run !== run;
    if (isChangeTakenBack(this.#world, this.#workload, current)) {
      this.events.push(PlacementCarriedOver.of(current.id, { revision, run }));
    } else if (isBehind && (current.row.revision !== revision || this.#hasOutdatedChoice(current))) {
      this.#update(instance, current);
    } else if (isBehind && this.#startsSuccessorFirst(current)) {
      if (older.length === 0) this.#open(instance);
    } else if (isBehind) {
      if (this.#mayTakeDown(current)) this.takeDowns.push(PlacementRestartOrdered.of(current.id, { run }));
    } else if (spec.type === "service" && this.#mustLeave(current)) this.#moveAway(instance, current);
    else if (spec.type === "service" && older.length === 0 && isVacating(this.#world, current.row.node)) {
      if (leavesBeforeSwitch(this.#world, current) && this.#surge-- > 0) this.#open(instance);
    }
  }

  #update(instance: Instance, current: Placement): void {
    const obstaclesBefore = this.obstacles.length;
    const mustWait = this.#awaitsSuccessor(instance, current) || this.#awaitsPreload(current);
    if (!mustWait) {
      if (this.#mayTakeDown(current)) this.#stop(current, "updated", this.takeDowns);
      return;
    }
    // An update that is under way is the restart. One that cannot start must not hold it up: it may be for a secret that has leaked.
    const seeksNode = this.vacancies.at(-1)?.slot === instance.slot;
    const hasLostAuction = seeksNode && this.#world.get(auctions, this.#workload.id) !== undefined;
    const isStuck = hasLostAuction || this.obstacles.length > obstaclesBefore;
    const restarts = countOwedRestarts(this.#workload, current);
    if (isStuck && restarts > 0 && this.#mayTakeDown(current))
      this.takeDowns.push(PlacementRestartOrdered.of(current.id, { run: current.row.run + restarts }));
  }

  /** Whether the placement must run on, because no node is known to be ready for the instance. */
  #awaitsSuccessor(instance: Instance, current: Placement): boolean {
    if (!needsSuccessor(this.#world, this.#workload.row.spec, current)) return false;
    // A move is under way. Its old placement serves on if this one is not ready, and is about to stop if it is.
    if (instance.active.length > 1) return isReady(this.#world, current);
    this.#keepSuccessor(instance);
    const succession = reviewSuccession(this.#world, this.#workload, instance, current, this.#now);
    switch (succession.is) {
      case "ready":
        return false;
      case "under-way":
        return true;
      case "blocked":
        if (this.#leavesWithoutSuccessor(current)) return false;
        this.obstacles.push(succession.obstacle);
        return true;
      case "unchosen":
        this.vacancies.push(succession.pending);
        return !this.#leavesWithoutSuccessor(current) || this.#awaitsBids(current);
      case "faulty":
        this.obstacles.push(succession.obstacle);
        if (succession.pending !== undefined) this.vacancies.push(succession.pending);
        return true;
    }
  }

  #awaitsBids({ row }: Placement): boolean {
    const endsAt = searchEndsAt(this.#world, this.#workload, row.node);
    if (endsAt <= this.#now) return false;
    if (endsAt < Infinity) this.#planAgainAt(endsAt);
    return true;
  }

  /** A drain must be able to empty a node, so it stops an instance that can run nowhere else, such as one whose volume is there. */
  #leavesWithoutSuccessor(current: Placement): boolean {
    const isNodeLeaving = this.#isDraining(current) || findCandidate(this.#world, current.row.node) === undefined;
    return isNodeLeaving && !mayOverlap(this.#world, current);
  }

  #keepSuccessor(instance: Instance): Successor | undefined {
    const successor = findSuccessor(this.#world, this.#workload, instance);
    if (successor !== undefined) this.keptSuccessors.add(successor.id);
    return successor;
  }

  /** One that must leave its node needs nothing there, and its load must not hold up a drain. */
  #awaitsPreload(current: Placement): boolean {
    if (needsSuccessor(this.#world, this.#workload.row.spec, current) && canLoadInputs(this.#world, current.row.node))
      return false;
    const wait = this.#mustLeave(current) ? null : awaitPreload(this.#world, this.#workload, current);
    if (wait?.order !== undefined) this.events.push(wait.order);
    if (wait?.obstacle !== undefined) this.obstacles.push(wait.obstacle);
    return wait !== null;
  }

  #moveAway(instance: Instance, current: Placement): void {
    const departure = planDeparture(this.#world, this.#workload, current, this.#now);
    const isAlone = instance.active.length === 1;
    if (departure === "cold" || departure === "explain")
      this.events.push(...explainColdMove(this.#world, this.#workload, current));
    if (departure === "explain") return;
    if (departure === "migrate") this.departures.push(current);
    else if (departure !== "cold") this.#planAgainAt(departure);
    else if (isAlone && mayOverlap(this.#world, current)) {
      if (this.#surge-- > 0) this.#open(instance);
    } else if (!this.#awaitsSuccessor(instance, current)) this.#stopForMove(current);
  }

  #stopForMove(current: Placement): void {
    if (this.#outstaysClients(current)) this.#planAgainAt(this.#now + clientsPollMs);
    else if (this.#goesDownWithNode(current) || this.#mayTakeDown(current)) this.#stop(current, "moved", this.takeDowns);
  }

  #planAgainAt(time: number): void {
    this.againAt = Math.min(this.againAt ?? Infinity, time);
  }

  /** An instance that never had a node does not count, nor does one that is bound to a silent node: they would hold up every update. */
  #isDown({ slot, inSpec, placements: all, active, finished }: Instance): boolean {
    if (!inSpec || all.length === 0 || finished?.row.ended === "succeeded") return false;
    if (active.some((each) => isReady(this.#world, each))) return false;
    if (active.some(({ row }) => row.stay === true && placementPresence(this.#world, row) === "lost")) return false;
    return this.#workload.row.spec.type !== "daemon" || findCandidate(this.#world, slot)?.unavailable === null;
  }

  /** During an update: for each new instance that has only just started, when it stops counting as down. */
  #unprovenUntil(instances: readonly Instance[]): readonly number[] {
    const { revision, spec } = this.#workload.row;
    const current = instances.flatMap(({ active }) => active.slice(0, 1));
    if (hasCheck(spec.template) || current.every(({ row }) => row.revision === revision)) return [];
    const started = current.filter((each) => each.row.revision === revision && isReady(this.#world, each));
    return started.map(({ row }) => row.since + provenMs).filter((until) => until > this.#now);
  }

  /** Instances that wait for their volumes on a draining node come back only after the drain, so they must not hold it up. */
  #goesDownWithNode(placement: Placement): boolean {
    if (this.#down.length === 0 || !this.#isDraining(placement)) return false;
    return this.#down.every(({ slot }) => this.#hasDataOn(placement.row.node, slot));
  }

  /**
   * A used service whose data is on a draining node stops when the clients there have left: without it their successors never become
   * ready, and their jobs never end. All that use any service count, since they may need this one through another. Exclusive services
   * do not count, so none waits for another that waits.
   */
  #outstaysClients(placement: Placement): boolean {
    const world = this.#world;
    const { node, slot } = placement.row;
    if (!this.#isDraining(placement) || !isReady(world, placement) || !this.#hasDataOn(node, slot)) return false;
    if (world.countBy(workloads, "uses", this.#workload.row.spec.service ?? this.#workload.id) === 0) return false;
    return world.by(placements, "node", node).some(({ row }) => {
      const needsService = row.workloadType === "job" || (row.workloadType === "service" && row.exclusive !== true);
      return needsService && isActive(row) && (world.get(workloads, row.workload)?.row.spec.template.uses?.length ?? 0) > 0;
    });
  }

  #isDraining({ row }: Placement): boolean {
    return findCandidate(this.#world, row.node)?.unavailable === "duty";
  }

  #hasDataOn(node: string, slot: string): boolean {
    const claimed = volumesOf(this.#world, this.#workload.id, slot, this.#workload.row.spec.template.volumes);
    return claimed.some(({ row }) => !isShared(row.driver) && row.node === node);
  }

  /** A placement keeps what it does when it is cut off, so a restart that is to change that makes a new one. */
  #hasOutdatedChoice({ row }: Placement): boolean {
    return isChoiceOutdated(row, (this.#whenCutOff ??= cutOffChooser(this.#world, this.#workload)));
  }

  #mayTakeDown(placement: Placement): boolean {
    if (!isReady(this.#world, placement)) return true;
    if (this.#budget-- <= 0) return false;
    this.#serving--;
    return true;
  }

  /** A release's last ready instance is restarted by a second placement, as if it moved, unless no node takes one. A fixed port keeps its node. */
  #startsSuccessorFirst(placement: Placement): boolean {
    const { id, row } = this.#workload;
    if (this.#serving > 1 || this.#budget <= 0 || row.spec.type !== "service") return false;
    if (row.spec.template.ports.length === 0 || placement.row.ports !== undefined) return false;
    return (
      !isTurnedDown(this.#world, id) &&
      findOwningService(this.#world, this.#workload) !== undefined &&
      mayOverlap(this.#world, placement)
    );
  }

  #mustLeave({ row }: Placement): boolean {
    const node = findCandidate(this.#world, row.node);
    return (
      row.moving ||
      node === undefined ||
      node.unavailable === "duty" ||
      mismatch(node, this.#workload.row.spec.constraints) !== null
    );
  }

  #open(instance: Instance): void {
    const found = instance.finished === undefined ? findPendingInstance(this.#world, this.#workload, instance, this.#now) : null;
    const held = instance.active.length === 0 && instance.finished === undefined ? this.#keepSuccessor(instance) : undefined;
    if (found === null) return;
    if ("slot" in found) this.vacancies.push({ ...found, ...(held && { held }) });
    else this.obstacles.push(found);
  }

  #stop({ id }: Placement, reason: StopReason, orders = this.events): void {
    orders.push(PlacementStopOrdered.of(id, { reason }));
  }
}

/** Whether the workload's last auction has found no node, and the next would not either. */
export const isTurnedDown = (world: World, workload: string): boolean =>
  world.get(auctions, workload)?.row.reasons.every(({ reason }) => !passing.has(reason)) === true;

/** Whether the successor may start while this placement still runs. A placement that does not serve has no traffic to hand over. */
export function mayOverlap(world: World, placement: Placement): boolean {
  const { exclusive, tenant, reservation } = placement.row;
  if (exclusive === true || !isReady(world, placement)) return false;
  return tenant === undefined || quotaExcess(world, tenant, charged(sumAccount(world, "tenant", tenant), reservation)) === null;
}

/** A switch stops nothing. So a machine stays, unless its workload says that a new one elsewhere is as good as this one. */
export function leavesBeforeSwitch(world: World, placement: Placement): boolean {
  const spec = world.get(workloads, placement.row.workload)?.row.spec;
  return (spec?.template.vm === undefined || spec.onDrain === "stop") && mayOverlap(world, placement);
}
