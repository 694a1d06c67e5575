/** The buckets in which proxies count how long answers take. */

/** `latency[i]` counts answers that began within `latencyBoundsMs[i]`, and later than the bound before. The last counts the rest. */
export const latencyBoundsMs = [
  1, 2, 3, 5, 7, 10, 15, 20, 30, 50, 75, 100, 150, 200, 300, 500, 750, 1_000, 1_500, 2_000, 3_000, 5_000, 10_000, 30_000,
] as const;

export function latencyBucket(ms: number): number {
  const at = latencyBoundsMs.findIndex((bound) => ms <= bound);
  return at < 0 ? latencyBoundsMs.length : at;
}
