/**
 * Checks that a running member reacts in time. It must tell a leader of an older term that the term is over, answer its pending callers
 * after it loses leadership, send appends to a follower that is behind, and adopt the commit index that election messages carry. Each
 * pending reaction is a `Due`.
 */
import type { EntryId, Envelope, Membership, Msg, NodeId } from "@aether/raft/internal/types";
import type { Running, SimNode } from "./node.ts";
import type { Process } from "../world/world.ts";
import { hold } from "../checks/violation.ts";

/** A due must be paid within this many checks that find the member running and its disk idle. */
const pollsMax = 8;
/** A member that leads no more tells its callers within 2 s of its own clock, which may run 30 % slow. */
const answerMs = 4_000;

interface Due {
  /** The checks that have been counted against it. */
  polls: number;
  /** True while the cause has occurred only once. The due is enforced only after the cause recurs, at least one check later. */
  once: boolean;
  /** Paid, or no reason any more. */
  readonly paid: () => boolean;
  readonly rule: string;
  readonly why: () => string;
}

export interface OpenCall {
  readonly by: Process;
  readonly since: number;
  readonly type: string;
  /** Asked of the member itself, which sends it on to nobody. */
  readonly direct: boolean;
}

const isMember = ({ voters, outgoing, learners }: Membership, id: NodeId): boolean =>
  [voters, outgoing, learners].some((ids) => ids.includes(id));

type OfElection = Extract<Msg, { t: "vote" | "preVote" | "voteResp" | "preVoteResp" }>;
const isOfElection = (m: Msg): m is OfElection =>
  m.t === "vote" || m.t === "preVote" || m.t === "voteResp" || m.t === "preVoteResp";

export class LivenessCheck {
  /** By process; who dies owes nothing. */
  readonly #due = new WeakMap<object, Map<string, Due>>();
  /** Since when each process has been seen to run and not to lead. */
  readonly #following = new WeakMap<object, number>();

  /** Sees every message as it reaches a process that takes part. */
  arrives(node: SimNode, running: Running, { from, term, m }: Envelope): void {
    const { role } = running.store;
    if ((m.t === "app" || m.t === "hb") && term < role.term) this.#mustAnswerStaleLeader(node, running, from, term);
    // A candidate may be leader by the time it comes to this, if votes have come before it.
    const mayLead = role.state === "leader" || role.state === "candidate";
    if (isOfElection(m) && !mayLead) this.#mustKnow(node, running, from, m.commit);
    if (m.t === "hbResp" && role.state === "leader" && role.term === term) this.#mustAsk(node, running, from);
  }

  /**
   * Sees every message as it is sent. Any message pays the due to a leader of an older term, and an append pays that to a lagging follower.
   */
  sends(process: object | null | undefined, { to, m }: Envelope): void {
    const dues = process ? this.#due.get(process) : undefined;
    dues?.delete(`stale ${to}`);
    if (m.t === "app") dues?.delete(`ask ${to}`);
  }

  /** A new leader computes the commit index itself, so it need not adopt one from messages that arrived before it won. */
  leads(process: object | null): void {
    const dues = process === null ? undefined : this.#due.get(process);
    for (const name of dues?.keys() ?? []) if (name.startsWith("commit ")) dues?.delete(name);
  }

  /**
   * One check, which the simulation runs regularly. It counts against each member's dues, and finds callers that a former leader keeps
   * waiting.
   */
  poll(nodes: readonly SimNode[], calls: Iterable<OpenCall>, now: number): void {
    for (const node of nodes) {
      const { process, running } = node;
      if (process === null || running === null || process.paused) {
        if (process !== null) this.#following.delete(process);
        continue;
      }
      if (running.store.role.state === "leader") this.#following.delete(process);
      else if (!this.#following.has(process)) this.#following.set(process, now);
      if (!node.diskIsBusy) this.#count(process);
    }
    for (const { by, since, type, direct } of calls) {
      const following = this.#following.get(by);
      const late = by.alive && direct && following !== undefined && now - Math.max(since, following) > answerMs;
      hold(
        !late,
        "who leads no more leaves nobody waiting",
        () => `${by.name} owes ${type} of ${(since / 1000).toFixed(3)} s an answer`,
      );
    }
  }

  /**
   * A member must answer a leader of an older term, or that leader never learns of the newer one. Removed members are exempt: they are told
   * once, and then ignored.
   */
  #mustAnswerStaleLeader(node: SimNode, { member, driver }: Running, from: NodeId, term: number): void {
    if (!isMember(driver.status().membership, from)) return;
    const why = (): string => `member ${member} has heard ${from} of term ${term}, and says nothing`;
    // One answer is let go when the member's own term ends in the same turn.
    this.#owe(node, `stale ${from}`, {
      polls: 0,
      once: true,
      paid: () => false,
      rule: "a leader of an older term is told so",
      why,
    });
  }

  /** A leader that hears from a lagging follower must send it an append, or a lost acknowledgement would never be noticed. */
  #mustAsk(node: SimNode, { member, driver, storage }: Running, from: NodeId): void {
    const { last } = driver.status();
    const paid = (): boolean => {
      const { role, progress } = driver.status();
      const peer = progress.get(from);
      if (role.state !== "leader" || peer === undefined || peer.match >= last.index) return true;
      // One that lacks what is compacted is offered a snapshot instead, again and again.
      return peer.state === "snapshot" || peer.next < storage.view.first();
    };
    const why = (): string => `member ${member} hears ${from}, which has not confirmed ${last.index}, and asks nothing`;
    const rule = "a follower that is heard is asked for what it has not confirmed";
    // An append that asks the same may have left just before.
    if (!paid()) this.#owe(node, `ask ${from}`, { polls: 0, once: true, paid, rule, why });
  }

  /**
   * A member must adopt the commit index of an election message. Otherwise it may miss a membership change, and for ever ask an outdated
   * quorum, or never campaign because it takes itself for a learner.
   */
  #mustKnow(node: SimNode, { member, driver, storage }: Running, from: NodeId, { index, term }: EntryId): void {
    if (storage.view.term(index) !== term || !isMember(driver.status().membership, from)) return;
    const paid = (): boolean => driver.status().hard.commit >= index || driver.status().role.state === "leader";
    const why = (): string =>
      `member ${member} was told by ${from} that ${index}/${term} is committed, and knows of ${driver.status().hard.commit}`;
    this.#owe(node, `commit ${index}`, {
      polls: 0,
      once: false,
      paid,
      rule: "a commit is learned from who asks for votes, or is asked",
      why,
    });
  }

  /** Records a due. If its cause has recurred at least one check later, the count restarts, and the due is enforced from then on. */
  #owe({ process }: SimNode, name: string, due: Due): void {
    if (process === null) return;
    let dues = this.#due.get(process);
    if (dues === undefined) this.#due.set(process, (dues = new Map<string, Due>()));
    const known = dues.get(name);
    if (known === undefined) dues.set(name, due);
    else if (known.once && known.polls > 0) Object.assign(known, { polls: 0, once: false });
  }

  #count(process: object): void {
    const dues = this.#due.get(process);
    for (const [name, due] of dues ?? []) {
      due.polls += 1;
      if (due.paid()) dues?.delete(name);
      else hold(due.once || due.polls < pollsMax, due.rule, due.why);
    }
  }
}
