/** Notices a worker thread whose run does not end. */
import type { Worker } from "node:worker_threads";

const checkMs = 500;

/**
 * The time that the worker has computed, or has had nothing to do: an endless loop adds to the first, and a promise that never settles to
 * the second. Waiting for a core adds to neither, so a soak can run at a low priority beside other work.
 */
async function readSpentMs(worker: Worker): Promise<number> {
  const { user, system } = await worker.cpuUsage();
  return (user + system) / 1_000 + worker.performance.eventLoopUtilization().idle;
}

/** Calls `onHang` once the worker has spent `limitMs` from now on. Returns the function that ends the watch. */
export function watchForHang(worker: Worker, limitMs: number, onHang: () => void): () => void {
  let spentAtStartMs: number | undefined;
  let isWatching = true;
  const stop = (): void => {
    isWatching = false;
    clearInterval(timer);
  };
  const evaluate = (spentMs: number): void => {
    spentAtStartMs ??= spentMs;
    if (!isWatching || spentMs - spentAtStartMs < limitMs) return;
    stop();
    onHang();
  };
  // A worker that has not started yet, or has ended, tells no times.
  const timer = setInterval(() => void readSpentMs(worker).then(evaluate, () => undefined), checkMs);
  return stop;
}
