/** A pause of a loop that ends early when there is news. News between two pauses ends the next one at once. */
import { addAbortListener } from "node:events";

export class Alarm {
  #hasRung = false;
  #wake: (() => void) | undefined;

  ring(): void {
    this.#hasRung = true;
    this.#wake?.();
  }

  /** It never rejects. */
  async pause(ms: number, signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, this.#hasRung ? 0 : ms).unref();
    const listener = addAbortListener(signal, () => resolve());
    this.#wake = resolve;
    await promise;
    this.#hasRung = false;
    clearTimeout(timer);
    listener[Symbol.dispose]();
  }
}
