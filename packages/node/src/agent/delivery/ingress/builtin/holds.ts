/** The requests and connections that wait in the built-in proxy while their service restarts. */
import { heldRequestsMax } from "@aether/core/internal/delivery/routing/bounds";

type Release = (isOver: boolean) => void;

export class Holds {
  /** By routing. */
  readonly #waiting = new Map<string, Set<Release>>();

  /** Resolves with true when the routing's hold is over. False: it has taken too long, or too many wait. */
  async wait(routing: string, limitMs: number): Promise<boolean> {
    const waiting = this.#waiting.getOrInsertComputed(routing, () => new Set());
    if (waiting.size >= heldRequestsMax) return false;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const timer = setTimeout(resolve, limitMs, false);
    waiting.add(resolve);
    const isOver = await promise;
    waiting.delete(resolve);
    clearTimeout(timer);
    return isOver;
  }

  /** Releases what waits for any other routing. */
  keepOnly(held: ReadonlySet<string>): void {
    for (const [routing, waiting] of this.#waiting) {
      if (held.has(routing)) continue;
      this.#waiting.delete(routing);
      for (const release of waiting) release(true);
    }
  }
}
