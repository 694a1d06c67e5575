/**
 * A release that delays every answer has both slow answers and requests that still wait. The verdict names the slow answers if it can.
 * It cannot if a busy machine has made the stable side's 95th percentile longer than the delay, or if too few answers have arrived.
 * The verdict's own counts tell which case it was, so they allow one reason.
 */
import assert from "node:assert/strict";
import type { DeploymentShown } from "@aether/core/internal/delivery/application/shapes";
import { hasTooManySlow } from "@aether/core/internal/delivery/deployment/canary-analysis";
import { slowFaultMs } from "./site.ts";

export function assertSlowReason({ reason, judgement }: Pick<DeploymentShown, "reason" | "judgement">): void {
  assert.ok(judgement !== null, reason);
  const { candidate, slowMs } = judgement;
  const counts = `${reason}: ${JSON.stringify(judgement)}`;
  assert.ok((candidate.p95Ms ?? 0) >= slowFaultMs, `the entrances have not measured the delay; ${counts}`);
  if (hasTooManySlow(candidate)) {
    assert.ok(reason.endsWith(`${candidate.slow} of ${candidate.requests} requests took over ${slowMs} ms`), counts);
    return;
  }
  assert.match(reason, /requests have got no answer$/, counts);
  const isStableSlower = slowMs === null || slowMs > slowFaultMs;
  const hasTooFewAnswers = !hasTooManySlow({ ...candidate, slow: candidate.requests });
  assert.ok(isStableSlower || hasTooFewAnswers, `the delayed answers were not counted as slow; ${counts}`);
}
