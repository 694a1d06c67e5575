/** The profile `rollouts`: a run with workloads and fences, in which hosts get new systems. A rollout takes minutes, so other faults are rarer. */
import { makeStream } from "../world/stream.ts";
import type { AgentsPlan } from "./agents.ts";
import type { FencesPlan } from "./fencing.ts";
import { quietMembers, slowed } from "./outages.ts";
import type { WorkloadsPlan } from "./workloads.ts";

export const rolloutFaultKinds = ["badSystem", "trialPower", "rolloutLeader", "rolloutOrder"] as const;

export interface RolloutsPlan {
  /** Chance of a new system to be bad, on all hosts or on some. */
  readonly badSystems: number;
  /** Chance of a host to lose power, or its agent to die, at each write of a step. */
  readonly powerCuts: number;
  /** Chance of the leader to die, freeze or be cut off, at each entry that moves a target. */
  readonly leaderFaults: number;
  /** Of an operator, who pauses, resumes, cancels, rolls back and deploys again. */
  readonly ordersPerS: number;
}

interface Base {
  readonly seed: number;
  readonly agents?: AgentsPlan;
  readonly workloads?: WorkloadsPlan;
  readonly fences?: FencesPlan;
}

export function withRollouts<P extends Base>(
  plan: P,
  forMs: number | undefined,
  off: (kind: (typeof rolloutFaultKinds)[number], value: number) => number,
) {
  const { agents, workloads, fences } = plan;
  const draw = makeStream(plan.seed, "plan/rollouts");
  const some = (high: number): number => (draw.chance(0.25) ? 0 : draw.between(0, high));
  const members = draw.pick([1, 3, 3]);
  const times = draw.pick([4, 10, 30]);
  const hosts = { boxes: 3 + draw.below(3), onMembers: members === 1 ? 0 : draw.pick([0, 2, 3]) };
  const rollouts: RolloutsPlan = {
    badSystems: off("badSystem", draw.pick([0.2, 0.5, 0.8])),
    powerCuts: off("trialPower", some(0.08)),
    leaderFaults: off("rolloutLeader", some(0.12)),
    ordersPerS: off("rolloutOrder", some(0.12)),
  };
  return {
    ...slowed(plan, 2),
    // A rollout reboots the spared host of a calm run too.
    ...(agents && { agents: { ...slowed(agents, times), ...hosts, frameFaults: agents.frameFaults / 3, calm: false } }),
    ...(workloads && { workloads: { ...slowed(workloads, 20), programFaults: workloads.programFaults / times } }),
    ...(fences && { fences: slowed(fences, times / 4) }),
    profile: "rollouts" as const,
    rollouts,
    forMs: forMs ?? draw.between(60_000, 150_000),
    members,
    ...quietMembers,
  };
}
