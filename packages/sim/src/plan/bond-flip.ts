/** The profile `flips`: a run with workloads and fences, in which two hosts flip their bond. Faults that are not aimed at a flip are rarer. */
import { makeStream } from "../world/stream.ts";
import type { AgentsPlan } from "./agents.ts";
import { quietMembers, slowed } from "./outages.ts";
import type { WorkloadsPlan } from "./workloads.ts";

export const flipFaultKinds = ["badMode", "flipStep", "flipLeader", "flipGate", "flipOrder"] as const;

export interface FlipsPlan {
  /** Chance of a flip's new mode not to work. */
  readonly badModes: number;
  /** Chance of a fault of a host or a cable at each write and each change of a mode. */
  readonly stepFaults: number;
  /** Chance of the leader to die, freeze or be cut off, at each entry that moves a target. */
  readonly leaderFaults: number;
  /** Chance that a gate closes after an approval, and again after a stage. */
  readonly closedGates: number;
  /** Of an operator, who pauses, resumes and cancels. */
  readonly ordersPerS: number;
  /** Between different modes half of the packets pass, as on direct cables, or none. */
  readonly mismatchLoss: number;
  /** This end reaches the members over the bond. */
  readonly behindBond: 0 | 1 | null;
}

interface Base {
  readonly seed: number;
  readonly agents?: AgentsPlan;
  readonly workloads?: WorkloadsPlan;
}

export function withFlips<P extends Base>(
  plan: P,
  forMs: number | undefined,
  off: (kind: (typeof flipFaultKinds)[number], value: number) => number,
) {
  const { agents, workloads } = plan;
  const draw = makeStream(plan.seed, "plan/flips");
  const some = (high: number): number => (draw.chance(0.25) ? 0 : draw.between(0, high));
  const members = draw.pick([1, 3, 3]);
  const times = draw.pick([4, 10, 30]);
  const flips: FlipsPlan = {
    badModes: off("badMode", draw.pick([0, 0.3, 0.7])),
    stepFaults: off("flipStep", some(0.2)),
    leaderFaults: off("flipLeader", some(0.12)),
    closedGates: off("flipGate", some(0.4)),
    ordersPerS: off("flipOrder", some(0.08)),
    mismatchLoss: draw.pick([0.5, 1]),
    behindBond: draw.pick([0, 1, null, null] as const),
  };
  return {
    ...slowed(plan, 2),
    // Faults that are aimed at a flip spare no host.
    ...(agents && { agents: { ...slowed(agents, times), boxes: 4, frameFaults: agents.frameFaults / 3, calm: false } }),
    ...(workloads && { workloads: { ...slowed(workloads, 10), programFaults: workloads.programFaults / times } }),
    profile: "flips" as const,
    flips,
    forMs: forMs ?? draw.between(80_000, 150_000),
    members,
    ...quietMembers,
  };
}
