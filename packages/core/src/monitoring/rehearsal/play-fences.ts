/** Lets nodes fall silent on a stage, and takes their fences through the rules. Every fence device is assumed to answer. */
import { lostMs, relayMs, suspectedMs } from "../../cluster/agent-protocol/times.ts";
import { AgentLost } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { isVerified } from "../../cluster/fence-levels/effective-levels.ts";
import { NodeSuspected } from "../../cluster/member/events.ts";
import { members } from "../../cluster/member/state.ts";
import { AllowFailover, RecordFenceOff, RecordLeaseExpiry, ReviewFences, StartFenceLevel } from "../../fencing/fence/commands.ts";
import { FenceProven } from "../../fencing/fence/events.ts";
import { nextStartTime } from "../../fencing/fence/review.ts";
import { fences } from "../../fencing/fence/state.ts";
import type { Step } from "../../fencing/fence/steps.ts";
import { readingsApartMs } from "../../fencing/fence/times.ts";
import { fenceLevelsMax } from "../../cluster/fence-levels/levels.ts";
import type { Stage } from "./stage.ts";
import { findFailoverWait } from "../../fencing/fence/failover.ts";

/** For an election, and for the time that a new leader gives the agents of a silent member. */
const memberLossMs = 15_000;
/** For a device to cut the power. */
const switchMs = 5_000;
/** The rules treat the first three rounds of a fence differently. A later round proves nothing new. */
const startsMax = 3 * (fenceLevelsMax + 1);

/** How long after the nodes' death their work is free to start elsewhere. */
export interface Delays {
  readonly untilLostMs: number;
  /** For work that needs a proof. */
  readonly untilFencedMs: number;
  /** For work with `failover`. */
  readonly untilFailoverMs: number;
}

export function silence(stage: Stage, nodes: readonly string[]): void {
  for (const node of nodes) {
    if (stage.world.get(agents, node) !== undefined) stage.apply([AgentLost.of(node, {})]);
    if (stage.world.get(members, node)?.row.contact === "reachable") stage.apply([NodeSuspected.of(node, {})]);
  }
}

/** Leaves the stage's clock at the last proof. */
export function playFences(stage: Stage, nodes: readonly string[]): Delays {
  const diedAt = stage.now;
  const lateMs = nodes.some((node) => stage.world.get(members, node) !== undefined) ? memberLossMs : relayMs;
  const untilLostMs = lateMs + lostMs;
  let untilFencedMs = untilLostMs;
  let untilFailoverMs = untilLostMs;
  for (const node of nodes) {
    // The fences run side by side.
    stage.now = diedAt + lateMs + suspectedMs;
    for (const level of startLevels(stage, node)) {
      const wait = findFailoverWait(stage.world, node);
      if (wait !== null) {
        stage.submit(AllowFailover.of(node, { lostIndex: wait.lostIndex, waitedMs: wait.waitMs }));
        untilFailoverMs = Math.max(untilFailoverMs, Math.max(untilLostMs, stage.now - diedAt) + wait.waitMs);
      }
      if (level !== undefined) playLevel(stage, node, level);
    }
    if (stage.world.get(fences, node)?.row.state === "proven") untilFencedMs = Math.max(untilFencedMs, stage.now - diedAt);
  }
  stage.now = diedAt + Math.max(untilFencedMs, untilFailoverMs);
  return { untilLostMs, untilFencedMs, untilFailoverMs };
}

/**
 * Nodes are suspected one by one, so a fence may end before the pool's guard sees how many are silent. Its singletons then take room from other
 * work. Returns a stage for that case, if there is one.
 */
export function outrunPoolGuard(stage: Stage, nodes: readonly string[]): readonly Stage[] {
  const held = nodes.filter((node) => stage.world.get(fences, node)?.row.hold?.hold === "pool");
  if (held.length === 0) return [];
  const branch = stage.branch();
  branch.apply(held.map((node) => FenceProven.of(node, { by: "operator", evidence: "off" })));
  return [branch];
}

/** Yields undefined for a start that is held, or finds no level to try. */
function* startLevels(stage: Stage, node: string): Iterable<Step | undefined> {
  stage.submit(ReviewFences.of(node, { names: [node] }));
  for (let starts = 0; starts < startsMax; starts++) {
    const fence = stage.world.get(fences, node)?.row;
    const startsAt = fence === undefined ? Infinity : nextStartTime(stage.world, node, fence);
    if (startsAt === Infinity) break;
    stage.now = Math.max(stage.now, startsAt);
    yield stage.submit(StartFenceLevel.of(node, {})).answer as Step | undefined;
  }
}

function playLevel(stage: Stage, node: string, level: Step): void {
  const { step } = level;
  if ("waitMs" in level) {
    stage.now += level.waitMs;
    stage.submit(RecordLeaseExpiry.of(node, { step, waitedMs: level.waitMs }));
    return;
  }
  const reading = RecordFenceOff.of(node, { step, evidence: "off", isUnverified: !isVerified(stage.world, node, level.power) });
  for (const waitMs of [switchMs, readingsApartMs]) {
    stage.now += waitMs;
    stage.submit(reading);
  }
}
