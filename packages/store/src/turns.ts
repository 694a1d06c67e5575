/**
 * Shares the event loop between long reads and everything else. All readers together get one time slice in each turn of the loop, in
 * the order of their asking. More readers make each other slower; they do not delay heartbeats and writes any further.
 */
import { eventLoop } from "./timing.ts";
import type { StoreTiming } from "./types.ts";

/** Between two small steps of work: `if (turns.due) await turns.next()`. */
export class Turns {
  private readonly timing: Pick<StoreTiming, "now" | "immediate">;
  private readonly waiting: (() => void)[] = [];
  private readonly sliceMs: number;
  private sliceEnds = Number.NEGATIVE_INFINITY;

  constructor(timing: Pick<StoreTiming, "now" | "immediate">, sliceMs = 2) {
    this.timing = timing;
    this.sliceMs = sliceMs;
  }

  /** The current slice is used up. */
  get due(): boolean {
    return this.timing.now() >= this.sliceEnds;
  }

  /** Resolves when the caller's slice begins. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      if (this.waiting.push(resolve) === 1) this.schedule();
    });
  }

  /** Runs a generator that yields between its steps, and resolves with what it returns. */
  async run<A>(steps: Generator<void, A, undefined>): Promise<A> {
    for (;;) {
      if (this.due) await this.next();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  private schedule(): void {
    this.timing.immediate(() => {
      this.sliceEnds = this.timing.now() + this.sliceMs;
      this.waiting.shift()?.();
      if (this.waiting.length > 0) this.schedule();
    });
  }
}

/** Of this process's event loop. */
export const readTurns = new Turns(eventLoop);
/** A large plan is a second of work, and a person waits for it. In slices of 2 ms, a busy member would take ten times as long. */
export const planTurns = new Turns(eventLoop, 10);
