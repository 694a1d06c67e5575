/**
 * The short form of the profile `everything`, for soaks. A run's CPU time grows with its entries and its idle seconds, so this form has
 * fewer hosts and operator commands, and polls less often. It keeps every domain, kind of fault and rule.
 */
import type { AgentsPlan } from "./agents.ts";
import type { FencesPlan } from "./fencing.ts";
import type { MachinesPlan } from "./metal.ts";
import { slowed, type OutagesPlan } from "./outages.ts";
import type { WorkloadsPlan } from "./workloads.ts";
import { makeStream } from "../world/stream.ts";

interface Base {
  readonly seed: number;
  readonly members: number;
  readonly backupsPerS: number;
  readonly restoreEveryMs: number;
  readonly agents?: AgentsPlan;
  readonly workloads?: WorkloadsPlan;
  readonly fences?: FencesPlan;
  readonly machines: MachinesPlan;
  readonly outages: OutagesPlan;
}

export function shortened<P extends Base>(plan: P) {
  const { agents, workloads, fences, machines, outages } = plan;
  const draw = makeStream(plan.seed, "plan/short");
  // Held ports come free only after five minutes without a gap in contact.
  const slower = outages.exile === "long" ? 10 : 1;
  return {
    ...plan,
    short: true,
    members: draw.chance(0.3) || outages.exile === "long" ? 1 : Math.min(plan.members, 3),
    ...(agents && { agents: { ...agents, boxes: 3, drainsPerS: agents.drainsPerS / 2 } }),
    ...(workloads && { workloads: { ...workloads, ordersPerS: workloads.ordersPerS / 4 / slower } }),
    machines: { ...slowed(machines, slower), computers: 1, uses: 2, ordersPerS: machines.ordersPerS / 2 / slower },
    ...(fences && { fences: { ...slowed(fences, slower), leaderFaults: fences.leaderFaults / slower } }),
    outages: { ...outages, ordersPerS: outages.ordersPerS / 3 },
    tickMs: 600,
    electionTicks: 4,
    flushMs: 8_000,
    snapshotEvery: 100,
    thinkMs: 10_000 * slower,
    backupsPerS: plan.backupsPerS / slower,
    restoreEveryMs: plan.restoreEveryMs * 0.75 * slower,
  };
}
