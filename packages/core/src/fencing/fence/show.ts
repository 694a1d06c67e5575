/** A node's fence and its levels for readers. */
import { agents, isGone } from "../../cluster/agent/state.ts";
import { declaredFenceLevels, effectiveFenceLevels } from "../../cluster/fence-levels/effective-levels.ts";
import { fencings } from "../levels/state.ts";
import { unverifiedPositions } from "../levels/verified.ts";
import type { World } from "../../kernel/world.ts";
import { isTiedByData } from "../../workloads/placement/decide.ts";
import { endsByFence, returnsAtBoot, placements, type PlacementRow } from "../../workloads/placement/state.ts";
import { hasLeft, poolOfNode, describeFence, strandedProgress, wipeProgress } from "../../workloads/placement/fence-progress.ts";
import { contactOf, incarnationOf } from "../../cluster/agent/contact.ts";
import { runningOn, nextStartTime } from "./review.ts";
import type { FenceShown, FenceLevelsShown } from "./shapes.ts";
import { fences } from "./state.ts";
import { placementFailsOver } from "../../storage/failover/automatic.ts";

const never = {
  state: "none",
  since: null,
  cause: null,
  because: null,
  requested: null,
  hold: null,
  trying: null,
  rounds: 0,
  failures: [],
  proof: null,
  closed: null,
} as const;

export function showFence(world: World, node: string): FenceShown {
  const { row, version = 0 } = world.get(fences, node) ?? {};
  const { state, since, cause, because, requested, hold, trying, rounds, failures, proof, closed } = row ?? never;
  const stranded = strandedOn(world, node);
  const hasEarlierHost = stranded.some(({ incarnation }) => incarnation !== incarnationOf(world, node));
  // Work with `failover` waits for a person only where a guard or an operator has stopped the fence.
  const isStopped = (hold !== null && hold.hold !== "stay") || state === "cancelled";
  const needsProof = (each: PlacementRow): boolean => endsByFence(each) && (isStopped || !placementFailsOver(world, each));
  const waiting =
    isOpen(world, node) && state !== "proven"
      ? [...new Set([...stranded, ...exclusiveOn(world, node).filter(needsProof)])]
      : stranded;
  const ofStranded = stranded.every(returnsAtBoot) ? wipeProgress(node) : strandedProgress(node, hasEarlierHost);
  const progress = stranded.length > 0 ? ofStranded : describeFence(world, node);
  // Also once it is closed: the fence of a node that speaks closes right after its proof.
  const runsOn = proof?.by === "lease" ? runningOn(world, node).map(nameOf) : [];
  const nextTryAt = row === undefined || state === "acting" ? Infinity : nextStartTime(world, node, row);
  return {
    node,
    version,
    state,
    since,
    cause,
    because,
    requested,
    contact: contactOf(world, node),
    pool: poolOfNode(world, node),
    ...progress,
    ...(runsOn.length > 0 && { runsOn }),
    ...(state === "proven" &&
      runsOn.length > 0 &&
      stranded.length === 0 && { status: `proven by lease; ${runsOn[0]} may still run there`, next: null }),
    // The fence of a silent node needs a person only if instances wait for it, or a pool's guard holds it: other work has moved without a
    // proof. On a cancelled fence a person has decided already.
    needsPerson:
      progress.needsPerson && (waiting.length > 0 || hold?.hold === "pool" || (cause !== "silence" && state !== "cancelled")),
    hold,
    level: trying?.level ?? null,
    nextTryAt: nextTryAt === Infinity ? null : nextTryAt,
    rounds,
    failures,
    proof,
    closed,
    instances: waiting.map(nameOf),
    earlierBox: hasEarlierHost,
  };
}

export function showFenceLevels(world: World, node: string): FenceLevelsShown {
  const { levels = null, lock = null } = world.get(fencings, node)?.row ?? {};
  const declared = declaredFenceLevels(world, node) !== null;
  const watchdog = world.get(agents, node)?.row.report?.state.watchdog ?? null;
  const unverified = unverifiedPositions(world, node);
  return {
    node,
    levels: effectiveFenceLevels(world, node),
    declared,
    outdated: !declared && levels !== null,
    lock,
    watchdog,
    ...(unverified.length > 0 && { unverified }),
  };
}

/** Whether the node's fence is open, or its singletons wait for an operator's confirmation. */
export const isUnsettled = (world: World, node: string): boolean => isOpen(world, node) || strandedOn(world, node).length > 0;

/** The proof of a node that has left is kept, but waits for nothing. */
function isOpen(world: World, node: string): boolean {
  const state = world.get(fences, node)?.row.state ?? "closed";
  return state !== "closed" && !(state === "proven" && hasLeft(world, node));
}

const nameOf = ({ workload, slot }: PlacementRow): string => `${workload}.${slot}`;

const exclusiveOn = (world: World, node: string): readonly PlacementRow[] =>
  world.by(placements, "exclusive", node).map(({ row }) => row);

/**
 * Singletons that the cluster frees by no fence of its own: those of an earlier host, those that stay on a host that was given up, and
 * those that have outlasted a proof by the lease and could run elsewhere.
 */
function strandedOn(world: World, node: string): readonly PlacementRow[] {
  const agent = world.get(agents, node)?.row;
  const fence = world.get(fences, node)?.row;
  const isByLease = fence?.state === "proven" && fence.proof?.by === "lease";
  return exclusiveOn(world, node).filter((row) => {
    if (row.singleton !== true) return false;
    if (agent?.incarnation !== row.incarnation) return true;
    if (row.whenCutOff === "run") return isByLease && (isGone(agent) || !isTiedByData(world, row));
    return row.stay === true && isGone(agent);
  });
}
