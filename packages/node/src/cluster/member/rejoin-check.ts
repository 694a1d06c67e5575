/**
 * Before a restarted member takes part, others confirm its disk: nobody who could complete a quorum with it may know
 * that it once held more. One voice fewer than a quorum is enough, and costs no availability, because with fewer there
 * is no quorum to take part in. The rule and its limits: docs/internals/cluster.md.
 *
 * Invariant: a member neither votes nor acknowledges with a disk that is behind what its peers saw it hold. It could otherwise vote
 * twice in a term, or help to elect a leader that lacks a committed entry.
 */
import type { EntryId, NodeId } from "@aether/raft/internal/types";
import { missingBelow } from "./watermarks.ts";
import type { PeerStatus } from "./peer-status.ts";

export interface RejoinQuestion {
  readonly member: NodeId;
  /** Voters as this member's own disk names them, as of `applied`. */
  readonly voters: readonly NodeId[];
  readonly applied: number;
  readonly last: EntryId;
  readonly term: number;
}

export type RejoinVerdict =
  | { readonly v: "enough" }
  | { readonly v: "wait"; readonly have: number; readonly need: number }
  | Regressed;
export interface Regressed {
  readonly v: "regressed";
  readonly detail: string;
}

/** Evaluates one round of answers; `statuses` are those of every member that answered. */
export function evaluateRejoin(q: RejoinQuestion, statuses: readonly PeerStatus[]): RejoinVerdict {
  for (const peer of statuses) {
    const missing = missingBelow(peer.floors[String(q.member)], q.last, q.term);
    if (missing !== null) return { v: "regressed", detail: `${peer.node} knows better: ${missing}` };
  }
  const voters = newestVoters(q, statuses);
  const others = voters.filter((id) => id !== q.member);
  if (others.length === 0) return { v: "enough" };
  const need = voters.includes(q.member) ? Math.floor(voters.length / 2) : 1;
  const have = new Set(statuses.map((peer) => peer.member).filter((id) => others.includes(id))).size;
  return have >= need ? { v: "enough" } : { v: "wait", have, need };
}

/** Others may have been replaced while this member was away: whoever has applied most knows who votes by now. */
const newestVoters = (q: RejoinQuestion, statuses: readonly PeerStatus[]): readonly NodeId[] =>
  newestPeer(q, statuses)?.voters ?? q.voters;

export interface RejoinParts {
  readonly question: RejoinQuestion;
  /** One round: what every member says that answers in time; asked at `named` as well, besides where this disk knows of. */
  readonly ask: (named: readonly string[]) => Promise<readonly PeerStatus[]>;
  /** Between two rounds. */
  readonly pause: () => Promise<void>;
  /** Nobody waits for the outcome any more. */
  readonly ended: () => boolean;
  readonly onWaiting: (why: string) => void;
}

/** Others may have come while this member was away: whoever has applied most knows where they are by now. */
function newestAddresses(q: RejoinQuestion, statuses: readonly PeerStatus[]): readonly string[] {
  return newestPeer(q, statuses)?.nodes.flatMap(({ address, left }) => (address === null || left ? [] : [address])) ?? [];
}

const newestPeer = (q: RejoinQuestion, statuses: readonly PeerStatus[]): PeerStatus | undefined =>
  statuses.filter((peer) => peer.applied > q.applied && peer.voters.length > 0).toSorted((a, b) => b.applied - a.applied)[0];

/** Asks round after round until enough have confirmed it. Why this disk may not take part, or null. */
export async function awaitRejoinCheck(p: RejoinParts): Promise<string | null> {
  let named: readonly string[] = [];
  while (!p.ended()) {
    const statuses = await p.ask(named);
    const verdict = evaluateRejoin(p.question, statuses);
    if (verdict.v === "regressed") return verdict.detail;
    if (verdict.v === "enough") return null;
    // Kept when whoever named them is not heard this time.
    const newest = newestAddresses(p.question, statuses);
    if (newest.length > 0) named = newest;
    p.onWaiting(`${verdict.have} of ${verdict.need} other members have confirmed this disk`);
    await p.pause();
  }
  return "the daemon was ended before enough members answered";
}
