/** Holds a task back while the source of its secrets is away. That is no fault of the workload, and costs it no restart. */
import type { Task } from "../runtime/runtime.ts";
import type { SecretOutage, WorkPorts } from "./ports.ts";
import { reasonOf } from "./record.ts";

const pauseMs = { first: 250, last: 5_000 };

export class SecretWait {
  readonly #ports: WorkPorts;
  readonly #onWait: (why: string, retryInMs: number) => void;
  #outage: (SecretOutage & { readonly pauseMs: number; readonly until: number }) | null = null;

  constructor(ports: WorkPorts, onWait: (why: string, retryInMs: number) => void) {
    this.#ports = ports;
    this.#onWait = onWait;
  }

  /** Whether the task has its secrets. It fetches them, unless that has only just failed. With `any`, the values that it had last will do. */
  async has(task: Task, wanted: "newest" | "any"): Promise<boolean> {
    const { clock, secrets } = this.#ports;
    if (this.#outage === null || this.#outage.until <= clock.now()) {
      const outage = (await secrets?.fetchSecrets(task)) ?? null;
      const pause = Math.min(pauseMs.last, this.#outage === null ? pauseMs.first : 2 * this.#outage.pauseMs);
      this.#outage = outage && { ...outage, pauseMs: pause, until: clock.now() + pause };
    }
    if (this.#outage === null || (wanted === "any" && this.#outage.hasCopy)) return true;
    this.#onWait(reasonOf(this.#outage.why), Math.ceil(this.#outage.until - clock.now()));
    return false;
  }
}
