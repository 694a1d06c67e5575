import type { Envelope, Membership, NodeId } from "@aether/raft/internal/types";
import { isQuorum } from "./history.ts";
import { hold } from "./violation.ts";

/**
 * Checks Raft's election rules on the messages of a run. A member asks for votes only after a quorum granted it pre-votes, or after the
 * leader transferred leadership to it; otherwise a false suspicion would depose a working leader. A leader has the votes of a quorum (of
 * both halves, in a joint membership). No member votes twice in a term. No member campaigns in the same term again after a restart, when its
 * log may be shorter than the one that got the votes.
 */
export class Candidacies {
  /** Who granted a pre-vote, by "candidate/term". */
  readonly #granted = new Map<string, Set<NodeId>>();
  /**
   * The memberships at the time a candidate asked for pre-votes, by "candidate/term". It asks for votes only once its new term is durable,
   * and on a slow disk the membership may have changed by then. Its pre-votes still count against the earlier one.
   */
  readonly #asked = new Map<string, readonly Membership[]>();
  /** Who was told to take over, as "candidate/term". */
  readonly #askedToTakeOver = new Set<string>();

  /** Who voted, by "candidate/term". */
  readonly #votes = new Map<string, Set<NodeId>>();
  /** Whom each member voted for, by "member/term", over all its restarts. */
  readonly #ballots = new Map<string, NodeId>();
  /** The process that asked for votes, by "candidate/term". */
  readonly #stood = new Map<string, unknown>();

  /**
   * Sees every message of the run as it is sent, and the process that sends it; `memberships` are those that may be in force at the
   * candidate.
   */
  sends({ from, to, term, m }: Envelope, memberships: () => readonly Membership[], process: unknown = null): void {
    if (m.t === "timeoutNow") this.#askedToTakeOver.add(`${to}/${term + 1}`);
    else if (m.t === "preVote") this.#asked.set(`${from}/${term}`, memberships());
    else if (m.t === "preVoteResp" && m.granted) {
      const name = `${to}/${term}`;
      const granted = this.#granted.get(name) ?? new Set([to]);
      this.#granted.set(name, granted.add(from));
    } else if (m.t === "voteResp" && m.granted) {
      const name = `${to}/${term}`;
      const votes = this.#votes.get(name) ?? new Set([to]);
      this.#votes.set(name, votes.add(from));
      const ballot = `${from}/${term}`;
      const earlier = this.#ballots.get(ballot) ?? to;
      hold(earlier === to, "one vote a term", () => `member ${from} votes for ${earlier} and for ${to} in term ${term}`);
      this.#ballots.set(ballot, to);
    } else if (m.t === "vote") {
      const granted = this.#granted.get(`${from}/${term}`) ?? new Set([from]);
      const chosen = m.transfer
        ? this.#askedToTakeOver.has(`${from}/${term}`)
        : [...memberships(), ...(this.#asked.get(`${from}/${term}`) ?? [])].some((membership) =>
            isQuorum(membership, (id) => granted.has(id)),
          );
      const why = (): string =>
        `member ${from} asks for votes in term ${term}, ${m.transfer ? "and nobody handed over to it" : `pre-voted by ${[...granted].join()} only`}`;
      hold(chosen, "a term begins with pre-votes or a transfer", why);
      const stood = this.#stood.get(`${from}/${term}`) ?? process;
      hold(
        stood === process,
        "nobody stands in a term twice",
        () => `member ${from} stands in term ${term} again after a restart`,
      );
      this.#stood.set(`${from}/${term}`, process);
    }
  }
  /** Member `id` becomes leader of `term`. Its votes must be a quorum of `membership`, the one in force there, not of a pending one. */
  leads(id: NodeId, term: number, membership: Membership): void {
    const votes = this.#votes.get(`${id}/${term}`) ?? new Set([id]);
    const why = (): string => {
      const { voters, outgoing } = membership;
      return `member ${id} leads term ${term} by the votes of ${[...votes].join()}; voters ${voters.join()} outgoing ${outgoing.join()}`;
    };
    hold(
      isQuorum(membership, (one) => votes.has(one)),
      "a leader has the votes of a quorum",
      why,
    );
  }
}
