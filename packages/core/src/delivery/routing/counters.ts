/** The arithmetic of counters. It loads no Schema, so agents and proxies stay small. */
import type { Traffic } from "./traffic.ts";

export const trafficTopic = "traffic";

/** `latency[i]` counts answers that began within `latencyBoundsMs[i]`, and later than the bound before. The last counts the rest. */
export const latencyBoundsMs = [
  1, 2, 3, 5, 7, 10, 15, 20, 30, 50, 75, 100, 150, 200, 300, 500, 750, 1_000, 1_500, 2_000, 3_000, 5_000, 10_000, 30_000,
] as const;

export const noTraffic: Traffic = {
  requests: 0,
  errors: 0,
  latency: [...latencyBoundsMs, 0].map(() => 0),
  inFlight: 0,
  queued: 0,
};

/** `a` plus `times` × `b`. */
export const addTraffic = (a: Traffic, b: Traffic, times = 1): Traffic => ({
  requests: a.requests + times * b.requests,
  errors: a.errors + times * b.errors,
  latency: a.latency.map((count, at) => count + times * (b.latency[at] ?? 0)),
  inFlight: a.inFlight + times * b.inFlight,
  queued: a.queued + times * b.queued,
  ...((a.unanswered ?? b.unanswered) !== undefined && { unanswered: (a.unanswered ?? 0) + times * (b.unanswered ?? 0) }),
  ...((a.waiting ?? b.waiting) !== undefined && { waiting: (a.waiting ?? 0) + times * (b.waiting ?? 0) }),
});

export function latencyBucket(ms: number): number {
  const at = latencyBoundsMs.findIndex((bound) => ms <= bound);
  return at < 0 ? latencyBoundsMs.length : at;
}
