/** The profile `migrations`: a run with fences, whose workloads are machines that migrate. Faults that are not aimed at these are rarer. */
import { makeStream } from "../world/stream.ts";
import type { AgentsPlan } from "./agents.ts";
import type { FencesPlan } from "./fencing.ts";
import { quietMembers, slowed } from "./outages.ts";
import type { WorkloadsPlan } from "./workloads.ts";

export const migrationFaultKinds = ["migrationStage", "migrationOrder"] as const;

export interface MigrationsPlan {
  readonly machines: number;
  /** Requests of an operator. Drains add to them. */
  readonly migrationsPerS: number;
  /** Chance of a fault at each stage of a migration in which the guest stands still, and of another one after it. */
  readonly stageFaults: number;
  /** Of an operator, who cancels, moves, restarts, stops and purges. */
  readonly ordersPerS: number;
}

interface Base {
  readonly seed: number;
  readonly agents?: AgentsPlan;
  readonly workloads?: WorkloadsPlan;
  readonly fences?: FencesPlan;
}

export function withMigrations<P extends Base>(
  plan: P,
  forMs: number | undefined,
  off: (kind: (typeof migrationFaultKinds)[number], value: number) => number,
) {
  const { agents, workloads, fences } = plan;
  const draw = makeStream(plan.seed, "plan/migrations");
  const members = draw.pick([1, 3, 3]);
  const times = draw.pick([2, 5, 15]);
  const boxes = 3 + draw.below(2);
  const migrations: MigrationsPlan = {
    machines: 2 + draw.below(3),
    migrationsPerS: draw.between(0.4, 1.2),
    stageFaults: off("migrationStage", draw.between(0.1, 0.45)),
    ordersPerS: off("migrationOrder", draw.between(0, 0.12)),
  };
  const rarer = agents && { ...slowed(agents, times), frameFaults: agents.frameFaults / 3 };
  return {
    ...slowed(plan, 2),
    // Faults that are aimed at a migration spare no host.
    ...(rarer && { agents: { ...rarer, boxes, drainsPerS: 0.04, calm: false } }),
    ...(workloads && { workloads: { ...workloads, programFaults: workloads.programFaults / times } }),
    ...(fences && { fences: slowed(fences, times / 4) }),
    profile: "migrations" as const,
    migrations,
    forMs: forMs ?? draw.between(50_000, 110_000),
    members,
    ...quietMembers,
  };
}
