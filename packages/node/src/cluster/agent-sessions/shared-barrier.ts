import type { Clock } from "@aether/raft/internal/types";

const gatherMs = 20;

/** One read barrier for all who ask within a moment, so that a storm of greetings is not a storm of quorum rounds. It begins after each has asked. */
export function sharedBarrier<T>(timers: Clock, barrier: (deadlineMs: number) => Promise<T>): (deadlineMs: number) => Promise<T> {
  let next: Promise<T> | null = null;
  return (deadlineMs) =>
    (next ??= new Promise((resolve) => {
      timers.after(gatherMs, () => {
        next = null;
        resolve(barrier(deadlineMs));
      });
    }));
}
