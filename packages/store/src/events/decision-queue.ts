/**
 * Spreads a long decision, such as that of a large apply, over several turns of the event loop, so that heartbeats and reads pass.
 *
 * Commands that arrive meanwhile wait behind it in their order. So nothing is proposed between two steps, and the rule reads one state
 * from its first step to its last: an entry that commits meanwhile only moves its rows from the overlay to the applied ones.
 */
import type { Steps } from "@aether/core/internal/kernel/steps";
import { Broken } from "@aether/raft/internal/errors";
import type { StoreTiming } from "../types.ts";

export interface QueuedDecision {
  /** Only its last step proposes or answers. */
  readonly steps: Steps<void>;
  /** Called in place of the remaining steps. */
  readonly onCancelled: () => void;
  readonly onThrown: (error: unknown) => void;
}

const sliceMs = 10;

export class DecisionQueue {
  private readonly timing: Pick<StoreTiming, "now" | "immediate">;
  private readonly waiting: QueuedDecision[] = [];
  private readonly cancelled: QueuedDecision[] = [];
  private isScheduled = false;

  constructor(timing: Pick<StoreTiming, "now" | "immediate">) {
    this.timing = timing;
  }

  get length(): number {
    return this.waiting.length;
  }

  /** A decision that need not wait begins at once, and a short one ends before this returns. */
  add(decision: QueuedDecision): void {
    if (this.waiting.push(decision) === 1) this.runSlice();
  }

  /** Their callers are told by {@link notify}, because the store may be applying entries now. */
  cancel(): void {
    this.cancelled.push(...this.waiting.splice(0));
  }

  notify(): void {
    while (this.cancelled.length > 0) this.cancelled.shift()?.onCancelled();
  }

  private runSlice(): void {
    const endsAt = this.timing.now() + sliceMs;
    while (this.waiting.length > 0 && this.timing.now() < endsAt) this.step();
    if (this.waiting.length === 0 || this.isScheduled) return;
    this.isScheduled = true;
    this.timing.immediate(() => {
      this.isScheduled = false;
      this.runSlice();
    });
  }

  private step(): void {
    const decision = this.waiting.shift() as QueuedDecision;
    try {
      if (decision.steps.next().done !== true) this.waiting.unshift(decision);
    } catch (error) {
      if (error instanceof Broken) throw error;
      decision.onThrown(error);
    }
  }
}
