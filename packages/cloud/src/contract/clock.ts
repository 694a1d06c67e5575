import { pause, systemTimer } from "@aether/system/internal/wait";

/** Time and chance of everything in this package that waits, so that a test can bring its own. */
export interface Clock {
  /** Unix milliseconds. */
  readonly now: () => number;
  /** Rejects with the signal's reason when it is aborted. */
  readonly sleep: (ms: number, signal: AbortSignal) => Promise<void>;
}

/** Uniform in [0, 1). */
export type Random = () => number;

export const systemClock: Clock = { now: () => Date.now(), sleep: (ms, signal) => pause(systemTimer, ms, signal) };
