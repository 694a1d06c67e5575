/** Runs in which no host fails, so that every fence is a false one. The model is stated in docs/internals/testing/simulator.md. */
import { drift } from "@aether/core/internal/cluster/agent-protocol/times";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { defaultDriverOptions } from "@aether/raft/internal/driver/default-options";
import type { JitterPlan } from "../../plan/agents.ts";
import { drawPlan, faultKinds, type Plan } from "../../plan/plan.ts";

const jitter: JitterPlan = {
  loss: 0.01,
  resets: 0.001,
  stallsPerS: 1 / 60,
  stallMs: [50, 3_000],
  restMs: 0,
  memberStallsPerS: 1 / 60,
  memberStallMs: [50, 3_000],
  leaderDeathsPerS: 1 / 600,
};

/** `stallMs`: all stalls of hosts have this length, and are rarer, so that they seldom meet. */
export function jitterPlan(seed: number, forMs: number, stallMs?: number): Plan {
  const quiet = drawPlan({ seed, forMs, fences: true, without: faultKinds }) as Required<Plan>;
  const { tickMs, electionTicks, heartbeatTicks } = defaultDriverOptions;
  const stalls = stallMs === undefined ? {} : ({ stallMs: [stallMs, stallMs], restMs: 60_000 } as const);
  return {
    ...quiet,
    members: 3,
    tickMs,
    electionTicks,
    heartbeatTicks,
    skew: drift,
    restartsPerS: 0.2,
    network: { ...quiet.network, meanMs: 20, loss: jitter.loss, capacity: 4_096 },
    device: { ...quiet.device, meanMs: 5, stallChance: 0.001, stallMs: 1_000 },
    agents: { ...quiet.agents, boxes: 10, calm: false, drainsPerS: 0, jitter: { ...jitter, ...stalls } },
    workloads: { ...quiet.workloads, ordersPerS: 0, biddersMax: defaultPool.biddersMax },
    fences: { ...quiet.fences, pool: defaultPool },
  };
}

export const falseFencesOf = (counts: Readonly<Record<string, number>>) => ({
  stalls: counts["agents.stalls"] ?? 0,
  elections: counts["history.elections"] ?? 0,
  suspected: counts["agents.AgentSuspected"] ?? 0,
  requested: counts["fences.FenceRequested.silence"] ?? 0,
  "switched off": counts["fences.FencePowerOffOrdered"] ?? 0,
  "leases run out": counts["workloads.leaseStops"] ?? 0,
});
