/**
 * Passes Raft's status to core's membership rule (`reconcile`), and carries out the actions that the rule returns: commands, changes of the
 * voters and learners, and transfers of leadership. A learner is a member that gets the log and does not vote yet.
 */
import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import {
  emptyMemory,
  classifySilence,
  lostAfterMs,
  reconcile,
  type Action,
  type Memory,
  type MembershipFacts,
} from "@aether/core/internal/cluster/member/controller";
import type { CoreStatus, NodeId, RaftNode } from "@aether/raft/internal/types";
import type { Answer } from "@aether/store/internal/types";
import type { Log } from "../../base/process/log.ts";

export interface MembershipExecutorOptions {
  readonly node: string;
  readonly world: World;
  readonly raft: RaftNode;
  /** Milliseconds of silence that count against each member; null when this member does not lead. */
  readonly silenceOf: (members: readonly NodeId[]) => ReadonlyMap<NodeId, number> | null;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** Submits as this member. */
  readonly submit: (command: Command) => Promise<Answer>;
  readonly log: Log;
}

export interface MembershipExecutor {
  /** One pass. Resolves when its actions are done or refused; the next pass tries again. It reads no row while nothing changes. */
  poll(rowsChanged?: boolean): Promise<void>;
  /** Whether the last pass found nothing to do, and every member answering and lately heard. */
  readonly isCalm: boolean;
}

/** A member that has been silent for longer may soon be suspected. */
const calmSilenceMs = 500;
const changeMs = 10_000;
const transferMs = 5_000;

export function makeMembershipExecutor(o: MembershipExecutorOptions): MembershipExecutor {
  // What the rule carries from one pass to the next.
  let memory: Memory = emptyMemory;
  // The members that do not answer the leader's messages, each with the time since when.
  let unanswering = new Map<NodeId, number>();
  /** Summary of the facts of the last pass, if that found nothing to do. */
  let idleSummary: string | null = null;
  let areAllHeard = false;
  return {
    get isCalm() {
      return idleSummary !== null && areAllHeard;
    },
    poll: async (rowsChanged = true) => {
      if (rowsChanged) idleSummary = null;
      const status = o.raft.status();
      const silenceMs = o.silenceOf([...status.progress.keys()]);
      if (silenceMs === null || status.role.state !== "leader") return;
      const inactive = [...status.progress].filter(([id, { active }]) => id !== status.id && !active);
      unanswering = new Map(inactive.map(([id]) => [id, unanswering.get(id) ?? o.now()]));
      areAllHeard = inactive.length === 0 && [...silenceMs].every(([id, ms]) => id === status.id || ms < calmSilenceMs);
      const facts = toMembershipFacts(o.node, status, countUnanswering(silenceMs, unanswering, o.now()));
      const summary = summariseFacts(facts);
      if (summary === idleSummary) return;
      const next = reconcile(o.world, facts, memory);
      idleSummary = next.actions.length === 0 && facts.learners.length === 0 ? summary : null;
      memory = next.memory;
      await Promise.all(next.actions.map((action) => carryOut(o, action)));
    },
  };
}

/** All that decides whether the rule acts, unless a learner is catching up. */
const summariseFacts = ({ term, voters, learners, changing, progress, silenceMs }: MembershipFacts): string =>
  JSON.stringify([
    term,
    voters,
    learners,
    changing,
    [...progress].map(([id, { active }]) => [id, active, classifySilence(silenceMs.get(id) ?? 0)]),
  ]);

/**
 * A member that is heard but answers nothing is not receiving the leader's messages. It counts as suspected, so that no quorum relies on
 * it, but never as lost, because it is alive. `since`: when each was first seen not to answer.
 */
function countUnanswering(
  silenceMs: ReadonlyMap<NodeId, number>,
  since: ReadonlyMap<NodeId, number>,
  now: number,
): ReadonlyMap<NodeId, number> {
  const counted = [...silenceMs].map(([id, silence]) => {
    const unanswered = now - (since.get(id) ?? now);
    return [id, Math.max(silence, Math.min(unanswered, lostAfterMs - 1))] as const;
  });
  return new Map(counted);
}

/** Raft's status in the rule's words. */
export function toMembershipFacts(node: string, status: CoreStatus, silenceMs: ReadonlyMap<NodeId, number>): MembershipFacts {
  const { membership, transferee } = status;
  return {
    node,
    member: status.id,
    term: status.role.term,
    voters: membership.voters,
    learners: membership.learners,
    changing: membership.outgoing.length > 0 || transferee !== 0,
    last: status.last.index,
    progress: new Map([...status.progress].map(([id, { match, active }]) => [id, { match, active }])),
    silenceMs,
  };
}

async function carryOut(o: MembershipExecutorOptions, action: Action): Promise<void> {
  if (action.do === "command") return submit(o, action.command);
  const what =
    action.do === "transfer" ? `transfer to ${action.to}` : action.changes.map((c) => `${c.op} ${c.member}`).join(", ");
  try {
    if (action.do === "transfer") await o.raft.transfer(action.to, transferMs);
    else
      await o.raft.change(
        action.changes.map(({ op, member }) => ({ op, id: member })),
        new Uint8Array(),
        changeMs,
      );
    o.log.info("membership", { what, why: action.why });
  } catch (error) {
    if (!(error instanceof Error) || !refusals.has(error.name)) throw error;
    o.log.warn("membership-refused", { what, why: action.why, refused: error.message });
  }
}

/** The errors by which Raft refuses an action. They are only logged: the next pass tries again if the action is still due. */
const refusals = new Set(["ChangeRefused", "TransferFailed"]);

async function submit(o: MembershipExecutorOptions, command: Command): Promise<void> {
  const answer = await o.submit(command);
  if (!answer.ok) {
    const { reason, message } = answer.rejection;
    o.log.warn("command-refused", { command: command.type, id: command.id, reason, message });
  } else if (answer.changed) o.log.info("recorded", { command: command.type, id: command.id, index: answer.index });
}
