/**
 * Exponential back-off: `firstMs`, doubled so many times, and at most `maxMs`. Jitter is the caller's to multiply in, because how much of a
 * wait may be left to chance depends on what waits: a lease must not run out meanwhile.
 */
export const backoffMs = (firstMs: number, doublings: number, maxMs = Infinity): number =>
  Math.min(maxMs, firstMs * 2 ** doublings);
