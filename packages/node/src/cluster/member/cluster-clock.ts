/**
 * The time that a leader gives to entries: that of the voters' median clock. A clock that is wrong, or is set while the member runs, does not
 * carry the log away with it: times in the log never go back, so one wrong hour would stay in it for an hour.
 */
import type { NodeId } from "@aether/raft/internal/types";

/** Clocks that are no further apart agree. */
export const clockToleranceMs = 1_000;

export interface ClockPorts {
  /** Unix milliseconds; may be set at any time. */
  readonly wall: () => number;
  /** Milliseconds that only go forward. */
  readonly steady: () => number;
}

/** What both showed at one moment. */
export type ClockReading = { readonly [Clock in keyof ClockPorts]: number };

const ownClocks: ClockPorts = { wall: () => Date.now(), steady: () => performance.now() };

export const readClocks = (ports = ownClocks): ClockReading => ({ wall: ports.wall(), steady: ports.steady() });

export class ClusterClock {
  readonly #ports: ClockPorts;
  /** What has to be added to this computer's clock. */
  #correction = 0;
  #lastEvaluated: ClockReading;
  #offMs: number | null = null;
  #accurateMembers: ReadonlySet<NodeId> = new Set();

  constructor(ports = ownClocks) {
    this.#ports = ports;
    this.#lastEvaluated = readClocks(ports);
  }

  /** Unix milliseconds. A clock that was set since the last {@link judge} is not followed before the others have been heard. */
  readonly now = (): number => {
    const wall = this.#ports.wall();
    const expected = this.#lastEvaluated.wall + (this.#ports.steady() - this.#lastEvaluated.steady);
    return Math.round((Math.abs(wall - expected) > clockToleranceMs ? expected : wall) + this.#correction);
  };

  /** How far this computer's clock is ahead of the median of the voters' clocks, within the tolerance 0; null when no majority agrees. */
  get offMs(): number | null {
    return this.#offMs;
  }

  /** Voters whose clocks agree with the median. */
  get sound(): ReadonlySet<NodeId> {
    return this.#accurateMembers;
  }

  /**
   * `offsets`: how far each member's clock is ahead of this one, for those that were heard. Without a majority that agrees nobody can say which
   * clock is right, and what was held right before goes on.
   *
   * `compared`: this computer's clocks as the others were compared with them. Its clock may have been set since, and the offsets say nothing of that.
   */
  judge(self: NodeId, voters: readonly NodeId[], offsets: ReadonlyMap<NodeId, number>, compared = readClocks(this.#ports)): void {
    const known = voters.flatMap((voter) => {
      const offset = voter === self ? 0 : offsets.get(voter);
      return offset === undefined ? [] : [{ voter, offset }];
    });
    const median = known.map(({ offset }) => offset).toSorted((a, b) => a - b)[Math.floor((known.length - 1) / 2)] ?? 0;
    const agreeing = known.filter(({ offset }) => Math.abs(offset - median) <= clockToleranceMs);
    // A member that does not vote yet goes by itself.
    const isConclusive = voters.length === 0 || !voters.includes(self) || agreeing.length > voters.length / 2;
    this.#accurateMembers = new Set(isConclusive ? agreeing.map(({ voter }) => voter) : []);
    this.#offMs = isConclusive ? (Math.abs(median) > clockToleranceMs ? -median : 0) : null;
    if (!isConclusive) return;
    this.#correction = Math.abs(median) > clockToleranceMs ? median : 0;
    this.#lastEvaluated = compared;
  }
}
