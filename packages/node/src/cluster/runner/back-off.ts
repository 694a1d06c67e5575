/** A wait that doubles with each failure, and ends with a success. */
export class BackOff {
  readonly #min: number;
  readonly #max: number;
  #wait = 0;
  #until = Number.NEGATIVE_INFINITY;

  /** Milliseconds. */
  constructor(min: number, max: number) {
    this.#min = min;
    this.#max = max;
  }

  failed(now: number): void {
    this.#wait = Math.min(this.#max, Math.max(this.#min, this.#wait * 2));
    this.#until = now + this.#wait;
  }

  done(): void {
    this.#wait = 0;
    this.#until = Number.NEGATIVE_INFINITY;
  }

  /** When the wait ends. */
  get until(): number {
    return this.#until;
  }

  over(now: number): boolean {
    return now >= this.#until;
  }
}
