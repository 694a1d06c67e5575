/** The arithmetic of counters. It loads no Schema, so agents and proxies stay small. */
import type { Traffic } from "./traffic-shape.ts";
import { latencyBoundsMs } from "./latency.ts";

export const trafficTopic = "traffic";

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
