/** Loads files ahead of an update or a move, and tries again until that works or is no longer wanted. */
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import type { WorkPorts } from "./ports.ts";
import { reasonOf } from "./record.ts";
import type { LoadOrder } from "@aether/core/internal/workloads/successor/view-key";

const retryMs = 5_000;
const retryMsMax = 300_000;

type Ports = Pick<WorkPorts, "clock" | "onChange">;
type Load = (id: string, order: LoadOrder, signal: AbortSignal) => Promise<void>;

/** No further attempt can succeed. */
export class FinalFault extends Error {}

interface Result {
  readonly order: LoadOrder;
  readonly fault: string | null;
  readonly isFinal?: true;
}

interface Attempts {
  readonly order: LoadOrder;
  readonly abort: AbortController;
  cancelRetry?: () => void;
}

/** Nothing of it is stored: the next agent loads again, and finds the files there. */
export class Loads {
  /** How the latest attempt has ended, for each order that is still wanted. */
  readonly results = new Map<string, Result>();
  readonly #ports: Ports;
  readonly #load: Load;
  readonly #attempts = new Map<string, Attempts>();

  constructor(ports: Ports, load: Load) {
    this.#ports = ports;
    this.#load = load;
  }

  /** An order replaces one with the same id and another index. */
  obey(orders: ReadonlyMap<string, LoadOrder>): void {
    for (const [id, attempts] of this.#attempts) {
      const order = orders.get(id);
      if (order !== undefined && order.index === attempts.order.index) continue;
      attempts.abort.abort();
      attempts.cancelRetry?.();
      this.#attempts.delete(id);
      this.results.delete(id);
    }
    for (const [id, order] of orders) {
      if (this.#attempts.has(id)) continue;
      const attempts = { order, abort: new AbortController() };
      this.#attempts.set(id, attempts);
      void this.#attempt(id, attempts, 0);
    }
  }

  async #attempt(id: string, attempts: Attempts, failures: number): Promise<void> {
    const { order, abort } = attempts;
    const result = await this.#load(id, order, abort.signal).then(
      (): Result => ({ order, fault: null }),
      (error: unknown): Result => ({ order, fault: reasonOf(error), ...(error instanceof FinalFault && { isFinal: true }) }),
    );
    if (abort.signal.aborted) return;
    this.results.set(id, result);
    if (result.fault !== null && result.isFinal !== true) {
      const retry = (): void => void this.#attempt(id, attempts, failures + 1);
      attempts.cancelRetry = this.#ports.clock.after(backoffMs(retryMs, failures, retryMsMax), retry);
    }
    this.#ports.onChange();
  }
}
