/**
 * Which of a service's failed requests belong to its present failure. Errors are those of an earlier one if:
 *
 * - they began while a service that it may need was down, and were counted before that service was back;
 * - or a request has succeeded after them, and all requests have failed since.
 */
import type { CountedRequests } from "../health/failed-requests.ts";
import type { EndedOutage } from "./ended-outages.ts";

/** Errors that are dated `at`, and have come at some time between `from` and `until`. */
export interface Errors {
  readonly at: number;
  readonly from: number;
  readonly until: number;
}

export type ErrorRun =
  | { readonly state: "lasting"; readonly at: number }
  | { readonly state: "ended"; readonly outage: EndedOutage };

export interface ErrorRecord {
  /** At least one. */
  readonly errors: readonly Errors[];
  readonly outages: readonly EndedOutage[];
  /** For so long after an outage, errors still belong to it. */
  readonly settleMs: number;
  readonly lastSuccessAt: number | undefined;
}

export function findErrorRun({ errors, outages, settleMs, lastSuccessAt = -Infinity }: ErrorRecord): ErrorRun {
  const afterSuccess = errors.filter(({ from }) => from > lastSuccessAt);
  let run = afterSuccess.length > 0 ? afterSuccess : errors;
  for (const outage of outages) {
    if (run.some(({ until }) => until < outage.from)) continue;
    if (run.every(({ from }) => from < outage.until + settleMs)) return { state: "ended", outage };
    run = run.filter(({ from }) => from >= outage.until);
  }
  return { state: "lasting", at: Math.min(...run.map(({ at }) => at)) };
}

/** The time of the last counted success, if every request after it has failed. `counts` are newest first. */
export function findLastSuccess(counts: readonly CountedRequests[]): number | undefined {
  const newest = counts.find(({ traffic }) => traffic.errors < traffic.requests);
  return newest?.traffic.errors === 0 ? newest.since : undefined;
}
