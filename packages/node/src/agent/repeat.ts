import { setTimeout as sleep } from "node:timers/promises";

/**
 * Runs `task` until `isOver`, and keeps no process alive. Between two runs it pauses for `pauseMs`, or for `restFactor` times as long as the
 * last run took if that is longer, but for at most 60 times `pauseMs`. `nextPauseMs` can replace `pauseMs` after each run.
 */
export async function repeat(
  pauseMs: number,
  restFactor: number,
  task: () => Promise<void>,
  isOver: () => boolean,
  nextPauseMs: () => number = () => pauseMs,
): Promise<void> {
  for (let tookMs = 0; ;) {
    await sleep(Math.min(60 * pauseMs, Math.max(nextPauseMs(), restFactor * tookMs)), undefined, { ref: false });
    if (isOver()) return;
    const began = performance.now();
    await task();
    tookMs = performance.now() - began;
  }
}
