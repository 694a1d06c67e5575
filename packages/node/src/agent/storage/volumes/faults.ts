/** What keeps this node from doing its part for a volume, for the agent's report. Without it the cause would be only in the agent's log. */
import type { Report } from "@aether/core/internal/cluster/agent/events";
import { volumeFaultsMax } from "@aether/core/internal/cluster/agent/fault-limit";
import type { AgentClock } from "../../ports.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";

type Step = "delete" | "arrange" | "reach" | "maintain";

/** Each step is tried again sooner than this. A fault that is not met again belongs to an order that has gone. */
const staleMs = 120_000;

export class VolumeFaults {
  readonly #clock: Pick<AgentClock, "now">;
  readonly #onChange: () => void;
  /** By step and volume. */
  readonly #faults = new Map<string, { readonly volume: string; readonly why: string; readonly metAt: number }>();

  constructor(clock: Pick<AgentClock, "now">, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get report(): NonNullable<Report["volumeFaults"]> {
    for (const [key, { metAt }] of this.#faults) if (this.#clock.now() - metAt > staleMs) this.#faults.delete(key);
    return Array.from(this.#faults.values(), ({ volume, why }) => ({ volume, why })).slice(0, volumeFaultsMax);
  }

  /** Passes the step's result on. Its failure is reported until the same step succeeds. */
  async watch<Result>(step: Step, volume: string, attempt: Promise<Result>): Promise<Result> {
    const key = `${step} ${volume}`;
    try {
      const result = await attempt;
      if (this.#faults.delete(key)) this.#onChange();
      return result;
    } catch (error) {
      const isNew = this.#faults.get(key)?.why !== reasonOf(error);
      this.#faults.set(key, { volume, why: reasonOf(error), metAt: this.#clock.now() });
      if (isNew) this.#onChange();
      throw error;
    }
  }
}
