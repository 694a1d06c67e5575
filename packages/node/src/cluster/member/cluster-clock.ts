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
  /** Whether the time that it follows was chosen among the clocks of a quorum. */
  #isSettled = false;
  #offMs: number | null = null;
  #accurateMembers: ReadonlySet<NodeId> = new Set();

  constructor(ports = ownClocks) {
    this.#ports = ports;
    this.#lastEvaluated = readClocks(ports);
  }

  /** Unix milliseconds. A clock that was set since the last {@link judge} is not followed before the others have been heard. */
  readonly now = (): number => this.#timeAt(readClocks(this.#ports));

  /**
   * How far this computer's clock is ahead of the cluster's time, within the tolerance 0. It is null when no majority agrees, unless this
   * member follows another clock than its own.
   */
  get offMs(): number | null {
    return this.#offMs;
  }

  /** Voters whose clocks agree with the cluster's time. */
  get sound(): ReadonlySet<NodeId> {
    return this.#accurateMembers;
  }

  /**
   * Takes in one round of comparisons. The first rule that applies decides:
   * 1. A majority of the voters agrees: their median counts. A member that does not vote yet follows the voters that it hears.
   * 2. This member has settled on a time before: that time goes on, because nobody can say which clock is right.
   * 3. It has just started: the clock that is nearest to the log's time counts. A time that is too early only makes due times wait, while
   *    one that is too late deletes what was to be kept, and stays in the log.
   *
   * `offsets`: how far each member's clock is ahead of this one, for those that were heard.
   * `compared`: this computer's clocks as the others were compared with them. Its clock may have been set since, and the offsets say nothing of that.
   * `logAt`: the time of the newest entry that this member has applied.
   */
  evaluate(
    self: NodeId,
    voters: readonly NodeId[],
    offsets: ReadonlyMap<NodeId, number>,
    compared = readClocks(this.#ports),
    logAt = 0,
  ): void {
    const known = voters.flatMap((voter) => {
      const offset = voter === self ? 0 : offsets.get(voter);
      return offset === undefined ? [] : [{ voter, offset }];
    });
    const agreeingWith = (time: number): readonly NodeId[] =>
      known.filter(({ offset }) => Math.abs(offset - time) <= clockToleranceMs).map(({ voter }) => voter);
    const median = known.map(({ offset }) => offset).toSorted((a, b) => a - b)[Math.floor((known.length - 1) / 2)] ?? 0;
    const hasMajority = agreeingWith(median).length > voters.length / 2;
    const followsVoters = !voters.includes(self) && (known.length > 0 || offsets.size === 0);
    if (hasMajority || followsVoters) {
      this.#follow(median, compared);
      this.#isSettled = hasMajority;
      this.#accurateMembers = new Set(agreeingWith(median));
      this.#offMs = this.#correction === 0 ? 0 : -this.#correction;
      return;
    }
    if (!this.#isSettled && offsets.size > 0) {
      this.#follow(nearestTo(logAt - compared.wall, [0, ...offsets.values()]), compared);
      // Fewer members than a quorum may all be wrong alike, so the choice is made again when more are heard.
      this.#isSettled = known.length > voters.length / 2;
    }
    const followedOffset = this.#timeAt(compared) - compared.wall;
    const isOff = offsets.size > 0 && Math.abs(followedOffset) > clockToleranceMs;
    this.#accurateMembers = new Set(isOff ? agreeingWith(followedOffset) : []);
    this.#offMs = isOff ? -followedOffset : null;
  }

  #follow(offset: number, compared: ClockReading): void {
    this.#correction = Math.abs(offset) > clockToleranceMs ? offset : 0;
    this.#lastEvaluated = compared;
  }

  #timeAt({ wall, steady }: ClockReading): number {
    const expected = this.#lastEvaluated.wall + (steady - this.#lastEvaluated.steady);
    const wasSet = Math.abs(wall - expected) > clockToleranceMs;
    return Math.round((wasSet ? expected : wall) + this.#correction);
  }
}

const nearestTo = (target: number, values: readonly number[]): number =>
  values.reduce((nearest, value) => (Math.abs(value - target) < Math.abs(nearest - target) ? value : nearest));
