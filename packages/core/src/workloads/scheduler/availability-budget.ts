/**
 * How many instances of a workload one plan may disturb. The spec's `maxUnavailable` sets two separate limits:
 *
 * - Take-downs: a ready instance is stopped or restarted only while fewer than `maxUnavailable` instances are down or unproven.
 *   A job has no such limit.
 * - Surge: at most `maxUnavailable` instances have a second placement for a move.
 */
import type { World } from "../../kernel/world.ts";
import type { Placement } from "../placement/state.ts";
import { hasCheck } from "../spec/checks.ts";
import { findCandidate, placementPresence } from "./eligibility.ts";
import { isReady, type Instance, type Workload } from "./instances.ts";
import { doStopsUseBudget, minAvailableOf } from "./stopped-instances.ts";
import { isSlotStopped } from "../workload/state.ts";

/** Without a check, a revision that crashes is ready for a moment after each start. A new instance is unproven for so long. */
const provenAfterMs = 2_000;

export class AvailabilityBudget {
  /** The instances that were down before this plan. */
  readonly downInstances: readonly Instance[];
  /** When the first unproven instance stops counting against the budget. */
  readonly growsAt: number | undefined;
  readonly #world: World;
  #takeDownsLeft: number;
  #surgeLeft: number;
  /** The instances that are ready, without those that this plan takes down. */
  #readyCount: number;
  /** The fewest ready instances that a restart should leave. */
  readonly #readyMin: number;
  #hasRefused = false;

  constructor(world: World, workload: Workload, instances: readonly Instance[], now: number) {
    const { type, maxUnavailable } = workload.row.spec;
    const provenTimes = listProvenTimes(world, workload, instances, now);
    this.#world = world;
    this.#readyMin = Math.max(1, minAvailableOf(world, workload));
    this.downInstances = type === "job" ? [] : instances.filter((instance) => isDown(world, workload, instance));
    this.growsAt = provenTimes.length === 0 ? undefined : Math.min(...provenTimes);
    this.#takeDownsLeft = type === "job" ? Infinity : maxUnavailable - this.downInstances.length - provenTimes.length;
    this.#surgeLeft = maxUnavailable - instances.filter(({ active }) => active.length > 1).length;
    this.#readyCount = instances.filter(({ inSpec, active }) => inSpec && active.some((each) => isReady(world, each))).length;
  }

  /** Whether the budget allows a further take-down, which would leave no instance ready, or fewer than `min_available`. */
  get wouldTakeDownLastReady(): boolean {
    return this.#takeDownsLeft > 0 && this.#readyCount <= this.#readyMin;
  }

  /** Whether a ready instance had to run on, because the budget was used up. */
  get hasRefused(): boolean {
    return this.#hasRefused;
  }

  /** Whether a restart may start a second placement now. That of the last ready instance waits for no other move. */
  trySurgeForRestart(): boolean {
    return this.#readyCount <= 1 || this.trySurge();
  }

  /** Whether the placement may be stopped or restarted now. A placement that is not ready always may, and uses nothing of the budget. */
  tryTakeDown(placement: Placement): boolean {
    if (!isReady(this.#world, placement)) return true;
    this.#hasRefused ||= this.#takeDownsLeft <= 0;
    if (this.#takeDownsLeft <= 0) return false;
    this.#takeDownsLeft -= 1;
    this.#readyCount -= 1;
    return true;
  }

  /** Whether one more instance may get a second placement now. */
  trySurge(): boolean {
    if (this.#surgeLeft <= 0) return false;
    this.#surgeLeft -= 1;
    return true;
  }
}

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
  if (workload.row.spec.type === "daemon") return findCandidate(world, slot)?.unavailable === null;
  return true;
}

/** For each unproven instance, when it will be proven. Instances are unproven only during an update of a workload without a check. */
function listProvenTimes(world: World, workload: Workload, instances: readonly Instance[], now: number): readonly number[] {
  const { revision, spec } = workload.row;
  if (hasCheck(spec.template)) return [];
  const current = instances.flatMap(({ active }) => active.slice(0, 1));
  const isUpdating = current.some(({ row }) => row.revision !== revision);
  if (!isUpdating) return [];
  const updated = current.filter((placement) => placement.row.revision === revision && isReady(world, placement));
  return updated.map(({ row }) => row.since + provenAfterMs).filter((provenAt) => provenAt > now);
}
