/** The profile `replication`: a run with fences, whose workloads write to DRBD volumes that get and lose copies. */
import { makeStream } from "../world/stream.ts";
import type { AgentsPlan } from "./agents.ts";
import type { FencesPlan } from "./fencing.ts";
import { quietMembers, slowed } from "./outages.ts";
import type { WorkloadsPlan } from "./workloads.ts";

export const replicationFaultKinds = ["replicationStage", "replicationLink", "rottenCopy"] as const;

export interface ReplicationPlan {
  readonly volumes: number;
  readonly copies: 2 | 3;
  /** Chance of a fault after each event about a copy. */
  readonly stageFaults: number;
  /** Chance of a kill when a step of an upgrade begins. */
  readonly stepKills: number;
  readonly linkCutsPerS: number;
  /** Chance of a new copy to differ from its source, and of a snapshot to fail. */
  readonly rottenCopies: number;
}

interface Base {
  readonly seed: number;
  readonly agents?: AgentsPlan;
  readonly workloads?: WorkloadsPlan;
  readonly fences?: FencesPlan;
}

export function withReplication<P extends Base>(
  plan: P,
  forMs: number | undefined,
  off: (kind: (typeof replicationFaultKinds)[number], value: number) => number,
) {
  const { agents, workloads, fences } = plan;
  const draw = makeStream(plan.seed, "plan/replication");
  const members = draw.pick([1, 3]);
  const times = draw.pick([3, 8, 20]);
  const copies = draw.pick([2, 2, 3] as const);
  const replication: ReplicationPlan = {
    volumes: 1 + draw.below(2),
    copies,
    stageFaults: off("replicationStage", draw.between(0.03, 0.25)),
    linkCutsPerS: off("replicationLink", draw.between(0, 0.06)),
    rottenCopies: off("rottenCopy", draw.pick([0, 0.3])),
    stepKills: off("replicationStage", draw.pick([0, 1])),
  };
  const rarer = agents && { ...slowed(agents, times), frameFaults: agents.frameFaults / 3 };
  return {
    ...slowed(plan, 3),
    // A host that is removed takes its copies along, so that is rare.
    ...(rarer && { agents: { ...rarer, boxes: 3, removalsPerS: rarer.removalsPerS / 4, drainsPerS: 0.015, calm: false } }),
    ...(workloads && { workloads: { ...workloads, programFaults: workloads.programFaults / times } }),
    ...(fences && { fences: slowed(fences, times / 8) }),
    profile: "replication" as const,
    replication,
    forMs: forMs ?? draw.between(100_000, 200_000),
    members,
    ...quietMembers,
  };
}
