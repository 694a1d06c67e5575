/** The instances that a service has needed, minute by minute, for a day and the window before it. */

export const minuteMs = 60_000;
export const windowMinutes = 120;
export const horizonMinutes = 15;
export const dayMinutes = 1_440;
export const historyMinutes = windowMinutes + dayMinutes + horizonMinutes;

export const minuteOf = (at: number): number => Math.floor(at / minuteMs);

/** `needs[i]` is of the minute `from + i`, counted from 1970. Null: not known. */
export interface Series {
  readonly from: number;
  readonly needs: readonly (number | null)[];
}

/** So many minutes of a window may be unknown, as after a restart. */
const gapsMax = 15;

/** A cap, because the figures come from agents and could be anything. */
const needMax = 1_000_000;

export class History {
  readonly #needs = new Map<number, number>();
  #newest = 0;

  get newest(): number {
    return this.#newest;
  }

  get(minute: number): number | undefined {
    return this.#needs.get(minute);
  }

  set(minute: number, need: number): void {
    this.#needs.set(minute, Math.round(1_000 * Math.min(need, needMax)) / 1_000);
    this.#newest = Math.max(this.#newest, minute);
    if (this.#needs.size > historyMinutes + windowMinutes)
      for (const each of this.#needs.keys())
        if (each <= minute - historyMinutes || each > minute + historyMinutes) this.#needs.delete(each);
  }

  /** Up to and with the minute `to`. */
  series(from: number, to: number): Series {
    const first = Math.max(from, to + 1 - historyMinutes);
    return { from: first, needs: Array.from({ length: Math.max(0, to + 1 - first) }, (_, at) => this.get(first + at) ?? null) };
  }

  merge({ from, needs }: Series): void {
    for (const [at, need] of needs.entries()) if (need !== null) this.set(from + at, need);
  }

  /** The two hours that end with this minute, which must be known. A gap takes the value after it. */
  window(minute: number): Float32Array | undefined {
    const window = new Float32Array(windowMinutes);
    let gaps = 0;
    let later = this.get(minute);
    for (let back = 0; back < windowMinutes; back++) {
      const need = this.get(minute - back);
      if (later === undefined || (need === undefined && ++gaps > gapsMax)) return undefined;
      later = need ?? later;
      window[windowMinutes - 1 - back] = later;
    }
    return window;
  }

  /** The highest need in the 15 minutes after this minute. Undefined unless most of them are known. */
  peakAfter(minute: number): number | undefined {
    const known = this.series(minute + 1, minute + horizonMinutes).needs.filter((need) => need !== null);
    return known.length > horizonMinutes / 2 ? Math.max(...known) : undefined;
  }
}
