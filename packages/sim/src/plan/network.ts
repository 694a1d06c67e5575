/** The profile `network`: tenants' workloads in the private network. By its seed a run also has an application, machines, or an exile. */
import { makeStream } from "../world/stream.ts";
import type { AgentsPlan } from "./agents.ts";
import type { FencesPlan } from "./fencing.ts";
import { withMigrations, type migrationFaultKinds } from "./migration.ts";
import { quietMembers, slowed } from "./outages.ts";

export const networkFaultKinds = ["router"] as const;

export interface NetworkRunPlan {
  /** The run has the operator and the entrances of the profile `deployments`. */
  readonly hasApplication: boolean;
  /**
   * One node keeps its view while addresses are released, in a run that outlasts their holds. "cut": it hears no member until the faults end.
   * "faulty": its kernel takes no plan until then. "brief": it is cut off, and returns in time for the addresses to be reused.
   */
  readonly exile: "cut" | "faulty" | "brief" | null;
  /** The hosts from a3 on are behind NAT. */
  readonly hasNat: boolean;
  readonly ordersPerS: number;
  /** A kernel takes no plan for a while. The rate is for all hosts together. */
  readonly routerFaultsPerS: number;
  readonly losesQuorum: boolean;
}

interface Base {
  readonly seed: number;
  readonly agents?: AgentsPlan;
  readonly fences?: FencesPlan;
}

type Kind = (typeof networkFaultKinds)[number] | (typeof migrationFaultKinds)[number] | "exile" | "quorum";

const exiles = ["cut", "faulty", "brief"] as const;

/** Every fourth seed has an exile, every fourth has machines, and the odd ones have an application. */
export function withNetwork<P extends Base>(plan: P, forMs: number | undefined, off: (kind: Kind, value: number) => number) {
  const { seed, agents, fences } = plan;
  const draw = makeStream(seed, "plan/network");
  const isLong = seed % 4 === 0;
  const hasMachines = seed % 4 === 2;
  const privateNetwork: NetworkRunPlan = {
    hasApplication: seed % 2 === 1,
    exile: isLong && off("exile", 1) > 0 ? (exiles[(seed / 4) % exiles.length] ?? null) : null,
    hasNat: draw.chance(0.5),
    ordersPerS: isLong ? 0.06 : 0.4,
    routerFaultsPerS: off("router", isLong ? 0 : draw.between(0, 0.05)),
    losesQuorum: off("quorum", Number(!isLong && draw.chance(0.3))) > 0,
  };
  const own = { profile: "network", privateNetwork } as const;
  if (hasMachines) return { ...withMigrations(plan, forMs, off), ...own };
  const times = isLong ? 40 : 1.5;
  const rarer = agents && { ...slowed(agents, times), frameFaults: agents.frameFaults / times, boxes: 4, calm: false };
  return {
    ...slowed(plan, isLong ? 20 : 2),
    ...(rarer && { agents: rarer }),
    // A node that an operator has fenced and given up holds nothing back.
    ...(fences && { fences: slowed(fences, isLong ? 1_000 : 1) }),
    ...own,
    forMs: forMs ?? (isLong ? 840_000 : draw.between(60_000, 100_000)),
    members: isLong ? 1 : draw.pick([1, 3, 3]),
    ...quietMembers,
  };
}
