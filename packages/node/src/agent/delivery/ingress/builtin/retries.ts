/** The built-in proxy's retries for one request or connection. */
import { retriesMax } from "../own-paths.ts";
import type { Pool, Target, Use } from "./pool.ts";
import type { Destination } from "./router.ts";

const retryPauseMs = 1_000;

/** Takes an instance from the pool, and another when that one fails. When all have failed, it goes on to the fallback side's pool. */
export class Attempts implements Use {
  readonly what: Use["what"];
  readonly failed = new Set<Target>();
  readonly cut: () => void;
  pool: Pool;
  #fallback: Pool | undefined;
  readonly #attempt: (target: Target | null) => void;
  #target: Target | null = null;
  #retries = 0;
  #pause: NodeJS.Timeout | undefined;
  isOver = false;

  constructor({ pool, fallback }: Destination, what: Use["what"], attempt: (target: Target | null) => void, cut: () => void) {
    this.pool = pool;
    this.#fallback = fallback;
    this.what = what;
    this.#attempt = attempt;
    this.cut = cut;
  }

  begin = (target: Target | null): void => {
    this.#target = target;
    if (target !== null && this.failed.has(target)) this.#pause = setTimeout(this.#attempt, retryPauseMs, target);
    else this.#attempt(target);
  };

  /** False when the retries are used up. */
  retry(isAtFault: boolean): boolean {
    if (this.isOver || this.#target === null || this.#retries++ >= retriesMax) return false;
    if (isAtFault) this.failed.add(this.#target);
    this.pool.release(this, this.#target);
    if (this.#fallback !== undefined && !this.pool.hasUntried(this)) {
      // The fallback will serve the visitor. Count an error for this side, so that the deployment's verdict still sees the failure.
      this.pool.count(true);
      this.pool = this.#fallback;
      this.#fallback = undefined;
    }
    this.#target = null;
    this.pool.acquire(this);
    return true;
  }

  end(): void {
    this.isOver = true;
    clearTimeout(this.#pause);
    this.pool.release(this, this.#target);
  }
}
