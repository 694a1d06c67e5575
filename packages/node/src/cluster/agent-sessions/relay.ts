/** Reports the heartbeats of this member's agents to the leader in one message, and passes the leader's confirmation back to them. */
import type { Confirmation, SessionPorts } from "./ports.ts";
import type { Session } from "./session.ts";

interface Round extends Confirmation {
  readonly beats: readonly (readonly [Session, number])[];
}

/** Older rounds confirm heartbeats that their agents no longer wait for. */
const roundsMax = 5;
/** Each confirmation is a system call. Hundreds in one turn of the event loop would hold up commits and views, so a round leaves in slices. */
const slices = { sizeMin: 32, countMax: 16, gapMs: 10 };

export class Relay {
  readonly #reportToLeader: SessionPorts["notifyLeader"];
  readonly #timers: SessionPorts["timers"];
  readonly #name: string;
  readonly #confirm: (session: Session, n: number, granted: boolean) => void;
  /** The number of each session's unconfirmed heartbeat. It is reported again until a leader answers, so that an election ends no session. */
  readonly #beats = new Map<Session, number>();
  /** Reports that the leader has confirmed at an index which the agents' views have not reached yet. */
  #rounds: readonly Round[] = [];
  #viewed: number;
  /** {@link Confirmation.unsure}, as the leader said last. */
  isUnsure = false;

  constructor(p: SessionPorts, confirm: (session: Session, n: number, granted: boolean) => void) {
    this.#reportToLeader = p.notifyLeader;
    this.#timers = p.timers;
    this.#name = p.relay;
    this.#viewed = p.store.applied;
    this.#confirm = confirm;
  }

  heard(session: Session, n: number): void {
    this.#beats.set(session, n);
  }

  forget(session: Session): void {
    this.#beats.delete(session);
  }

  async notify(): Promise<void> {
    const beats = [...this.#beats];
    const unfit = new Set(beats.flatMap(([{ name, fault }]) => (fault === undefined ? [] : [name])));
    const names = beats.map(([{ name }]) => name).filter((name) => !unfit.has(name));
    const confirmation = await this.#reportToLeader({ relay: this.#name, names });
    if (confirmation === null) return;
    this.isUnsure = confirmation.unsure === true;
    this.#rounds = [...this.#rounds, { index: confirmation.index, withheld: [...confirmation.withheld, ...unfit], beats }].slice(
      -roundsMax,
    );
    this.viewed(this.#viewed);
  }

  /** All agents have been sent what changed up to this index. */
  viewed(index: number): void {
    this.#viewed = index;
    if (this.#rounds.length === 0) return;
    const reached = this.#rounds.filter((round) => round.index <= index);
    this.#rounds = this.#rounds.filter((round) => !reached.includes(round));
    for (const { beats, withheld } of reached) this.#confirmFrom(0, beats, new Set(withheld));
  }

  #confirmFrom(start: number, beats: Round["beats"], withheld: ReadonlySet<string>): void {
    const end = start + Math.max(slices.sizeMin, Math.ceil(beats.length / slices.countMax));
    for (const [session, n] of beats.slice(start, end)) {
      if (this.#beats.get(session) !== n) continue;
      this.#beats.delete(session);
      this.#confirm(session, n, !withheld.has(session.name));
    }
    if (end < beats.length) this.#timers.after(slices.gapMs, () => this.#confirmFrom(end, beats, withheld));
  }
}
