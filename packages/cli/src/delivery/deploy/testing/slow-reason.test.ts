import { expect, it } from "vitest";
import { evaluateCandidate } from "@aether/core/internal/delivery/deployment/canary-analysis";
import { latencyBucket, noTraffic } from "@aether/core/internal/delivery/routing/traffic";
import { slowFaultMs } from "./site.ts";
import { assertSlowReason } from "./slow-reason.ts";

const limits = { minRequests: 50, maxErrorRate: 100, maxLatencyMs: null, split: 5_000 };
const answered = (requests: number, ms: number) => ({
  ...noTraffic,
  requests,
  latency: noTraffic.latency.with(latencyBucket(ms), requests),
});
const slowReason = "50 of 50 requests took over 20 ms";
const hungReason = "50 of 100 requests have got no answer";

it.each([
  ["a quick stable side", 4, 50, slowReason, hungReason],
  ["a stalled stable side", 2_500, 50, hungReason, slowReason],
  ["few answers", 4, 5, "50 of 55 requests have got no answer", slowReason],
])("with %s the trial's slow release has one reason", (_, stableMs, answers, reason, otherReason) => {
  const candidate = { ...answered(answers, slowFaultMs + 5), waiting: 50 };
  const judgement = evaluateCandidate(answered(100, stableMs), candidate, limits);
  expect(judgement).toMatchObject({ verdict: "worse", why: reason });
  assertSlowReason({ reason, judgement });
  expect(() => assertSlowReason({ reason: otherReason, judgement })).toThrow(otherReason);
});
