/**
 * Spreads a long decision, such as that of a large apply, over several turns of the event loop, so that heartbeats and reads pass.
 *
 * Commands that arrive meanwhile wait behind it in their order. So nothing is proposed between two steps, and the rule reads one state
 * from its first step to its last: an entry that commits meanwhile only moves its rows from the overlay to the applied ones.
 */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Steps } from "@aether/core/internal/kernel/steps";
import { Broken } from "@aether/raft/internal/errors";
import { eventLoop } from "../timing.ts";
import type { EventStoreOptions, StoreTiming } from "../types.ts";

export interface QueuedDecision {
  readonly command: string;
  /** Only its last step proposes or answers. */
  readonly steps: Steps<void>;
  /** Called in place of the remaining steps. */
  readonly refuse: (rejection: Rejection) => void;
}

const sliceMs = 10;

export class DecisionQueue {
  private readonly timing: Pick<StoreTiming, "now" | "immediate">;
  private readonly onFailed: EventStoreOptions["onFailed"];
  private readonly waiting: QueuedDecision[] = [];
  private readonly cancelled: QueuedDecision[] = [];
  private isScheduled = false;

  constructor({ timing = eventLoop, onFailed }: EventStoreOptions) {
    this.timing = timing;
    this.onFailed = onFailed;
  }

  get length(): number {
    return this.waiting.length;
  }

  /** A decision that need not wait begins at once, and a short one ends before this returns. */
  add(decision: QueuedDecision): void {
    if (this.waiting.push(decision) === 1) this.runSlice();
  }

  /** Their callers are told by {@link refuseCancelled}, because the store may be applying entries now. */
  cancel(): void {
    this.cancelled.push(...this.waiting.splice(0));
  }

  refuseCancelled(rejection: Rejection): void {
    while (this.cancelled.length > 0) this.cancelled.shift()?.refuse(rejection);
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
      this.onFailed?.(decision.command, error);
      // Clients and followers know this reason, and do not send the command again.
      decision.refuse(reject("conflict", `${decision.command} failed inside the leader`, "see why: aether node logs LEADER"));
    }
  }
}
