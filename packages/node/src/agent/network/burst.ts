/**
 * Gathers the starts of a burst. They reach the network one by one, and each would cost a transaction of its own, which takes longer the
 * more instances the router has. A few starts are never held back.
 */
const gatherMs = 150;
const burst = { starts: 8, withinMs: 2_000 };

export class StartBurst {
  /** When the latest starts came, oldest first. */
  #times: readonly number[] = [];
  #gathering: Promise<void> | undefined;

  /** Resolves at once, or in a burst together with the other starts of the next moments. */
  async join(): Promise<void> {
    const now = performance.now();
    this.#times = [...this.#times.filter((time) => now - time < burst.withinMs), now].slice(-burst.starts);
    if (this.#times.length < burst.starts) return;
    this.#gathering ??= new Promise((resolve) => {
      setTimeout(() => {
        this.#gathering = undefined;
        resolve();
      }, gatherMs);
    });
    await this.#gathering;
  }
}
