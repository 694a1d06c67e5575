/** May a member restart now? Judged by the member itself, from the peer status that it has just gathered. */
import type { PeerStatus } from "../member/peer-status.ts";

type Status = Pick<PeerStatus, "member" | "voters" | "applied" | "leader">;

/**
 * Why the quorum cannot spare `own`; null when it can. `own` must be older than `others`, or nobody is ever caught up under load.
 * One or two voters cannot do without one: then all others are enough.
 */
export function whyNeeded(own: Status, others: readonly Status[]): string | null {
  const needed = Math.min(Math.floor(own.voters.length / 2) + 1, own.voters.length - 1);
  const sound = others.filter(({ leader, applied }) => leader !== null && own.applied - applied <= entriesBehindMax);
  const voting = own.voters.filter((id) => id !== own.member && sound.some(({ member }) => member === id)).length;
  return voting >= needed ? null : `${voting} other voters answer and have caught up, ${needed} are needed`;
}

/** Under a stream of writes nobody is ever at the newest entry. */
export const entriesBehindMax = 1_000;
