/**
 * Decides what a received message does, in this order. "A3" and the like are rules of packages/raft/README.md.
 * 1. A malformed message is counted, and changes nothing else.
 * 2. Removals hold in every term: the notice that this member is removed is obeyed, and a removed sender is ignored.
 * 3. Commits hold in every term too, so the commit index in an election's message is taken before the terms are compared.
 * 4. A higher term makes this member a follower of that term, with three exceptions (`meetHigherTerm`). A lower term gets at most an answer.
 * 5. A message of the present term is handled by this member's role. Requests for votes are answered in every role.
 *
 * The types `Envelope` and `Msg` are released, so their short names stay: an envelope's `m` is the message, and a message's `t` is its
 * type. "app" is an append, "hb" a heartbeat, "snapOffer" the offer of a snapshot, and "…Resp" the response to such a message.
 * A "preVote" asks whether a vote would be granted in the next term, and changes neither a term nor a vote.
 *
 * Every message passes through this file, so the dispatch itself allocates nothing.
 */
import { type Envelope, type Msg, type NodeId } from "../types.ts";
import { campaign, committedEntry, hearsLeader, learnCommit, onVoteRequest, onVoteResponse } from "./election.ts";
import { malformed } from "./malformed.ts";
import { answerRemoved, onRemoved } from "./membership.ts";
import { onReadIndex, onReadIndexResp, readPosition } from "./reads.ts";
import { onAppend, onAppendResponse, onHeartbeat, onHeartbeatResponse } from "./replication.ts";
import { becomeFollower, noteLeader } from "./roles.ts";
import { onSnapOffer } from "./snapshot.ts";
import type { RaftState } from "./state.ts";

type VoteRequest = Extract<Msg, { t: "vote" | "preVote" }>;
type VoteResponse = Extract<Msg, { t: "voteResp" | "preVoteResp" }>;

const unknownLeader: NodeId = 0;

/** Handles one message from a peer, or from this member to itself. */
export function receive(raft: RaftState, envelope: Envelope): void {
  if (malformed(envelope, raft.id)) {
    raft.rejectedMessages++;
    return;
  }
  const { from, term, m: message } = envelope;
  if (message.t === "removed") {
    // This member becomes a follower, and never campaigns again.
    onRemoved(raft);
    return;
  }
  // `answerRemoved` is true for a sender that an applied change has removed. Only its first message is answered, with "removed".
  if (from !== raft.id && answerRemoved(raft, from)) return;

  // A member that has missed the commit of a membership change could wait for the wrong quorum for ever.
  // `learnCommit` takes the commit only if this member does not lead, and holds that very entry.
  if (isVoteRequest(message) || isVoteResponse(message)) learnCommit(raft, message.commit);

  if (term > raft.term && meetHigherTerm(raft, envelope) === "finished") return;
  if (term < raft.term) {
    answerLowerTerm(raft, envelope);
    return;
  }

  if (isVoteRequest(message)) onVoteRequest(raft, from, term, message);
  else if (raft.state === "leader") receiveAsLeader(raft, from, message);
  else receiveAsFollowerOrCandidate(raft, envelope);
}

/** After "term-adopted" the message is one of the present term, and is still to be handled. After "finished" nothing more is done with it. */
function meetHigherTerm(raft: RaftState, { from, term, m: message }: Envelope): "term-adopted" | "finished" {
  // A member that was cut off must not depose a working leader. So a candidate gets no answer from a leader, or from a member that has heard
  // one within the election timeout (`hearsLeader`, which needs the option `checkQuorum`). `transfer` says that the leader is handing over.
  if (isVoteRequest(message) && !message.transfer && hearsLeader(raft)) return "finished";

  // A pre-vote asks about a term that nobody has begun, so it is answered without raising this member's term.
  if (message.t === "preVote") {
    onVoteRequest(raft, from, term, message);
    return "finished";
  }

  // A granted pre-vote carries the term that was asked about, which has not begun either. A refused pre-vote carries the voter's real term.
  if (message.t === "preVoteResp" && message.granted) {
    const answersPresentRound = raft.state === "preCandidate" && term === raft.term + 1;
    if (answersPresentRound) onVoteResponse(raft, from, true);
    return "finished";
  }

  becomeFollower(raft, term, isFromLeader(message) ? from : unknownLeader);
  return "term-adopted";
}

/** Tells two kinds of sender that their term is over: each answer carries this member's term. Every other old message is dropped in silence. */
function answerLowerTerm(raft: RaftState, { from, m: message }: Envelope): void {
  if (message.t === "preVote") {
    raft.send(from, { t: "preVoteResp", granted: false, commit: committedEntry(raft) });
    return;
  }
  // With either option, this member's requests for votes do not raise the term of a working leader. Without this answer, a member with a
  // higher term that never wins an election would stay deaf to that leader for ever. The product has both options on.
  const mustTellLeader = raft.options.checkQuorum || raft.options.preVote;
  const isAppendOrHeartbeat = message.t === "app" || message.t === "hb";
  if (isAppendOrHeartbeat && mustTellLeader) raft.send(from, { t: "appResp", index: 0, reject: null });
}

/** A leader acts on forwarded reads, and on the responses to its appends and heartbeats. Other types, such as late votes, are dropped. */
function receiveAsLeader(raft: RaftState, from: NodeId, message: Msg): void {
  if (isFromLeader(message)) {
    // A second leader of this term breaks rule A4, so `noteLeader` throws `Broken`, and the process must end.
    noteLeader(raft, from);
    return;
  }
  if (message.t === "readIndex") {
    onReadIndex(raft, from, message.key);
    return;
  }
  // The tracker knows the voters and learners. A response from anybody else is dropped, and not counted.
  const peer = raft.tracker.find(from);
  if (peer === undefined) return;
  if (acknowledgesUnsent(raft, message)) {
    raft.rejectedMessages++;
    return;
  }
  if (message.t === "appResp") onAppendResponse(raft, peer, message);
  else if (message.t === "hbResp") onHeartbeatResponse(raft, peer, message.readPos);
}

function receiveAsFollowerOrCandidate(raft: RaftState, { from, term, m: message }: Envelope): void {
  if (isFromLeader(message)) {
    // A candidate or pre-candidate gives up, because this term has its leader.
    if (raft.state !== "follower") becomeFollower(raft, term, from);
    // `noteLeader` throws `Broken` if another member is known to have led this term.
    noteLeader(raft, from);
    raft.electionElapsed = 0;
    raft.leader = from;
  }
  switch (message.t) {
    case "app":
      onAppend(raft, from, message);
      break;
    case "hb":
      onHeartbeat(raft, from, message);
      break;
    case "snapOffer":
      onSnapOffer(raft, from, message.meta);
      break;
    case "voteResp":
      if (raft.state === "candidate") onVoteResponse(raft, from, message.granted);
      break;
    case "preVoteResp":
      // A grant for the present round carries the next term, and `meetHigherTerm` counts it. A grant with this term answers an earlier round.
      if (raft.state === "preCandidate" && !message.granted) onVoteResponse(raft, from, false);
      break;
    case "timeoutNow":
      // The leader hands over. A follower that may lead asks for votes at once, without a pre-vote.
      if (raft.state === "follower") campaign(raft, "transfer");
      break;
    case "readIndexResp":
      if (from === raft.leader) onReadIndexResp(raft, message.key, message.index);
      break;
    default:
      // "appResp", "hbResp" and "readIndex" are meant for a leader, and are dropped.
      break;
  }
}

/** The part of rule A3 that needs the leader's state: nobody can acknowledge an entry or a read that this leader does not have. */
function acknowledgesUnsent(raft: RaftState, message: Msg): boolean {
  if (message.t === "appResp") return message.reject === null && message.index > raft.log.lastIndex();
  return message.t === "hbResp" && message.readPos > readPosition(raft);
}

/** These types prove that their sender leads the message's term. */
function isFromLeader(message: Msg): boolean {
  return message.t === "app" || message.t === "hb" || message.t === "snapOffer";
}

function isVoteRequest(message: Msg): message is VoteRequest {
  return message.t === "vote" || message.t === "preVote";
}

function isVoteResponse(message: Msg): message is VoteResponse {
  return message.t === "voteResp" || message.t === "preVoteResp";
}
