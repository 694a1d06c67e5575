/** The rule that judges a candidate by its traffic (docs/internals/delivery/deployments.md). It only judges: `verdict-rules.ts` acts. */
import * as Schema from "effect/Schema";
import { Index, text } from "../../kernel/fields.ts";
import { whole, type Rollout } from "../release/rollout.ts";
import { latencyBoundsMs, latencyQuantileMs, type Traffic } from "../routing/traffic.ts";

export const Counts = Schema.Struct({
  requests: Index,
  errors: Index,
  /** Slower than the judgement's `slowMs`. */
  slow: Index,
  /** The upper bound of the 95th percentile's bucket. Null: no answers, or beyond the last bucket. */
  p95Ms: Schema.NullOr(Index),
});
export type Counts = typeof Counts.Type;

export const Judgement = Schema.Struct({
  verdict: Schema.Literals(["broken", "worse", "little-traffic", "stable-unhealthy", "fine"]),
  why: text(200),
  stable: Counts,
  candidate: Counts,
  slowMs: Schema.NullOr(Index),
});
export type Judgement = typeof Judgement.Type;

export interface Limits extends Pick<Rollout, "minRequests" | "maxErrorRate" | "maxLatencyMs"> {
  /** The candidate's share, and for how long the stage has lasted. */
  readonly split?: number | null;
  readonly elapsedMs?: number;
}

/** With fewer requests a side shows nothing. */
const requestsMin = 20;
const [brokenRate, soundRate, errorRateMin, slowRate] = [0.25, 0.05, 0.005, 0.1];
const [errorsMin, slowMin] = [5, 10];
/** Added to those of the stable side: how many requests wait at one moment is a small and unsteady number. */
const hungByChance = 2;
const chanceMax = 0.001;
/** A fresh process is slower by a few milliseconds, which nobody notices. */
const slowMsMin = 20;

/** Both tallies are of the same time and the same proxies. */
export function judge(stableTraffic: Traffic, candidateTraffic: Traffic, limits: Limits): Judgement {
  const compares = stableTraffic.requests >= requestsMin;
  const p95 = latencyQuantileMs(stableTraffic, 0.95);
  const slowMs = boundFrom(compares && p95 !== null ? Math.max(slowMsMin, p95) : limits.maxLatencyMs);
  const [stable, candidate] = [countsOf(stableTraffic, slowMs), countsOf(candidateTraffic, slowMs)];
  const { requests, errors, slow } = candidate;
  const stableRate = compares ? stable.errors / stable.requests : 0;
  const say = (verdict: Judgement["verdict"], why: string): Judgement => ({ verdict, why, stable, candidate, slowMs });

  const usual = compares ? `${rateText(stableRate)} on the stable side` : `a limit of ${rateText(limits.maxErrorRate / whole)}`;
  const failed = `${errors} of ${requests} requests failed, against ${usual}`;
  if (requests >= requestsMin && errors / requests >= brokenRate && stableRate < soundRate) return say("broken", failed);
  if (isUnlikely(errors, errorsMin, requests * (compares ? Math.max(errorRateMin, 2 * stableRate) : limits.maxErrorRate / whole)))
    return say("worse", failed);
  if (isUnlikely(slow, slowMin, requests * slowRate))
    return say("worse", `${slow} of ${requests} requests took over ${slowMs} ms`);
  const [hung, begun] = [hungOf(candidateTraffic), begunOf(candidateTraffic)];
  if (isUnlikely(hung, errorsMin, usuallyHung(stableTraffic, begun, limits)))
    return say("worse", `${hung} of ${begun} requests have got no answer`);
  if (requests < limits.minRequests)
    return say("little-traffic", `${requests} of the ${limits.minRequests} requests that it needs`);
  if (exceeds(stableTraffic, limits) && exceeds(candidateTraffic, limits))
    return say("stable-unhealthy", "both sides are beyond the blueprint's limits");
  return say("fine", `${errors} of ${requests} requests failed`);
}

/** A request that hangs has neither a status nor a latency, whether its client still waits or has given up. */
const hungOf = ({ unanswered = 0, waiting = 0 }: Traffic): number => unanswered + waiting;
const begunOf = (traffic: Traffic): number =>
  Math.max(traffic.requests, traffic.latency.reduce((sum, count) => sum + count, 0) + hungOf(traffic));

/** How many of the candidate's `begun` requests may have no answer. Long polls and visitors who leave are usual for some services. */
function usuallyHung(stable: Traffic, begun: number, { split, maxLatencyMs, elapsedMs = Infinity }: Limits): number {
  const share = (split ?? 0) / whole;
  // Without a stable side only `max_latency` says what is usual. Whatever came within that time may still wait.
  if (share === 1 || stable.requests < requestsMin)
    return maxLatencyMs === null ? begun : begun * (slowRate + maxLatencyMs / Math.max(1, elapsedMs));
  // The stable side also answers what it was sent before the stage, at a larger share. So its own count can be too high a base.
  const ratio = Math.max(begun / begunOf(stable), share / (1 - share));
  return Math.max(begun * errorRateMin, 2 * (hungOf(stable) + hungByChance) * ratio);
}

function exceeds(traffic: Traffic, { maxErrorRate, maxLatencyMs }: Limits): boolean {
  const { requests, errors, slow } = countsOf(traffic, boundFrom(maxLatencyMs));
  return isUnlikely(errors, errorsMin, (requests * maxErrorRate) / whole) || isUnlikely(slow, slowMin, requests * slowRate);
}

/** The histogram tells only which side of a bound an answer fell on. */
const boundFrom = (ms: number | null): number | null => latencyBoundsMs.find((bound) => bound >= (ms ?? Infinity)) ?? null;

function countsOf(traffic: Traffic, slowMs: number | null): Counts {
  const within = latencyBoundsMs.findIndex((bound) => bound === slowMs);
  const slow = within < 0 ? 0 : traffic.latency.slice(within + 1).reduce((sum, count) => sum + count, 0);
  const p95Ms = latencyQuantileMs(traffic, 0.95);
  return { requests: traffic.requests, errors: traffic.errors, slow, p95Ms: p95Ms === Infinity ? null : p95Ms };
}

const isUnlikely = (seen: number, least: number, mean: number): boolean =>
  seen >= least && seen > mean && poissonTail(seen, mean) < chanceMax;

/** P(X ≥ count) for a Poisson variable whose mean is below `count`. Summed upwards from `count`, where the terms only fall. */
export function poissonTail(count: number, mean: number): number {
  if (mean === 0) return 0;
  // ln(count!) by Stirling's series, which is good to 7 digits from 5 on.
  const lnFactorial =
    count * Math.log(count) - count + Math.log(2 * Math.PI * count) / 2 + 1 / (12 * count) - 1 / (360 * count ** 3);
  let sum = 0;
  for (let [k, term] = [count, Math.exp(count * Math.log(mean) - mean - lnFactorial)]; term > sum * 1e-9; term *= mean / ++k)
    sum += term;
  return sum;
}

export const rateText = (rate: number): string => `${Number((rate * 100).toFixed(2))}%`;
