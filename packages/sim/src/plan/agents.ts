/** The profile `agents`. Leases take half a minute to run out, so these runs last minutes, and members tick and fail more slowly. */
import { drift } from "@aether/core/internal/cluster/agent-protocol/times";
import { makeStream } from "../world/stream.ts";

export const agentFaultKinds = ["agentCrash", "agentPause", "agentCut", "agentDisk", "agentCopy", "oldEpoch", "revoke"] as const;
/** Gives `value`, or 0 if the run leaves this kind of fault out. */
type Off = (kind: (typeof agentFaultKinds)[number] | "partition" | "skew" | "stall", value: number) => number;

/** Rates are per virtual second and host, unless a field says otherwise. */
export interface AgentsPlan {
  /** How many hosts run an agent. The pinned plans in regressions/ hold this name. */
  readonly boxes: number;
  /** So many members have an agent on their host. */
  readonly onMembers?: number;
  /** The members have no faults, nor has the first host. */
  readonly calm: boolean;
  /** All members' clocks jump a minute ahead. The rate is for the whole cluster. */
  readonly timeStepsPerS: number;
  /** The disk of one member hangs, or rarely those of all. The rate is for the whole cluster. */
  readonly hangsPerS: number;
  readonly crashesPerS: number;
  readonly suspendsPerS: number;
  /** A host loses its network, in one direction or both. */
  readonly cutsPerS: number;
  readonly badDisksPerS: number;
  /** A second machine starts from an image of a host's disk, with the same key. */
  readonly copiesPerS: number;
  readonly removalsPerS: number;
  /** The rate is for the whole cluster. */
  readonly drainsPerS: number;
  /** Chance of a frame to reset its connection, and the same chance to hold it up. */
  readonly frameFaults: number;
  /** Chance that a member whose state is older than an agent's view skips the read barrier, and so offers an older epoch. */
  readonly oldEpochs: number;
  readonly jitter?: JitterPlan;
}

/** A lossy network and short stalls of processes, for `npm run jitter`. */
export interface JitterPlan {
  /** Chances of a frame to need a retransmission, and to reset its connection. */
  readonly loss: number;
  readonly resets: number;
  /** Stalls of each host: their rate, their shortest and longest length, and the least time between two. */
  readonly stallsPerS: number;
  readonly stallMs: readonly [number, number];
  readonly restMs: number;
  readonly memberStallsPerS: number;
  readonly memberStallMs: readonly [number, number];
  readonly leaderDeathsPerS: number;
}

/** Every tenth seed gets this profile. Seeds below 100,000 do not: tests and the record of mutants rely on their runs staying the same. */
export const hasAgents = (seed: number): boolean => seed >= 100_000 && seed % 10 === 0;

export function drawAgents(seed: number, off: Off): AgentsPlan {
  const draw = makeStream(seed, "plan/agents");
  // A quarter of the seeds are spared each fault, so that the other faults show alone.
  const some = (high: number): number => (draw.chance(0.25) ? 0 : draw.between(0, high));
  const boxes = 3 + draw.below(5);
  const calm = draw.chance(0.15);
  return {
    boxes,
    calm,
    drainsPerS: 0.12,
    timeStepsPerS: off("skew", 0.03),
    crashesPerS: off("agentCrash", some(0.05)),
    suspendsPerS: off("agentPause", some(0.015)),
    cutsPerS: off("agentCut", some(0.04)),
    badDisksPerS: off("agentDisk", some(0.03)),
    copiesPerS: off("agentCopy", some(0.005)),
    removalsPerS: off("revoke", some(0.01)),
    frameFaults: off("agentCut", some(0.03)),
    hangsPerS: off("stall", calm ? 0 : some(0.08)),
    oldEpochs: off("oldEpoch", 0.7),
  };
}

const memberFaultsRarerBy = 15;

/** Overrides for the members' part of `plan` in a run with agents: a longer run, slower ticks and rarer faults. */
export function besideAgents(plan: { readonly seed: number }, off: Off) {
  const draw = makeStream(plan.seed, "plan/beside agents");
  const rates = Object.entries(plan).filter(([name]) => name.endsWith("PerS"));
  return {
    ...Object.fromEntries(rates.map(([name, rate]) => [name, rate / memberFaultsRarerBy])),
    forMs: draw.between(60_000, 140_000),
    members: draw.pick([1, 3, 3, 3, 3, 3, 3, 5]),
    tickMs: 100,
    heartbeatTicks: 3,
    partitionsPerS: off("partition", draw.between(0.01, 0.08)),
    pairs: 0,
    restartsPerS: draw.between(0.1, 1),
    skew: off("skew", drift),
    // Cluster time follows no single member's wall clock.
    wallStepMs: 0,
    snapshotEvery: 8 + draw.below(draw.pick([8, 100])),
    keepEntries: draw.below(3),
    clients: 1,
    thinkMs: 3_000,
  };
}
