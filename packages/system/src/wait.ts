/** Waiting for something that announces nothing, such as a file, a process or another program's state. */

/** An agent's clock, which the simulator replaces. `after` returns the canceller. */
export interface Timer {
  after(ms: number, run: () => void): () => void;
}

export interface Polling<Seen> {
  /** Default: what the probe has seen is truthy. */
  readonly isDone?: (seen: Seen) => boolean;
  /** The shortest pause, for a probe that is costly. Default: 10 ms. */
  readonly everyMs?: number;
  readonly signal?: AbortSignal | undefined;
}

export const systemTimer: Timer = {
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
};

/**
 * Probes at once, and again until it is done or the time is over. Resolves with what the last probe has seen. The pause grows to a
 * twentieth of the time waited, and to 500 ms at most: on a slow host the probes would take the processor from what is awaited.
 */
export async function waitUntil<Seen>(
  probe: () => Seen | Promise<Seen>,
  withinMs: number,
  { isDone = Boolean, everyMs = 10, signal }: Polling<Seen> = {},
): Promise<Seen> {
  const began = performance.now();
  for (;;) {
    const seen = await probe();
    const waitedMs = performance.now() - began;
    if (isDone(seen) || waitedMs >= withinMs) return seen;
    await pause(systemTimer, Math.max(everyMs, Math.min(500, waitedMs / 20)), signal);
  }
}

/** Rejects with the signal's reason when that is aborted. */
export function pause(timer: Timer, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      cancel();
      reject(signal?.reason as Error);
    };
    const cancel = timer.after(ms, () => {
      signal?.removeEventListener("abort", abort);
      resolve();
    });
    signal?.addEventListener("abort", abort, { once: true });
  });
}
