/** Limits the work of one controller in one turn of the event loop, so that Raft and requests are served while it deals with many rows. */
import type { Clock } from "@aether/raft/internal/types";

const sliceMs = 10;

export class Slices {
  readonly #timers: Pick<Clock, "now" | "immediate">;
  #spentMs = 0;
  #next: Promise<void> | undefined;

  constructor(timers: Pick<Clock, "now" | "immediate">) {
    this.#timers = timers;
  }

  get isUsedUp(): boolean {
    return this.#spentMs >= sliceMs;
  }

  /** Runs `work` at once, and counts its time. */
  spend<A>(work: () => A): A {
    const began = this.#timers.now();
    const result = work();
    this.#spentMs += this.#timers.now() - began;
    return result;
  }

  /** Resolves in the next turn, with a new slice. */
  next(): Promise<void> {
    return (this.#next ??= new Promise((resolve) => {
      this.#timers.immediate(() => {
        this.#spentMs = 0;
        this.#next = undefined;
        resolve();
      });
    }));
  }
}
