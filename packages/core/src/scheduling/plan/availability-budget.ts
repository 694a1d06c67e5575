/**
 * How many instances of a workload one plan may disturb.
 *
 * - Take-downs: a ready instance is stopped or restarted only while fewer than `maxUnavailable` instances are down or unproven.
 *   A job has no such limit. A release in place also keeps its service's `min_available`, and with volumes that alone limits its moves.
 *   A primary waits for the other instances. The deployment of a service with volumes can hold its update (careful-update.ts).
 * - Surge: at most `maxUnavailable` instances have a second placement for a move.
 */
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { holdsPrimaryRole } from "../../workloads/placement/roles.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { hasCheck } from "../../workloads/spec/checks.ts";
import { findOwningService } from "../../workloads/workload/owned.ts";
import { findCarefulUpdate, restartProvenAt, type CarefulUpdate } from "./careful-update.ts";
import { findCandidate, placementPresence } from "../../workloads/placement/eligibility.ts";
import { isReady, type Instance, type Workload } from "../../workloads/placement/instances.ts";
import { isBudgetHeldByDrain, isOnDrainingNode } from "./leaving-node.ts";
import { doStopsUseBudget, minAvailableOf } from "../../workloads/workload/stopped-instances.ts";
import { isSlotStopped } from "../../workloads/workload/state.ts";
import { isPassedOver } from "./unfit-node.ts";

export type TakeDownCause = "update" | "restart" | "move";

/** Why a placement may not be taken down now. `why` is a clause for people. */
export interface Hold {
  readonly by: "deployment" | "min-available" | "max-unavailable" | "primary";
  readonly why: string;
}

/** Without a check, a revision that crashes is ready for a moment after each start. A new instance is unproven for so long. */
const provenAfterMs = 2_000;

export class AvailabilityBudget {
  /** When the first unproven instance stops counting against the budget. */
  readonly growsAt: number | undefined;
  /** The placements that were refused a take-down, by their ids. */
  readonly holds = new Map<string, Hold>();
  readonly #world: World;
  readonly #workload: Workload;
  readonly #instances: readonly Instance[];
  readonly #unprovenCount: number;
  readonly #careful: CarefulUpdate | undefined;
  /** Of a release in place. Releases that run side by side share `min_available`, and get it as their `maxUnavailable`. */
  readonly #minAvailable: number;
  /** The fewest ready instances that a restart should leave. */
  readonly #readyMin: number;
  #replacementsLeft: number;
  #surgeLeft: number;
  /** The ready instances that this plan takes down. */
  #takenDownCount = 0;
  /** Both are found on first use, since most plans take nothing down. */
  #downBefore: readonly Instance[] | undefined;
  #readyCountBefore: number | undefined;

  constructor(world: World, workload: Workload, instances: readonly Instance[], now: number) {
    const { maxUnavailable, service } = workload.row.spec;
    this.#careful = findCarefulUpdate(world, workload, instances);
    const provenTimes = listProvenTimes(world, workload, instances, this.#careful).filter((provenAt) => provenAt > now);
    const minAvailable = minAvailableOf(world, workload);
    this.#world = world;
    this.#workload = workload;
    this.#instances = instances;
    this.#minAvailable = workload.id === service ? minAvailable : 0;
    this.#readyMin = Math.max(1, minAvailable);
    this.#unprovenCount = provenTimes.length;
    this.growsAt = provenTimes.length === 0 ? undefined : Math.min(...provenTimes);
    this.#replacementsLeft = this.#careful?.replacementsLeft ?? Infinity;
    this.#surgeLeft = maxUnavailable - instances.filter(({ active }) => active.length > 1).length;
  }

  /** Whether the budget allows a further take-down, which would leave no instance ready, or fewer than `min_available`. */
  get wouldTakeDownLastReady(): boolean {
    return this.#takeDownsLeft > 0 && this.#readyCount <= this.#readyMin;
  }

  /** Whether a ready instance had to run on, because the budget was used up. */
  get hasRefused(): boolean {
    return [...this.holds.values()].some(({ by }) => by === "min-available" || by === "max-unavailable");
  }

  /** Whether a restart may start a second placement now. That of the last ready instance waits for no other move. */
  trySurgeForRestart(): boolean {
    return this.#readyCount <= 1 || this.trySurge();
  }

  /** Whether the placement may be stopped or restarted now. A placement that is not ready uses nothing of the budget. */
  tryTakeDown(placement: Placement, cause: TakeDownCause): boolean {
    const hold = this.#findHold(placement, cause);
    if (hold !== undefined) {
      this.holds.set(placement.id, hold);
      return false;
    }
    if (cause === "update") this.#replacementsLeft -= 1;
    if (isReady(this.#world, placement)) this.#takenDownCount += 1;
    return true;
  }

  /** Whether one more instance may get a second placement now. */
  trySurge(): boolean {
    if (this.#surgeLeft <= 0) return false;
    this.#surgeLeft -= 1;
    return true;
  }

  /** The instances that were down before this plan. */
  get #downInstances(): readonly Instance[] {
    if (this.#workload.row.spec.type === "job") return [];
    this.#downBefore ??= this.#instances.filter((instance) => isDown(this.#world, this.#workload, instance));
    return this.#downBefore;
  }

  get #takeDownsLeft(): number {
    const { type, maxUnavailable } = this.#workload.row.spec;
    return type === "job" ? Infinity : maxUnavailable - this.#downInstances.length - this.#unprovenCount - this.#takenDownCount;
  }

  /** The instances that are ready, without those that this plan takes down. */
  get #readyCount(): number {
    this.#readyCountBefore ??= countReady(
      this.#world,
      this.#instances.flatMap(({ inSpec, active }) => (inSpec ? active : [])),
    );
    return this.#readyCountBefore - this.#takenDownCount;
  }

  #findHold(placement: Placement, cause: TakeDownCause): Hold | undefined {
    const world = this.#world;
    const workload = this.#workload;
    if (cause === "update" && (this.#replacementsLeft <= 0 || this.#mayBeUnreadyByUpdate(placement)))
      return { by: "deployment", why: `the update of ${nameOf(world, workload)} waits; see: aether app status` };
    if (!isReady(world, placement)) return undefined;
    const shortfall = explainShortfall(world, workload, this.#readyCount - this.#unprovenCount - 1, this.#floorFor(cause));
    if (shortfall !== null) return { by: "min-available", why: shortfall };
    if (this.#takeDownsLeft <= 0 && !(cause === "move" && this.#mayMoveBeyondBudget(placement))) {
      const why = `${nameOf(world, workload)} has max_unavailable = ${workload.row.spec.maxUnavailable}, and so many are down`;
      return { by: "max-unavailable", why };
    }
    const isBehindOthers =
      holdsPrimaryRole(placement.row) && this.#instances.some((other) => this.#goesBeforePrimary(other, cause));
    return isBehindOthers ? { by: "primary", why: "it is the primary, and goes last" } : undefined;
  }

  /**
   * An old member can turn unready because another is being replaced, as in an election, or because the new one harms it. It uses nothing
   * of the budget then, so all would get the release before the first had passed. The row's last change stands for when it turned unready.
   * The same holds for one that has been placed again with its old release, and is starting.
   */
  #mayBeUnreadyByUpdate(placement: Placement): boolean {
    const { row, at } = placement;
    const requestedAt = this.#careful?.requestedAt ?? Infinity;
    if (at <= requestedAt || isReady(this.#world, placement) || (row.report?.state.restarts ?? 0) > 0) return false;
    const isBeingReplaced = ({ placements: [newest] }: Instance): boolean =>
      newest?.row.stop === "updated" || newest?.row.revision === this.#workload.row.revision;
    return this.#unprovenCount > 0 || this.#downInstances.some(isBeingReplaced);
  }

  /** A restart or an update takes one instance also where `min_available` is all of them. Otherwise a leaked secret could never be replaced. */
  #floorFor(cause: TakeDownCause): number {
    return cause === "move" ? this.#minAvailable : Math.min(this.#minAvailable, this.#workload.row.spec.replicas - 1);
  }

  #mayMoveBeyondBudget(placement: Placement): boolean {
    if (this.#minAvailable > 0 && this.#careful !== undefined) return true;
    return isBudgetHeldByDrain(this.#world, this.#workload, placement, this.#downInstances);
  }

  /** An instance on a lost node is not waited for: it counts against the budget, and nobody knows when it returns. */
  #goesBeforePrimary({ slot, inSpec, placements: [newest] }: Instance, cause: TakeDownCause): boolean {
    const world = this.#world;
    if (newest === undefined || !inSpec || isSlotStopped(this.#workload.row, slot)) return false;
    if (holdsPrimaryRole(newest.row) || placementPresence(world, newest.row) !== "present") return false;
    // An instance that has stopped for its update comes back at once. One that has stopped for a drain may stay down.
    if (newest.row.ended !== null) return newest.row.stop === "updated";
    if (cause === "move") return isOnDrainingNode(world, newest);
    return newest.row.run !== this.#workload.row.run || !isReady(world, newest) || this.#unprovenCount > 0;
  }
}

const nameOf = (world: World, { id, row }: Workload): string => fullNameOf(world, row.spec.service ?? id);

/**
 * The one rule of `min_available`, for the scheduler and for the operations that drain nodes: why a take-down that would leave `readyLeft`
 * instances ready must wait, or null.
 */
export function explainShortfall(
  world: World,
  workload: Workload,
  readyLeft: number,
  floor = minAvailableOf(world, workload),
): string | null {
  const left = Math.max(0, readyLeft);
  if (left >= floor) return null;
  return `${nameOf(world, workload)} has min_available = ${minAvailableOf(world, workload)}, and would be left with ${left} ready`;
}

/** The instances that are ready by one of these placements. An instance with two counts once. */
export const countReady = (world: World, placements: readonly Placement[]): number =>
  new Set(placements.filter((placement) => isReady(world, placement)).map(({ row }) => row.slot)).size;

/**
 * Whether the instance should be ready, and is not. An instance that never had a node does not count, nor does one that is bound to a node
 * which cannot run it now: they would hold up every update.
 */
function isDown(world: World, workload: Workload, { slot, inSpec, placements, active, finished }: Instance): boolean {
  if (inSpec && isSlotStopped(workload.row, slot)) return doStopsUseBudget(world, workload);
  const neverHadNode = placements.length === 0;
  if (!inSpec || neverHadNode || finished?.row.ended === "succeeded") return false;
  if (active.some((placement) => isReady(world, placement))) return false;
  const staysOnLostNode = active.some(({ row }) => row.stay === true && placementPresence(world, row) === "lost");
  if (staysOnLostNode) return false;
  // A daemon's slot is the name of its node. The instance counts only while that node is on duty and in contact.
  if (workload.row.spec.type === "daemon")
    return findCandidate(world, slot)?.unavailable === null && !isPassedOver(world, workload.id, slot);
  return true;
}

/**
 * For each new instance that is ready, when it is proven. Instances need a proof only during a restart, and during
 * the update of a service with volumes or of a workload without a check.
 */
function listProvenTimes(
  world: World,
  workload: Workload,
  instances: readonly Instance[],
  careful: CarefulUpdate | undefined,
): readonly number[] {
  const { revision, run, spec } = workload.row;
  const uncheckedMs = hasCheck(spec.template) ? 0 : provenAfterMs;
  const current = instances.flatMap(({ active }) => active.slice(0, 1));
  if (current.every(({ row }) => row.revision === revision)) {
    if (current.every(({ row }) => row.run === run)) return [];
    const healthyMs = findOwningService(world, workload)?.row.settings.rollout.healthyMs ?? 0;
    const restarted = current.filter((placement) => placement.row.run === run && isReady(world, placement));
    return restarted.map((placement) => Math.max(placement.row.since + uncheckedMs, restartProvenAt(placement, healthyMs)));
  }
  if (uncheckedMs === 0 && careful === undefined) return [];
  const updated = current.filter((placement) => placement.row.revision === revision && isReady(world, placement));
  return updated.map(({ row, at }) => {
    // The row's last change stands for the time at which it became ready, so an instance that was unready meanwhile begins anew.
    // A placement that a rollback has carried over was never replaced, and has nothing to prove.
    const healthyAt = careful === undefined || row.runOnNode !== undefined ? 0 : at + careful.healthyMs;
    return Math.max(row.since + uncheckedMs, healthyAt);
  });
}
