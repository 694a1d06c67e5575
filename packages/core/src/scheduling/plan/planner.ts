/**
 * Decides what happens to each instance of a workload, for plan.ts. The first of these cases that holds decides:
 *
 * 1. The instance is not wanted. All its placements stop, once it has left its peers.
 * 2. The instance has no active placement. It needs a node, unless it has finished its run.
 * 3. A restore is about to replace its data, its data is about to move, or a recovery has left it with data that may be stale.
 *    Its placement stops.
 * 4. Its node is lost or gone. It needs another node.
 * 5. Its placement is behind the workload. The placement is carried over, replaced or restarted.
 * 6. A service's instance must leave its node. It migrates live, starts elsewhere first, or stops first.
 * 7. A rollout is about to change the node of a service's instance in place. The instance moves only if it can do so without a gap.
 *
 * Cases 1 to 4 ignore `maxUnavailable`; the later ones keep to it (availability-budget.ts), unless a drain itself uses it up
 * (`isBudgetHeldByDrain`). Cases 6 and 7 leave out jobs, which run to their end, and daemons, whose instances belong to their nodes and
 * become unwanted instead.
 *
 * A placement is *active* while it has neither ended nor been ordered to stop. An instance has two active placements while it moves, and
 * the newer one is called `current`. A placement is *ready* if it is active, runs, passes its checks, and its node is not lost.
 * A *successor* is a node that holds room for an instance, and loads its inputs, before the instance stops (succession.ts).
 */
import { auctions } from "../../workloads/auction/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { isVacating } from "../../maintenance/rollout/state.ts";
import { cutOffChooser, isChoiceOutdated } from "../../workloads/placement/cut-off.ts";
import {
  PlacementCarriedOver,
  PlacementRestartOrdered,
  PlacementRetired,
  PlacementStopOrdered,
  type StopReason,
} from "../../workloads/placement/events.ts";
import { isServing, keptFilesOf, type Placement } from "../../workloads/placement/state.ts";
import { stemsOf } from "../../workloads/spec/storage.ts";
import { mustStopForRestore } from "../../storage/job/state.ts";
import { openMoveOf } from "../../migration/volume/state.ts";
import { volumes, type Volume } from "../../storage/volume/state.ts";
import type { Successor } from "../../workloads/successor/state.ts";
import { wantsInstance } from "../../workloads/workload/state.ts";
import { AvailabilityBudget, type Hold } from "./availability-budget.ts";
import { placementPresence } from "../../workloads/placement/eligibility.ts";
import { isReady, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { findPendingOfRelease, listKeptReleases } from "./kept-release.ts";
import {
  awaitsDiskMove,
  awaitsSwitchover,
  isOnDrainingNode,
  listAwaitedVolumes,
  mayStopWithoutSuccessor,
  mustLeaveNode,
  mustOutstayClients,
} from "./leaving-node.ts";
import { growsDisks, planLiveChange, takesWhileRunning } from "./machine-changes.ts";
import { explainColdMove, planDeparture } from "../mobility/migratable.ts";
import { isTurnedDown, leavesBeforeSwitch, mayOverlap } from "./overlap.ts";
import { findApplication, findOwningService } from "../../workloads/workload/owned.ts";
import type { Obstacle } from "./obstacle.ts";
import { findPendingInstance, type PendingInstance } from "./pending-instance.ts";
import { awaitsLeave } from "./peers.ts";
import {
  chooseLoadingSuccessor,
  countOwedRestarts,
  findSuccessor,
  isChangeTakenBack,
  isReplacedStillStopping,
  needsSuccessor,
  reviewSuccession,
  searchEndsAt,
} from "./succession.ts";
import { mayHaveStaleData } from "../../storage/failover/volume-rival.ts";
import { hasStagedRestore } from "../../storage/claim/application-volumes.ts";
import { templateOf } from "../../workloads/placement/decide.ts";
import { findBlockingStop } from "../../workloads/workload/stopped-instances.ts";
import { hostAccessRefusal } from "../../workloads/host-grant/refusal.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { adviseOnUnkeptRootDisk, explainUnkeptRootDisk, hasUnkeptRootDisk } from "../../workloads/placement/unkept-root-disk.ts";

/** Why a placement that is to be replaced still runs on. */
type Wait =
  /** The placement may stop. */
  | "none"
  /** A step is under way that ends by itself, such as a load. */
  | "in-progress"
  /** The instance is among the plan's vacancies, and an auction is to choose its successor. */
  | "auction"
  /** The instance is among the plan's obstacles. */
  | "obstacle";

/** Nothing wakes a workload when the instances of another have left a node. */
const clientsPollMs = 1_000;

/** Nothing wakes a workload when a volume that it has adopted is deleted, because that volume's id has another workload's name. */
const purgePollMs = 2_000;

/** Collects the decisions of one plan. The instances share one budget, so those that are planned first get it. */
export class Planner {
  /** The orders that wait for no proxy. */
  readonly events: DomainEvent[] = [];
  /** Orders that stop or restart an instance which is still wanted. */
  readonly takeDowns: DomainEvent[] = [];
  /** The placements among the take-downs whose instances have no node to go on at. */
  readonly leavingForGood = new Set<string>();
  /** Orders that stop an instance whose data is to be replaced. */
  readonly restoreStops: DomainEvent[] = [];
  readonly vacancies: PendingInstance[] = [];
  readonly departures: Placement[] = [];
  readonly obstacles: Obstacle[] = [];
  /** The successors that instances wait for or will use. The plan releases all others. */
  readonly keptSuccessors = new Set<string>();
  readonly keptReleases: ReadonlyMap<string, Workload>;
  againAt: number | undefined;
  readonly #world: World;
  readonly #workload: Workload;
  readonly #now: number;
  readonly #budget: AvailabilityBudget;
  /** Made on first use, since few plans need it. */
  #chooseWhenCutOff: ReturnType<typeof cutOffChooser> | undefined;

  constructor(world: World, workload: Workload, instances: readonly Instance[], now: number) {
    this.#world = world;
    this.#workload = workload;
    this.#now = now;
    this.#budget = new AvailabilityBudget(world, workload, instances, now);
    this.keptReleases = listKeptReleases(world, workload, instances, now);
    this.againAt = this.#isPurgingAdoptedVolume() ? now + purgePollMs : this.#budget.growsAt;
  }

  get holds(): ReadonlyMap<string, Hold> {
    return this.#budget.holds;
  }

  /** Call it after the last instance. An update, a restart or a drain that a stopped instance holds up needs a person. */
  reportBlockingStop(): void {
    const stop = this.#budget.hasRefused ? findBlockingStop(this.#world, this.#workload) : undefined;
    if (stop !== undefined) this.obstacles.push({ reason: "stopped", detail: `${stop.why}; ${stop.hint}` });
  }

  planInstance(instance: Instance): void {
    // An instance must not outlast its grant, whatever the budget or its peers say. Its placement may have an older template than the workload.
    const ungranted = instance.active.filter(({ row }) => this.#accessRefusal(templateOf(this.#world, row)) !== null);
    if (ungranted.length > 0) {
      for (const placement of ungranted) this.events.push(stopOrder(placement, "unwanted"));
      return;
    }
    if (awaitsLeave(this.#world, this.#workload, instance)) return;
    // A workload wants no instances while it is stopped or removed, and a job wants none between its runs. One instance can be stopped too.
    if (!instance.inSpec || !wantsInstance(this.#workload.row, instance.slot)) {
      // A service drains the instances that it gives up. It does not decide which nodes its daemon leaves, so these orders wait for the proxies.
      const { type, service } = this.#workload.row.spec;
      const orders = !instance.inSpec && type === "daemon" && service !== undefined ? this.takeDowns : this.events;
      for (const placement of instance.active) {
        orders.push(stopOrder(placement, "unwanted"));
        this.leavingForGood.add(placement.id);
      }
      return;
    }
    const [current, ...older] = instance.active;
    // A move or a restore waits for its stop, also while the next start is refused.
    if (current !== undefined && this.#stopForData(instance, current)) return;
    const refusal = instance.finished === undefined ? this.#accessRefusal(this.#workload.row.spec.template) : null;
    if (refusal !== null) {
      this.obstacles.push({ reason: "host-access", detail: `${refusal.message}; ${refusal.hint}` });
      return;
    }
    if (current === undefined) return this.#seekNode(instance);
    // The newest placement has run to its end while an older one is active, so a move has failed. The instance itself has not finished.
    if (instance.finished !== undefined) this.events.push(PlacementRetired.of(instance.finished.id, {}));
    if (placementPresence(this.#world, current.row) !== "present") return this.#seekNode(instance);

    if (awaitsDiskMove(this.#world, current)) this.#keepSuccessor(instance);
    if (older.length > 0) this.#finishMove(current, older);
    const { spec, run } = this.#workload.row;
    if (isChangeTakenBack(this.#workload, current)) return this.#carryOver(current);
    // Each new revision, start, restart and due time raises the workload's run.
    if (current.row.run !== run) return this.#catchUp(instance, current);
    if (spec.type !== "service") return;
    if (mustLeaveNode(this.#world, this.#workload, current)) return this.#moveAway(instance, current);
    if (older.length === 0 && isVacating(this.#world, current.row.node)) this.#moveBeforeSwitch(instance, current);
  }

  /** Whether it has ordered a stop, because the placement's data is restored, moves or may be stale. */
  #stopForData(instance: Instance, current: Placement): boolean {
    if (this.#mustStopForRestore(current, instance.slot)) {
      this.restoreStops.push(stopOrder(current, "updated"));
      return true;
    }
    if (current.row.stopRequested === true) {
      this.#keepSuccessor(instance);
      this.takeDowns.push(stopOrder(current, "moved"));
      return true;
    }
    const mayBeStale = mayHaveStaleData(this.#world, this.#workload, current);
    if (mayBeStale) this.events.push(stopOrder(current, "replaced"));
    return mayBeStale;
  }

  /**
   * Lists the instance as a vacancy, or with the obstacle that keeps it from an auction. An exclusive instance (a singleton, a daemon's,
   * one that stays or has volumes) whose node is lost has such an obstacle, until the node returns or its placement has ended.
   * An active placement is not stopped here: the entry that places the instance stops one on a lost node, and `#finishMove` any other.
   */
  #seekNode(instance: Instance): void {
    if (instance.finished !== undefined) return;
    // An instance that has stopped for its successor keeps the room there, also while it cannot be auctioned yet.
    const held = instance.active.length === 0 ? this.#keepSuccessor(instance) : undefined;
    const kept = this.keptReleases.get(instance.slot);
    const found =
      kept === undefined || this.#accessRefusal(kept.row.spec.template) !== null
        ? findPendingInstance(this.#world, this.#workload, instance, this.#now, undefined, held)
        : findPendingOfRelease(this.#world, kept, instance, this.#now);
    const isStillStopping = found === null || (held !== undefined && isReplacedStillStopping(this.#world, instance, held));
    if (isStillStopping) return;
    if ("slot" in found) this.vacancies.push({ ...found, ...(held && { held }) });
    else this.obstacles.push(found);
  }

  #accessRefusal(template: Template | undefined) {
    if (template?.container === undefined) return null;
    const tenant = this.#workload.row.spec.tenant ?? null;
    return hostAccessRefusal(this.#world, findApplication(this.#world, this.#workload), tenant, [template]);
  }

  /** Stops the older placements of an instance that moves, once they are of no more use. */
  #finishMove(current: Placement, older: readonly Placement[]): void {
    if (isReady(this.#world, current)) {
      // An application's service stops its old placements itself, when the proxies have drained them.
      if (findOwningService(this.#world, this.#workload) !== undefined) return;
      for (const placement of older) this.events.push(stopOrder(placement, "replaced"));
      return;
    }
    // An old placement on a draining node that no longer serves has no traffic to hand over. The new placement may be unready for the
    // same cause until the drain ends, so the old one does not wait for it.
    for (const placement of older)
      if (isOnDrainingNode(this.#world, placement) && !isServing(placement.row)) this.events.push(stopOrder(placement, "moved"));
  }

  /** The template is again the one that the placement runs, and no restart is owed. The placement gets the new numbers, and runs on. */
  #carryOver(current: Placement): void {
    const { revision, run } = this.#workload.row;
    this.events.push(PlacementCarriedOver.of(current.id, { revision, run }));
  }

  /** A placement of an earlier run is replaced if it cannot run what is wanted now. Otherwise the instance is only restarted. */
  #catchUp(instance: Instance, current: Placement): void {
    const { revision, run } = this.#workload.row;
    if (takesWhileRunning(this.#world, this.#workload, current, this.#workload.row.spec.template))
      return this.#changeWhileRunning(instance, current);
    const isOutdated = current.row.revision !== revision || this.#hasOutdatedCutOffChoice(current);
    // Nobody is asked when a secret restarts a machine, so a change that only waits for a restart must not cost its root disk.
    const isOnlyRestarted = current.row.revision + (current.row.deferredRevisions ?? 0) === revision;
    if (isOutdated && !(isOnlyRestarted && hasUnkeptRootDisk(this.#world, current.row))) return this.#update(instance, current);
    if (this.#restartsBySecondPlacement(current)) {
      const isMoving = instance.active.length > 1;
      if (!isMoving && this.#budget.trySurgeForRestart()) this.#seekNode(instance);
      return;
    }
    if (this.#budget.tryTakeDown(current, "restart")) this.takeDowns.push(PlacementRestartOrdered.of(current.id, { run }));
  }

  /** The choice of a successor shows that there is room for larger disks. The placement then takes the successor's place itself. */
  #changeWhileRunning(instance: Instance, current: Placement): void {
    const grows = growsDisks(this.#world, this.#workload, instance.slot);
    if (grows && this.#waitForSuccessor(instance, current) !== "none") return;
    // A drain gives up the search for a successor, and the instance then leaves with the new sizes.
    if (grows && findSuccessor(this.#world, this.#workload, instance) === undefined) {
      if (!this.#waitsForRootDisk(current)) this.#update(instance, current);
      return;
    }
    const events = planLiveChange(this.#world, this.#workload, current);
    if (events === null) this.#planAgainAt(this.#now + clientsPollMs);
    else this.events.push(...events);
  }

  /** Stops the placement once the next one is known to be able to start. A later plan then finds the instance without a placement. */
  #update(instance: Instance, current: Placement): void {
    const wait = this.#waitForSuccessor(instance, current);
    if (wait === "none") {
      if (this.#budget.tryTakeDown(current, "update")) this.takeDowns.push(stopOrder(current, "updated"));
      return;
    }
    // Somebody may have asked for a restart besides the update. An update that makes progress serves as that restart. An update that is
    // stuck must not hold the restart up, which may be for a secret that has leaked. The old revision is then restarted in place.
    const hasFailedAuction = wait === "auction" && this.#world.get(auctions, this.#workload.id) !== undefined;
    const isStuck = hasFailedAuction || wait === "obstacle";
    const owedRestarts = countOwedRestarts(this.#workload, current);
    if (isStuck && owedRestarts > 0 && this.#budget.tryTakeDown(current, "restart"))
      this.takeDowns.push(PlacementRestartOrdered.of(current.id, { run: current.row.run + owedRestarts }));
  }

  /** Lets the placement run on until a node is known to be ready for the instance, and lists the instance as a vacancy or an obstacle. */
  #waitForSuccessor(instance: Instance, current: Placement): Wait {
    // A job, and a placement that has never started, serve nothing and get none.
    if (!needsSuccessor(this.#workload.row.spec, current)) return "none";
    // No other node can take the instance before its volumes are there.
    if (awaitsDiskMove(this.#world, current)) return "in-progress";
    const awaited = listAwaitedVolumes(this.#world, this.#workload, current);
    if (awaited.length > 0) return this.#loadAtTarget(instance, awaited);
    // A move is under way. If `current` is ready, the old placement is about to stop, so `current` must stay. Otherwise the old one serves on.
    if (instance.active.length > 1) return isReady(this.#world, current) ? "in-progress" : "none";
    this.#keepSuccessor(instance);
    const succession = reviewSuccession(this.#world, this.#workload, instance, current, this.#now);
    switch (succession.is) {
      case "ready":
        return "none";
      case "under-way":
        return "in-progress";
      // No auction can be held, for example because the instance's volume is on a node that drains.
      case "blocked":
        if (mayStopWithoutSuccessor(this.#world, current)) return "none";
        this.obstacles.push(succession.obstacle);
        return "obstacle";
      case "unchosen":
        this.vacancies.push(succession.pending);
        if (!mayStopWithoutSuccessor(this.#world, current)) return "auction";
        return this.#waitForBids(current);
      // The chosen node cannot load the inputs. After two minutes `pending` asks for another node, if the instance can run on one.
      case "faulty":
        this.obstacles.push(succession.obstacle);
        if (succession.pending !== undefined) this.vacancies.push(succession.pending);
        return "obstacle";
    }
  }

  /** The node to which a drain copies the volumes becomes the successor, so that it loads the image before the instance stops. */
  #loadAtTarget(instance: Instance, awaited: readonly Volume[]): Wait {
    const [target] = awaited.flatMap(({ id }) => openMoveOf(this.#world, id)?.row.target ?? []);
    if (target === undefined) return "in-progress";
    if (findSuccessor(this.#world, this.#workload, instance)?.row.node === target.node) this.#keepSuccessor(instance);
    else this.events.push(...chooseLoadingSuccessor(this.#world, this.#workload, instance, target.node));
    return "in-progress";
  }

  /**
   * A drain gives the search for a successor a chance before it stops the instance. The search has no deadline until an auction has failed,
   * nor while preempted instances make room. It gets two minutes if a node has bid too late. Any other failure ends it at once.
   */
  #waitForBids({ row }: Placement): Wait {
    const deadline = searchEndsAt(this.#world, this.#workload, row.node);
    if (deadline <= this.#now) return "none";
    if (Number.isFinite(deadline)) this.#planAgainAt(deadline);
    return "auction";
  }

  /** A virtual machine tries a live migration first. Other instances move cold: they stop here, and start elsewhere. */
  #moveAway(instance: Instance, current: Placement): void {
    // The switchover stops the placement itself, once both nodes are prepared.
    if (awaitsSwitchover(this.#world, this.#workload, current)) return;
    const departure = planDeparture(this.#world, this.#workload, current, this.#now);
    switch (departure) {
      case "migrate":
        this.departures.push(current);
        return;
      // The machine cannot migrate yet. The event records why, and begins a wait.
      case "explain":
        this.events.push(...explainColdMove(this.#world, this.#workload, current));
        return;
      // Only a machine gets an event here, which records why it does not migrate.
      case "cold":
        this.events.push(...explainColdMove(this.#world, this.#workload, current));
        return this.#moveCold(instance, current);
      // The instance runs on until this time: its migration is under way or has to wait, or a copy of its volume has to catch up.
      default:
        return this.#planAgainAt(departure);
    }
  }

  /** Lists the instance as an obstacle, if a stop would cost a root disk that its node cannot keep yet. */
  #waitsForRootDisk({ row }: Placement): boolean {
    if (!hasUnkeptRootDisk(this.#world, row)) return false;
    this.obstacles.push({
      reason: "volume",
      detail: `${explainUnkeptRootDisk(row)}; ${adviseOnUnkeptRootDisk(this.#world, row)}`,
    });
    return true;
  }

  #moveCold(instance: Instance, current: Placement): void {
    if (this.#waitsForRootDisk(current)) return;
    const isMoving = instance.active.length > 1;
    if (!isMoving && mayOverlap(this.#world, current)) {
      // The placement runs on until the second one is ready, however long the search for a node takes.
      if (this.#budget.trySurge()) this.#seekNode(instance);
      return;
    }
    if (this.#waitForSuccessor(instance, current) !== "none") return;
    if (mustOutstayClients(this.#world, this.#workload, current)) return this.#planAgainAt(this.#now + clientsPollMs);
    if (findSuccessor(this.#world, this.#workload, instance) === undefined) this.leavingForGood.add(current.id);
    if (this.#budget.tryTakeDown(current, "move")) this.takeDowns.push(stopOrder(current, "moved"));
  }

  /** A switch stops nothing, so an instance that cannot overlap with a second placement stays on the node. */
  #moveBeforeSwitch(instance: Instance, current: Placement): void {
    if (leavesBeforeSwitch(this.#world, current) && this.#budget.trySurge()) this.#seekNode(instance);
  }

  /**
   * The last ready instance of an application's service is restarted by a second placement, as if it moved, so that the service has no gap.
   * The instance is restarted in place after all if no node takes a second placement.
   */
  #restartsBySecondPlacement(placement: Placement): boolean {
    const { id, row } = this.#workload;
    if (row.spec.type !== "service" || !this.#budget.wouldTakeDownLastReady) return false;
    // A second container could not have the files that the first one still writes. A changed secret gives them up, as a release does,
    // because the program may fail with the new value.
    const hasFiles = keptFilesOf(placement.row) === "container" && row.spec.template.container?.readOnlyRoot !== true;
    const hasOldSecret = placement.row.run < (row.secretRun ?? 0);
    if (hasFiles && !hasOldSecret) return false;
    const takesTraffic = row.spec.template.ports.length > 0;
    // An instance with a fixed port keeps its node, where a second placement could not have that port.
    const hasFixedPort = placement.row.ports !== undefined;
    if (!takesTraffic || hasFixedPort || isTurnedDown(this.#world, id)) return false;
    return findOwningService(this.#world, this.#workload) !== undefined && mayOverlap(this.#world, placement);
  }

  /** Whether a restore, rollback or clone has staged new data for one of the instance's volumes. Only exclusive placements have volumes. */
  #mustStopForRestore({ row }: Placement, slot: string): boolean {
    if (row.exclusive !== true) return false;
    // The placement may run an earlier template than the workload's, and mount a volume that this no longer has.
    const templates = [this.#workload.row.spec.template, templateOf(this.#world, row) ?? []].flat();
    if (templates.some((template) => hasStagedRestore(this.#world, template))) return true;
    const stems = stemsOf(this.#workload.id, slot, this.#workload.row.spec.template.volumes);
    return stems.some((stem) => mustStopForRestore(this.#world, stem));
  }

  /** A singleton's placement cannot change whether it stops or runs on when cut off. A restart that is to change that makes a new placement. */
  #hasOutdatedCutOffChoice({ row }: Placement): boolean {
    this.#chooseWhenCutOff ??= cutOffChooser(this.#world, this.#workload);
    return isChoiceOutdated(row, this.#chooseWhenCutOff);
  }

  /** Only an adopted volume's row names its workload. */
  #isPurgingAdoptedVolume(): boolean {
    const { id, row } = this.#workload;
    return row.wanted === "purged" && this.#world.by(volumes, "workload", id).some((volume) => volume.row.workload);
  }

  /** Finds the instance's successor, if that is still valid, and keeps the plan from releasing it. */
  #keepSuccessor(instance: Instance): Successor | undefined {
    const successor = findSuccessor(this.#world, this.#workload, instance);
    if (successor !== undefined) this.keptSuccessors.add(successor.id);
    return successor;
  }

  #planAgainAt(time: number): void {
    this.againAt = Math.min(this.againAt ?? time, time);
  }
}

const stopOrder = ({ id }: Placement, reason: StopReason): DomainEvent => PlacementStopOrdered.of(id, { reason });
