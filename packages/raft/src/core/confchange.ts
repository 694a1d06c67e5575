/**
 * Pure functions that compute a changed membership. A change of more than one voter goes through a joint membership, in which every
 * decision needs a majority of the old voters (`outgoing`) and one of the new (`voters`). A learner gets the log, and does not vote.
 */
import type { Change, Membership, NodeId } from "../types.ts";

/** A changed membership, or why the change does not apply to the one given. */
export type Changed = Membership | { readonly reason: string };

export const emptyMembership: Membership = { voters: [], outgoing: [], learners: [], learnersNext: [], autoLeave: false };

export function isJoint(m: Membership): boolean {
  return m.outgoing.length > 0;
}

/** Whether `id` takes any part, including one that is on its way out of a joint membership. */
export function isMember(m: Membership, id: NodeId): boolean {
  return m.voters.includes(id) || m.outgoing.includes(id) || m.learners.includes(id);
}

/** Every id that takes part, ascending, each once. */
export function memberIds(m: Membership): NodeId[] {
  return [...new Set([...m.voters, ...m.outgoing, ...m.learners])].sort(ascending);
}

/** At most one voter differs afterwards: old and new majorities then overlap, so no joint step is needed. */
export function changeSimply(m: Membership, changes: readonly Change[]): Changed {
  if (isJoint(m)) return { reason: "a simple change while a joint one is under way" };
  const next = toMutable(m);
  edit(next, changes);
  if (next.voters.size === 0) return { reason: "no voter would be left" };
  if (votersThatDiffer(m.voters, next.voters) > 1) return { reason: "more than one voter changes without a joint step" };
  return finish(next);
}

/** The first voters of a cluster, put into an empty membership by entry 1 of its log; there is no older majority to overlap with. */
export function changeFromNothing(m: Membership, changes: readonly Change[]): Changed {
  if (memberIds(m).length > 0) return { reason: "the membership is not empty" };
  const next = toMutable(m);
  edit(next, changes);
  if (next.voters.size === 0) return { reason: "no voter would be left" };
  return finish(next);
}

/** Both the old majority (`outgoing`) and the new one decide until {@link leaveJoint}. */
export function enterJoint(m: Membership, autoLeave: boolean, changes: readonly Change[]): Changed {
  if (isJoint(m)) return { reason: "a joint change is under way already" };
  if (m.voters.length === 0) return { reason: "a membership without voters cannot become joint" };
  const next = toMutable(m);
  next.outgoing = new Set(m.voters);
  edit(next, changes);
  if (next.voters.size === 0) return { reason: "no voter would be left" };
  next.autoLeave = autoLeave;
  return finish(next);
}

/** The new majority alone decides from here; outgoing voters that were to become learners do so now. */
export function leaveJoint(m: Membership): Changed {
  if (!isJoint(m)) return { reason: "no joint change is under way" };
  const next = toMutable(m);
  for (const id of next.learnersNext) next.learners.add(id);
  next.learnersNext.clear();
  next.outgoing.clear();
  next.autoLeave = false;
  return finish(next);
}

/** Checks that a membership is valid (rule A11 in packages/raft/README.md): null when it is, else what is wrong. */
export function membershipDefect(m: Membership): string | null {
  if (m.learners.some((id) => m.voters.includes(id) || m.outgoing.includes(id))) return "a learner is also a voter";
  if (m.learnersNext.some((id) => !m.outgoing.includes(id))) return "a future learner is no outgoing voter";
  if (m.learnersNext.some((id) => m.voters.includes(id))) return "a future learner is an incoming voter";
  if (!isJoint(m) && m.autoLeave) return "nothing to leave by itself";
  if (isJoint(m) && m.voters.length === 0) return "a joint membership without incoming voters";
  return null;
}

interface MutableMembership {
  readonly voters: Set<NodeId>;
  outgoing: Set<NodeId>;
  readonly learners: Set<NodeId>;
  readonly learnersNext: Set<NodeId>;
  autoLeave: boolean;
}

function toMutable(m: Membership): MutableMembership {
  return {
    voters: new Set(m.voters),
    outgoing: new Set(m.outgoing),
    learners: new Set(m.learners),
    learnersNext: new Set(m.learnersNext),
    autoLeave: m.autoLeave,
  };
}

/** Applies the changes in order. The last branch is `addLearner`, which demotes a voter. Id 0 is "none" and changes nothing. */
function edit(next: MutableMembership, changes: readonly Change[]): void {
  for (const { op, id } of changes) {
    if (id === 0) continue;
    if (op === "addVoter") {
      next.learners.delete(id);
      next.learnersNext.delete(id);
      next.voters.add(id);
    } else if (op === "remove") {
      next.voters.delete(id);
      next.learners.delete(id);
      next.learnersNext.delete(id);
    } else if (!next.learners.has(id)) {
      next.voters.delete(id);
      // A voter of the outgoing majority stays one until the joint change is left, so it cannot be a learner yet.
      (next.outgoing.has(id) ? next.learnersNext : next.learners).add(id);
    }
  }
}

function finish(next: MutableMembership): Changed {
  const m: Membership = {
    voters: sorted(next.voters),
    outgoing: sorted(next.outgoing),
    learners: sorted(next.learners),
    learnersNext: sorted(next.learnersNext),
    autoLeave: next.autoLeave,
  };
  const defect = membershipDefect(m);
  return defect === null ? m : { reason: defect };
}

function votersThatDiffer(before: readonly NodeId[], after: ReadonlySet<NodeId>): number {
  const kept = before.filter((id) => after.has(id)).length;
  return before.length - kept + (after.size - kept);
}

function sorted(ids: ReadonlySet<NodeId>): NodeId[] {
  return [...ids].sort(ascending);
}

function ascending(a: number, b: number): number {
  return a - b;
}
