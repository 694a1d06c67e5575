import type { Clock } from "@aether/raft/internal/types";

/** Node runs a timer with a longer delay at once. */
const delayMsMax = 2 ** 31 - 1;

/** One timer that keeps the earliest of the times that it is set to. */
export class Alarm {
  readonly #clock: Clock;
  readonly #ring: () => void;
  #at = Infinity;
  #cancel: (() => void) | null = null;

  constructor(clock: Clock, ring: () => void) {
    this.#clock = clock;
    this.#ring = ring;
  }

  get isSet(): boolean {
    return this.#cancel !== null;
  }

  /** Also true if its time has come, and it has not rung yet. */
  isDueWithin(ms: number): boolean {
    return this.#at <= this.#clock.now() + ms;
  }

  /** `Infinity` changes nothing. */
  within(ms: number): void {
    const at = this.#clock.now() + ms;
    if (at >= this.#at) return;
    this.clear();
    this.#at = at;
    this.#cancel = this.#clock.after(Math.min(delayMsMax, Math.max(1, Math.ceil(ms))), () => {
      this.clear();
      this.#ring();
    });
  }

  clear(): void {
    this.#cancel?.();
    this.#at = Infinity;
    this.#cancel = null;
  }
}
