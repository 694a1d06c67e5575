/** The profiles `outages` and `everything`: runs with deployments in which the members are away for minutes. */
import type { AgentsPlan } from "./agents.ts";
import { makeStream } from "../world/stream.ts";

export const outageFaultKinds = ["quorum", "exile", "serviceCrash"] as const;

/** Rates are per virtual second, for all hosts together. */
export interface OutagesPlan {
  /** When the quorum is lost and for how long, both as fractions of the run's time with faults. */
  readonly losses: readonly { readonly from: number; readonly share: number }[];
  /** An exile: an entrance is cut off from the members until the faults end. A long one outlasts the time for which any port is held. */
  readonly exile: "long" | "brief" | null;
  /** After this share of each loss of the quorum, an instance crashes together with its agent. */
  readonly doubleCrashAt: number | null;
  /** Crashes of instances. Proxies crash at the same rate. */
  readonly crashesPerS: number;
  readonly ordersPerS: number;
}

type Off = (kind: (typeof outageFaultKinds)[number], value: number) => number;

interface Base {
  readonly seed: number;
  readonly agents?: AgentsPlan;
}

/** Situations that short runs would hardly meet by chance, by the last digit of the seed. */
const aims: Partial<Record<number, Pick<OutagesPlan, "losses" | "doubleCrashAt"> & { readonly exile: boolean }>> = {
  // Only a leader calls the exiled node lost, so the quorum goes late.
  2: { losses: [{ from: 0.9, share: 0.1 }], doubleCrashAt: null, exile: true },
  // A crashed instance has half a minute to come back.
  4: { losses: [{ from: 0.25, share: 0.75 }], doubleCrashAt: 0, exile: false },
};

/** Divides the rate of every fault by `times`. The rates of heals and restarts stay, so a fault lasts no longer. */
export const slowed = <T extends object>(plan: T, times: number): T => ({
  ...plan,
  ...Object.fromEntries(
    Object.entries(plan).flatMap(([name, rate]) => (/(?<!heals|restarts)PerS$/.test(name) ? [[name, rate / times]] : [])),
  ),
});

/**
 * Every eighth run has a long exile. It has few other faults, since each gap in a node's contact begins the hold of its ports again.
 * Of short runs every 50th has one.
 */
export function withOutages<P extends Base>(
  plan: P,
  options: { readonly forMs?: number; readonly everything?: boolean; readonly short?: boolean },
  off: Off,
) {
  const draw = makeStream(plan.seed, "plan/outages");
  const short = options.short === true;
  const exile = off("exile", Number(plan.seed % (short ? 50 : 8) === 0)) > 0;
  const aim = short ? aims[plan.seed % 10] : undefined;
  const once = [{ from: draw.between(0.25, 0.4), share: draw.between(0.3, 0.6) }];
  const twice = [0.2, 0.65].map((from) => ({ from, share: draw.between(0.05, 0.35) }));
  // Seconds without a leader cost little.
  const longer = once.map(({ from, share }) => ({ from: from - 0.1, share: share + 0.25 }));
  const usual = short ? [longer, longer, longer, twice] : [once, once, twice];
  const losses = exile ? [{ from: short ? 0.08 : 0.05, share: 0.05 }] : (aim?.losses ?? draw.pick(usual));
  const exileKind = (): OutagesPlan["exile"] => {
    if (exile) return "long";
    return off("exile", Number(aim?.exile === true)) > 0 ? "brief" : null;
  };
  const outages: OutagesPlan = {
    losses: off("quorum", 1) > 0 ? losses : [],
    exile: exileKind(),
    // By then the agent has had the time to store the names that it knows.
    doubleCrashAt: !short || off("serviceCrash", 1) === 0 ? null : (aim ?? { doubleCrashAt: 0.8 }).doubleCrashAt,
    crashesPerS: off("serviceCrash", exile ? 0.01 : draw.between(0.02, 0.1)),
    ordersPerS: exile ? 0.1 : 0.4,
  };
  const drawLengthMs = (): number => {
    if (exile) return short ? 480_000 : 900_000;
    if (aim !== undefined) return 65_000;
    return draw.between(120_000, 240_000) / (short ? 4 : 1);
  };
  const times = exile ? 30 : 3;
  return {
    ...(exile ? slowed(plan, 10) : plan),
    // The spared host of a calm run must never be suspected, which no loss of the quorum can promise.
    ...(plan.agents && { agents: { ...slowed(plan.agents, times), frameFaults: plan.agents.frameFaults / times, calm: false } }),
    profile: options.everything === true ? "everything" : "outages",
    outages,
    forMs: options.forMs ?? drawLengthMs(),
    tickMs: 400,
    heartbeatTicks: 2,
    electionTicks: 5,
    snapshotEvery: 150,
    flushMs: 2_000,
    clients: options.everything === true ? 1 : 0,
  } as const;
}

/** Members that cost few steps, for runs that are about their agents: no clients, no change of membership, and slow ticks. */
export const quietMembers = {
  growthsPerS: 0,
  beginsWithChange: 0,
  clients: 0,
  tickMs: 600,
  heartbeatTicks: 2,
  electionTicks: 4,
  flushMs: 8_000,
  snapshotEvery: 200,
};
