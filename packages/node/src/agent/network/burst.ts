/**
 * Gathers the starts of a burst. They reach the network one by one, and each would cost a transaction of its own, which takes longer the
 * more instances the router has. A few starts are never held back.
 */
import { startsMax } from "../workloads/tasks/supervisor.ts";

const gatherMs = 150;
const burst = { starts: 8, withinMs: 2_000 };

export class StartBurst {
  /** When the latest starts came, oldest first. */
  #times: readonly number[] = [];
  readonly #waiting: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;

  /** Resolves at once, or in a burst together with the other starts of the next moments. */
  async join(): Promise<void> {
    const now = performance.now();
    this.#times = [...this.#times.filter((time) => now - time < burst.withinMs), now].slice(-burst.starts);
    if (this.#times.length < burst.starts) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.push(resolve);
    // Each holds one of the node's slots for starts. Once all are held, no other start can come.
    if (this.#waiting.length === startsMax) this.#release();
    else this.#timer ??= setTimeout(() => this.#release(), gatherMs);
    await promise;
  }

  #release(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
