/** The clock by which a simulated member dates entries. */
import { ClusterClock, type ClockReading } from "@aether/node/internal/cluster/member/cluster-clock";
import {
  evaluateClocks,
  withClockCompared,
  type HeardStatus,
  type PeerStatus,
} from "@aether/node/internal/cluster/member/peer-status";
import type { EventStore } from "@aether/store/internal/types";
import type { Plan } from "../plan/plan.ts";
import type { makeProcessClock } from "../world/process-clock.ts";

export interface MemberClock {
  readonly cluster: Pick<ClusterClock, "now" | "offMs" | "sound">;
  /** What its peer status says of its clock. */
  readonly status: () => Pick<PeerStatus, "clock">;
  /** Call when the others are asked. The result takes each answer as it arrives. */
  readonly compare: () => (peer: PeerStatus) => HeardStatus;
  readonly heard: (store: EventStore, member: number, statuses: readonly HeardStatus[]) => void;
}

/**
 * The profile `clocks` runs the product's cluster clock. Other runs date entries by the leader's wall clock: theirs drift apart by up to 30 %,
 * so that no majority would ever agree.
 */
export function makeMemberClock(plan: Plan, process: ReturnType<typeof makeProcessClock>): MemberClock {
  const wall = (): number => process.wall();
  if (plan.clocks === undefined) {
    return {
      cluster: { now: wall, offMs: null, sound: new Set() },
      status: () => ({}),
      compare: () => (peer) => peer,
      heard: () => undefined,
    };
  }
  const steady = (): number => process.now();
  const cluster = new ClusterClock({ wall, steady });
  return {
    cluster,
    status: () => ({ clock: wall() }),
    compare: () => {
      const compared: ClockReading = { wall: wall(), steady: steady() };
      return (peer) => withClockCompared(peer, compared, steady());
    },
    heard: (store, member, statuses) => evaluateClocks(cluster, store, member, statuses),
  };
}
