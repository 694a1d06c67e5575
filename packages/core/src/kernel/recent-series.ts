/** A few figures over the last day, in memory: two hours in steps of 10 s, and the day in steps of 5 min. It loads no Schema. */
const tiers = [
  { stepMs: 10_000, steps: 720 },
  { stepMs: 300_000, steps: 288 },
] as const;

/** A value that was measured over a longer time says too little about its single steps. */
const spanMsMax = 60_000;

export type Column = readonly (number | null)[];

const tierOf = (lastMs: number): 0 | 1 => (lastMs <= tiers[0].stepMs * tiers[0].steps ? 0 : 1);

/** The steps of the last `lastMs`, as far as they are kept. The last one holds `now`. */
export function recentTimes(now: number, lastMs: number): { readonly stepMs: number; readonly times: readonly number[] } {
  const { stepMs, steps } = tiers[tierOf(lastMs)];
  const length = Math.min(steps, Math.max(1, Math.ceil(lastMs / stepMs)));
  const last = Math.floor(now / stepMs);
  return { stepMs, times: Array.from({ length }, (_, at) => (last - length + 1 + at) * stepMs) };
}

/** 4 KB for each figure. */
export class RecentSeries {
  readonly #width: number;
  /** A ring of steps for each tier. NaN: unknown. `counts`: how many values the mean of each figure in the step `last` has. */
  readonly #rings: readonly { readonly values: Float32Array; readonly counts: Uint16Array; last: number }[];

  constructor(width: number) {
    this.#width = width;
    this.#rings = tiers.map(({ steps }) => ({
      values: new Float32Array(steps * width).fill(Number.NaN),
      counts: new Uint16Array(width),
      last: -1,
    }));
  }

  /** Values that were measured from `since` until `at`. They also fill the steps that had no measurement in that time. */
  add(since: number, at: number, values: Column): void {
    for (const [tier, ring] of this.#rings.entries()) {
      const { stepMs, steps } = tiers[tier]!;
      const step = Math.floor(at / stepMs);
      const firstFilled = at - since > spanMsMax ? step : Math.min(step, Math.floor(since / stepMs) + 1);
      // After a jump of the clock, in either direction, nothing that is kept lies where it belongs.
      if (step < ring.last - 1 || step - ring.last > steps) {
        ring.values.fill(Number.NaN);
        ring.last = firstFilled - 1;
      }
      while (ring.last < step) {
        const offset = this.#offsetOf(++ring.last, steps);
        ring.counts.fill(0);
        for (let column = 0; column < this.#width; column++)
          ring.values[offset + column] = (ring.last >= firstFilled ? values[column] : null) ?? Number.NaN;
      }
      const offset = this.#offsetOf(ring.last, steps);
      for (const [column, value] of values.entries()) {
        if (value === null) continue;
        const count = ++ring.counts[column]!;
        const mean = ring.values[offset + column]!;
        ring.values[offset + column] = count === 1 ? value : mean + (value - mean) / count;
      }
    }
  }

  /** A column for each figure, with a mean for each of `recentTimes(now, lastMs)`. */
  read(now: number, lastMs: number): readonly Column[] {
    const { values, last } = this.#rings[tierOf(lastMs)]!;
    const { stepMs, steps } = tiers[tierOf(lastMs)];
    const wanted = recentTimes(now, lastMs).times.map((time) => time / stepMs);
    return Array.from({ length: this.#width }, (_, column) =>
      wanted.map((step) => {
        const value = step > last || step <= last - steps ? Number.NaN : values[this.#offsetOf(step, steps) + column]!;
        return Number.isNaN(value) ? null : Math.round(100 * value) / 100;
      }),
    );
  }

  /** A monotonic clock begins near 0, so a step may be negative. */
  #offsetOf(step: number, steps: number): number {
    return (((step % steps) + steps) % steps) * this.#width;
  }
}
