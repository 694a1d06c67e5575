/**
 * Decides whether a message makes no sense, whatever the state of its receiver (rule A3 of packages/raft/README.md). A peer must not be able
 * to bring a member down, so every incoming message is checked before any of it is believed. `receive` counts a malformed message and drops it.
 *
 * The envelope is checked first, then the body by its type. A message of an old term, or from an unknown member, is not malformed: only the
 * receiver's state can tell that.
 *
 * The types `Envelope` and `Msg` are released, so their short names stay: an envelope's `m` is the message, and a message's `t` is its
 * type. "app" is an append, "hb" a heartbeat, "snapOffer" the offer of a snapshot, and "…Resp" the response to such a message.
 */
import type { EntryId, Envelope, Membership, Msg, NodeId, SnapMeta, Term } from "../types.ts";
import { membershipDefect } from "./confchange.ts";
import { checkSlice } from "./slice.ts";

const maxNodeId = 0xffff_ffff;

/** `self` is the id of the receiving member. */
export function malformed(envelope: Envelope, self: NodeId): boolean {
  const { from, to, term, m: message } = envelope;
  if (to !== self || !isNodeId(from)) return true;
  if (!Number.isSafeInteger(term) || term < 1) return true;
  // This member has made the body of such a message itself, so only the type is checked.
  if (from === self) return !isSentToSelf(message);
  return !isValidBody(message, term);
}

/** A member sends itself only its own vote and the acknowledgement of its own entries, so that these count only once they are durable. */
function isSentToSelf(message: Msg): boolean {
  return message.t === "appResp" || message.t === "voteResp" || message.t === "preVoteResp";
}

/** `term` is the envelope's. */
function isValidBody(message: Msg, term: Term): boolean {
  switch (message.t) {
    case "app":
      // `checkSlice` gives null if `prev` is a position, the entries follow it without a gap, and their terms neither fall nor exceed `term`.
      // An append may have no entries, and its commit index may lie beyond them.
      return isCount(message.commit) && message.prev.term <= term && checkSlice(term, message.prev, message.entries) === null;
    case "appResp":
      // The hint of a rejection names an entry of the follower's log. Its term is not compared with the envelope's.
      return isCount(message.index) && (message.reject === null || isPosition(message.reject.hint));
    case "hb":
      return isCount(message.commit) && isCount(message.readPos);
    case "hbResp":
      return isCount(message.readPos);
    case "vote":
    case "preVote":
      return isPositionUpToTerm(message.last, term) && isPositionUpToTerm(message.commit, term);
    case "voteResp":
    case "preVoteResp":
      return typeof message.granted === "boolean" && isPositionUpToTerm(message.commit, term);
    case "snapOffer":
      return isValidSnapshot(message.meta, term);
    case "readIndex":
      return isCount(message.key);
    case "readIndexResp":
      return isCount(message.key) && isCount(message.index);
    case "timeoutNow":
    case "removed":
      // These two types have no fields.
      return true;
    default:
      return false;
  }
}

/** A snapshot covers at least the first entry. Its digest is not checked here. */
function isValidSnapshot({ id, bytes, membership }: SnapMeta, term: Term): boolean {
  return isPositionUpToTerm(id, term) && id.index >= 1 && isCount(bytes) && isValidMembership(membership);
}

/** `outgoing` are the old voters during a joint change, and `learnersNext` those of them that become learners. */
function isValidMembership(membership: Membership): boolean {
  const { voters, outgoing, learners, learnersNext } = membership;
  if (voters.length === 0) return false;
  if (![voters, outgoing, learners, learnersNext].every(isListOfDistinctIds)) return false;
  // The lists must also fit each other: no learner is a voter, each of `learnersNext` is an outgoing voter only, and only a joint membership
  // has `autoLeave`.
  return membershipDefect(membership) === null;
}

function isListOfDistinctIds(ids: readonly NodeId[]): boolean {
  return ids.every(isNodeId) && new Set(ids).size === ids.length;
}

/** A sender cannot know of an entry from a later term than that of its own message. */
function isPositionUpToTerm(id: EntryId, term: Term): boolean {
  return isPosition(id) && id.term <= term;
}

/** Index 0 with term 0 is a position, too: that of the empty log. */
function isPosition(id: EntryId): boolean {
  return isCount(id.index) && isCount(id.term);
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** The id 0 means "no member". */
function isNodeId(value: number): boolean {
  return Number.isInteger(value) && value >= 1 && value <= maxNodeId;
}
