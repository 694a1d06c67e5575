/** A service's load, second by second, and its means over a window. */

/** The load of all instances together, so it does not depend on how many there are. */
export interface Sample {
  readonly at: number;
  /** Since the sample before. */
  readonly spanMs: number;
  /** Instances that get work. */
  readonly ready: number;
  /** In CPU reservations of one instance. */
  readonly cpu: number;
  /** Requests in flight or waiting at the entrances. */
  readonly open: number;
  /** Counts. `slow`: above the policy's latency. */
  readonly requests: number;
  readonly errors: number;
  readonly slow: number;
  /** Says whose figures are missing from this sample, or is null. The other numbers are then a lower bound. */
  readonly missing: string | null;
}

export interface Summary extends Pick<Sample, "ready" | "cpu" | "open" | "requests" | "errors" | "slow"> {
  readonly windowMs: number;
  /** Requests a second. */
  readonly rate: number;
  readonly readyMin: number;
  /** Samples cover at least 95 % of the window. */
  readonly isFull: boolean;
  /** The window is full, and at least 80 % of its sampled time has no missing figures. */
  readonly isKnown: boolean;
}

/** `samples`: oldest first. `ready`, `cpu` and `open` become means, and counts sums. */
export function summarise(samples: readonly Sample[], now: number, windowMs: number): Summary {
  let ms = 0;
  let knownMs = 0;
  let ready = 0;
  let readyMin = Infinity;
  let cpu = 0;
  let open = 0;
  let requests = 0;
  let errors = 0;
  let slow = 0;
  for (let at = samples.length - 1; at >= 0; at--) {
    const sample = samples[at];
    if (sample === undefined || sample.at <= now - windowMs) break;
    ms += sample.spanMs;
    if (sample.missing === null) knownMs += sample.spanMs;
    ready += sample.ready * sample.spanMs;
    readyMin = Math.min(readyMin, sample.ready);
    cpu += sample.cpu * sample.spanMs;
    open += sample.open * sample.spanMs;
    requests += sample.requests;
    errors += sample.errors;
    slow += sample.slow;
  }
  const per = Math.max(1, ms);
  const isFull = ms >= 0.95 * windowMs;
  return {
    windowMs,
    ready: ready / per,
    readyMin: ms === 0 ? 0 : readyMin,
    cpu: cpu / per,
    open: open / per,
    rate: (1_000 * requests) / per,
    requests,
    errors,
    slow,
    isFull,
    isKnown: isFull && knownMs >= 0.8 * ms,
  };
}
