/** Each change of a receipt is an event, and a fault's text may have a time or a port. So while a fault lasts, its text changes ever more seldom. */
const holdMs = { min: 10_000, max: 3_600_000 };

export class SteadyFault {
  readonly #onChange: () => void;
  #text: string | null = null;
  #holdMs = 0;
  #hold: NodeJS.Timeout | undefined;

  /** `onChange` is called when a text that was held back may be reported. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** What to report while `fault` is the present one. */
  choose(fault: string | null): string | null {
    if (fault === this.#text || (fault !== null && this.#hold !== undefined)) return this.#text;
    clearTimeout(this.#hold);
    this.#text = fault;
    this.#holdMs = fault === null ? 0 : Math.min(2 * this.#holdMs || holdMs.min, holdMs.max);
    this.#hold = fault === null ? undefined : setTimeout(() => this.#release(), this.#holdMs).unref();
    return fault;
  }

  #release(): void {
    this.#hold = undefined;
    this.#onChange();
  }
}
