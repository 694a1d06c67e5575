/**
 * Spreads a long decision, such as that of a large apply, over several turns of the event loop, so that heartbeats and reads pass.
 *
 * Commands that arrive meanwhile wait behind it. So nothing is proposed between two steps, and the rule reads one state
 * from its first step to its last: an entry that commits meanwhile only moves its rows from the overlay to the applied ones.
 *
 * Each caller's commands keep their order. Those of members and agents go first, and clients take turns, so that a flood of long decisions
 * delays a fence by only one of them.
 */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import { isClusterItself, type Identity } from "@aether/core/internal/kernel/event";
import type { Steps } from "@aether/core/internal/kernel/steps";
import { Broken } from "@aether/raft/internal/errors";
import { eventLoop } from "../timing.ts";
import type { EventStoreOptions, StoreTiming } from "../types.ts";

export interface QueuedDecision {
  readonly command: string;
  readonly actor: Identity;
  /** Only its last step proposes or answers. */
  readonly steps: Steps<void>;
  /** Called in place of the remaining steps. */
  readonly refuse: (rejection: Rejection) => void;
}

const sliceMs = 10;
const clusterItself = "cluster";

const callerOf = (actor: Identity): string => (isClusterItself(actor) ? clusterItself : `${actor.role}:${actor.name}`);

export class DecisionQueue {
  private readonly timing: Pick<StoreTiming, "now" | "immediate">;
  private readonly onFailed: EventStoreOptions["onFailed"];
  /** The decision that is between two of its steps. */
  private begun: QueuedDecision | undefined;
  /** By caller. The one that was served longest ago stands first. */
  private readonly waiting = new Map<string, QueuedDecision[]>();
  private waitingCount = 0;
  private readonly cancelled: QueuedDecision[] = [];
  private isScheduled = false;

  constructor({ timing = eventLoop, onFailed }: EventStoreOptions) {
    this.timing = timing;
    this.onFailed = onFailed;
  }

  get length(): number {
    return this.waitingCount + (this.begun === undefined ? 0 : 1);
  }

  /** A decision that need not wait begins at once, and a short one ends before this returns. */
  add(decision: QueuedDecision): void {
    this.waiting.getOrInsert(callerOf(decision.actor), []).push(decision);
    this.waitingCount++;
    if (this.length === 1) this.runSlice();
  }

  /** Their callers are told by {@link refuseCancelled}, because the store may be applying entries now. */
  cancel(): void {
    while (this.length > 0) this.cancelled.push(this.takeNext());
  }

  refuseCancelled(rejection: Rejection): void {
    while (this.cancelled.length > 0) this.cancelled.shift()?.refuse(rejection);
  }

  private runSlice(): void {
    const endsAt = this.timing.now() + sliceMs;
    while (this.length > 0 && this.timing.now() < endsAt) this.step();
    if (this.length === 0 || this.isScheduled) return;
    this.isScheduled = true;
    this.timing.immediate(() => {
      this.isScheduled = false;
      this.runSlice();
    });
  }

  private takeNext(): QueuedDecision {
    const { begun } = this;
    this.begun = undefined;
    if (begun !== undefined) return begun;
    const caller = this.waiting.has(clusterItself) ? clusterItself : (this.waiting.keys().next().value as string);
    const ofCaller = this.waiting.get(caller) as QueuedDecision[];
    this.waiting.delete(caller);
    if (ofCaller.length > 1) this.waiting.set(caller, ofCaller);
    this.waitingCount--;
    return ofCaller.shift() as QueuedDecision;
  }

  private step(): void {
    const decision = this.takeNext();
    try {
      if (decision.steps.next().done !== true) this.begun = decision;
    } catch (error) {
      if (error instanceof Broken) throw error;
      this.onFailed?.(decision.command, error);
      // Clients and followers know this reason, and do not send the command again.
      decision.refuse(reject("conflict", `${decision.command} failed inside the leader`, "see why: aether node logs LEADER"));
    }
  }
}
