/** Canary analysis: compares a candidate's traffic with the stable release's. `canary-verdict-rules.ts` acts on the verdict. */
import * as Schema from "effect/Schema";
import { Index, text } from "../../kernel/fields.ts";
import { whole, type Rollout } from "../release/rollout.ts";
import { findMainClient, hasCrowd, hasOnlyOneClient, withoutAllClients, withoutEachClient } from "../routing/clients.ts";
import { addTraffic, noTraffic } from "../routing/counters.ts";
import { latencyBoundsMs } from "../routing/latency.ts";
import type { BothSides } from "../routing/release-probe.ts";
import { latencyQuantileMs } from "../routing/traffic.ts";
import type { Traffic } from "../routing/traffic-shape.ts";

export const Counts = Schema.Struct({
  requests: Index,
  errors: Index,
  /** Slower than the evaluation's `slowMs`. */
  slow: Index,
  /** The upper bound of the 95th percentile's bucket. Null: no answers, or beyond the last bucket. */
  p95Ms: Schema.NullOr(Index),
});
export type Counts = typeof Counts.Type;

export const Judgement = Schema.Struct({
  verdict: Schema.Literals(["broken", "worse", "little-traffic", "stable-unhealthy", "fine"]),
  why: text(200),
  /** With `little-traffic`: the verdict that lacks only a second client. */
  unconfirmed: Schema.optionalKey(Schema.Literals(["broken", "worse"])),
  stable: Counts,
  candidate: Counts,
  slowMs: Schema.NullOr(Index),
});
export type Judgement = typeof Judgement.Type;

export interface Limits extends Pick<Rollout, "minRequests" | "maxErrorRate" | "maxLatencyMs" | "ignoresSingleClient"> {
  /**
   * The candidate's share of requests, and how long it has been measured at that share. Shares and `maxErrorRate` are in 1/10,000 (`whole`).
   */
  readonly split?: number | null;
  readonly elapsedMs?: number;
  /** A load balancer hides the visitors' addresses, so all requests may be one client's. */
  readonly areVisitorsHidden?: boolean;
  /** The fault is known to be no single client's, so no client is left out. */
  readonly isReproduced?: boolean;
}

/** Fewer requests are too small a sample for a side's rates. */
const requestsMin = 20;
/** A candidate is `broken` from the first error rate on, if the stable side stays below the second. */
const brokenErrorRate = 0.25;
const healthyErrorRate = 0.05;
/** The candidate may fail or hang this many times as often as the stable side, whose rate is only an estimate. */
const tolerance = 2;
/** This error rate is always tolerated. Otherwise a stable side without errors would allow the candidate none. */
const errorRateMin = 0.005;
/** Twice the 5 % of the stable side's answers that are slower than its own 95th percentile. */
const toleratedSlowRate = 0.1;
/** An excess counts from this many requests on, and only if chance explains it less often than `chanceMax`. */
const errorsMin = 5;
const slowMin = 10;
const chanceMax = 0.001;
/** Added to the stable side's hung requests: how many wait at one moment is a small and unsteady number. */
const hungByChance = 2;
/** A fresh process is slower by a few milliseconds, which nobody notices. */
const slowMsMin = 20;

const gravity: Readonly<Record<Judgement["verdict"], number>> = {
  broken: 2,
  worse: 1,
  "little-traffic": 0,
  "stable-unhealthy": 0,
  fine: 0,
};

/**
 * Both tallies must cover the same time and the same proxies. A verdict against the candidate must also hold without the errors that both
 * releases share, and without the requests of any one client. Otherwise the mildest of those verdicts counts. The counts stay whole.
 */
export function evaluateCandidate(stableTraffic: Traffic, candidateTraffic: Traffic, limits: Limits): Judgement {
  const judgement = compareSides(stableTraffic, candidateTraffic, limits);
  if (judgement.verdict === "stable-unhealthy")
    return { ...judgement, ...findHealthyRemainder(stableTraffic, candidateTraffic, limits) };
  if (!isAgainst(judgement)) return judgement;
  const remainders = [
    compareWithoutShared(stableTraffic, candidateTraffic, limits),
    ...(limits.isReproduced === true ? [] : compareWithoutEachClient(stableTraffic, candidateTraffic, limits)),
  ];
  const mildest = remainders.reduce((mild, next) => (gravity[next.verdict] < gravity[mild.verdict] ? next : mild), judgement);
  if (mildest !== unconfirmed) return { ...judgement, verdict: mildest.verdict, why: mildest.why };
  return { ...judgement, ...unconfirmed, unconfirmed: judgement.verdict === "broken" ? "broken" : "worse" };
}

type Conclusion = Pick<Judgement, "verdict" | "why">;

const unconfirmed: Conclusion = {
  verdict: "little-traffic",
  why: "it is worse, but perhaps only for one client: neither other clients nor the entrance's own requests confirm it",
};

export const littleTraffic = (requests: number, { minRequests }: Limits): Conclusion => ({
  verdict: "little-traffic",
  why: `${requests} of the ${minRequests} requests that it needs`,
});

const isAgainst = ({ verdict }: Conclusion): boolean => gravity[verdict] > 0;

/** Whether a verdict against the candidate lacks only a second client. An entrance can be that client (routing/release-probe.ts). */
export const needsProbe = ({ stable, candidate }: BothSides, limits: Limits): boolean =>
  evaluateCandidate(stable, candidate, limits).unconfirmed !== undefined;

/** Whether the candidate is also worse for an entrance's own requests. */
export function isReproducedBy(probed: BothSides, visitors: BothSides, limits: Limits): boolean {
  const { stable, candidate } = probed;
  // A stable release that has answered only a few requests may have the same fault.
  if (countBegun(stable) > 0 && stable.requests < requestsMin) return false;
  // A candidate under load is slower than an idle stable release. That must not confirm errors which a client has provoked.
  const isSlowForVisitors = isAgainst(compareSides(visitors.stable, { ...visitors.candidate, errors: 0 }, limits));
  const counted = isSlowForVisitors ? candidate : { ...noTraffic, requests: candidate.requests, errors: candidate.errors };
  return isAgainst(compareSides(stable, counted, { ...limits, split: null }));
}

/**
 * One client whom both releases fail must not hold a deployment up, if the candidate serves all the others within the limits.
 * That client may be a proxy with all visitors behind it, so it still counts if the candidate serves it worse than the stable release.
 */
function findHealthyRemainder(stable: Traffic, candidate: Traffic, limits: Limits): Conclusion | undefined {
  if (limits.areVisitorsHidden === true) return undefined;
  const fine = withoutEachClient(candidate, stable)
    .filter(({ requests }) => requests >= requestsMin)
    .filter(({ leftOut }) => limits.ignoresSingleClient === true || !isWorseForClient(leftOut, stable, candidate, limits))
    .map((others) => compareSides(stable, others, limits))
    .find(({ verdict }) => verdict === "fine");
  return fine && { verdict: fine.verdict, why: `${fine.why}, not counting one client's requests` };
}

/** `tolerance` does not apply, because no candidate could fail twice as often as a stable release that fails half of the requests. */
function isWorseForClient(group: number, stable: Traffic, candidate: Traffic, { maxLatencyMs }: Limits): boolean {
  const countsOf = ({ clients }: Traffic): Counts => toCounts({ ...noTraffic, ...clients?.[group] }, bucketBound(maxLatencyMs));
  const before = countsOf(stable);
  const after = countsOf(candidate);
  const ratio = after.requests / Math.max(1, before.requests);
  return isSignificant(after.errors, errorsMin, before.errors * ratio) || isSignificant(after.slow, slowMin, before.slow * ratio);
}

function compareWithoutShared(stable: Traffic, candidate: Traffic, limits: Limits): Conclusion {
  const { requests, errors, sharedErrors = 0 } = candidate;
  const shared = Math.min(sharedErrors, errors, requests);
  // The stable side has the shared errors too, and they must not raise what is tolerated of the candidate's own.
  const sharedOfStable = Math.min(stable.errors, Math.round((stable.requests * shared) / Math.max(1, requests)));
  const { verdict, why } = compareSides(withoutErrors(stable, sharedOfStable), withoutErrors(candidate, shared), limits);
  return { verdict, why: `${why}, not counting ${shared} errors that both releases share` };
}

/**
 * Beside the main client, the others may be too few for a verdict of their own. If the candidate is broken for them too, the main client
 * counts. If not, it may still be a balancer: the candidate then neither fails nor passes, until a probe or a person decides.
 * The same holds where there are no others, or where a balancer hides them. Only a crowd that the candidate serves well outweighs the
 * main client, so that a flood from one address cannot suspend a good release of a public site.
 */
function compareWithoutEachClient(stable: Traffic, candidate: Traffic, limits: Limits): readonly Conclusion[] {
  const both = addTraffic(candidate, stable);
  if (limits.areVisitorsHidden === true || hasOnlyOneClient(both))
    return isAgainst(compareSides(stable, withoutAllClients(candidate), limits)) ? [] : [unconfirmed];
  const mainClient = findMainClient(both);
  return withoutEachClient(candidate, stable).flatMap((others): Conclusion | [] => {
    const isMain = others.leftOut === mainClient;
    if (isMain && others.errors > 0 && others.errors >= brokenErrorRate * others.requests) return [];
    const { verdict, why } = compareSides(stable, others, limits);
    const servesCrowd = verdict === "fine" && hasCrowd(candidate);
    if (isMain && gravity[verdict] === 0 && !servesCrowd) return unconfirmed;
    return { verdict, why: `${why}, not counting one client's requests` };
  });
}

const withoutErrors = (traffic: Traffic, count: number): Traffic => ({
  ...traffic,
  requests: traffic.requests - count,
  errors: traffic.errors - count,
});

/**
 * The first verdict that applies wins:
 * - `broken`: the candidate fails a large share of requests, and the stable side does not;
 * - `worse`: it has significantly more failed, slow or hung requests than are tolerated;
 * - `little-traffic`: it has had too few requests to pass;
 * - `stable-unhealthy`: it is no worse, but both sides exceed the blueprint's limits;
 * - `fine`.
 */
function compareSides(stableTraffic: Traffic, candidateTraffic: Traffic, limits: Limits): Judgement {
  // Without a baseline, the blueprint's limits take the stable side's place.
  const hasBaseline = stableTraffic.requests >= requestsMin;
  const p95 = latencyQuantileMs(stableTraffic, 0.95);
  const slowMs = bucketBound(hasBaseline && p95 !== null ? Math.max(slowMsMin, p95) : limits.maxLatencyMs);
  const stable = toCounts(stableTraffic, slowMs);
  const candidate = toCounts(candidateTraffic, slowMs);
  const { requests, errors, slow } = candidate;
  const stableRate = hasBaseline ? stable.errors / stable.requests : 0;
  const conclude = (verdict: Judgement["verdict"], why: string): Judgement => ({ verdict, why, stable, candidate, slowMs });

  const usual = hasBaseline
    ? `${rateText(stableRate)} on the stable side`
    : `a limit of ${rateText(limits.maxErrorRate / whole)}`;
  const failed = `${errors} of ${requests} requests failed, against ${usual}`;
  if (requests >= requestsMin && errors / requests >= brokenErrorRate && stableRate < healthyErrorRate)
    return conclude("broken", failed);
  const toleratedRate = hasBaseline ? Math.max(errorRateMin, tolerance * stableRate) : limits.maxErrorRate / whole;
  if (isSignificant(errors, errorsMin, requests * toleratedRate)) return conclude("worse", failed);
  if (hasTooManySlow(candidate)) return conclude("worse", `${slow} of ${requests} requests took over ${slowMs} ms`);
  const hung = countHung(candidateTraffic);
  const begun = countBegun(candidateTraffic);
  if (isSignificant(hung, errorsMin, toleratedHung(stableTraffic, begun, limits)))
    return conclude("worse", `${hung} of ${begun} requests have got no answer`);
  if (requests < limits.minRequests) return { ...littleTraffic(requests, limits), stable, candidate, slowMs };
  if (exceedsLimits(stableTraffic, limits) && exceedsLimits(candidateTraffic, limits))
    return conclude("stable-unhealthy", "both sides are beyond the blueprint's limits");
  return conclude("fine", `${errors} of ${requests} requests failed`);
}

/** A request that hangs has neither a status nor a latency, whether its client still waits or has given up. */
const countHung = ({ unanswered = 0, waiting = 0 }: Traffic): number => unanswered + waiting;
/** All requests that have begun: those with a measured latency and those that hang, and at least the counted ones. */
const countBegun = (traffic: Traffic): number =>
  Math.max(traffic.requests, traffic.latency.reduce((sum, count) => sum + count, 0) + countHung(traffic));

/** How many of the candidate's `begun` requests may have no answer. Long polls and visitors who leave are usual for some services. */
function toleratedHung(stable: Traffic, begun: number, { split, maxLatencyMs, elapsedMs = Infinity }: Limits): number {
  const share = (split ?? 0) / whole;
  // Without a stable side to compare with, only `max_latency` says what is normal: a request younger than that may still be waiting.
  if (share === 1 || stable.requests < requestsMin)
    return maxLatencyMs === null ? begun : begun * (toleratedSlowRate + maxLatencyMs / Math.max(1, elapsedMs));
  // The stable side also answers requests from before the stage, when its share was larger. Its count can thus be too high, so the ratio is
  // at least that of the configured shares.
  const ratio = Math.max(begun / countBegun(stable), share / (1 - share));
  return Math.max(begun * errorRateMin, tolerance * (countHung(stable) + hungByChance) * ratio);
}

function exceedsLimits(traffic: Traffic, { maxErrorRate, maxLatencyMs }: Limits): boolean {
  const counts = toCounts(traffic, bucketBound(maxLatencyMs));
  const { requests, errors } = counts;
  const failsTooOften = isSignificant(errors, errorsMin, (requests * maxErrorRate) / whole);
  return failsTooOften || hasTooManySlow(counts);
}

export const hasTooManySlow = ({ requests, slow }: Counts): boolean => isSignificant(slow, slowMin, requests * toleratedSlowRate);

/** Rounds up to a bound of the histogram, which only tells on which side of a bound an answer fell. */
const bucketBound = (ms: number | null): number | null => latencyBoundsMs.find((bound) => bound >= (ms ?? Infinity)) ?? null;

function toCounts(traffic: Traffic, slowMs: number | null): Counts {
  const within = latencyBoundsMs.findIndex((bound) => bound === slowMs);
  const slow = within < 0 ? 0 : traffic.latency.slice(within + 1).reduce((sum, count) => sum + count, 0);
  const p95Ms = latencyQuantileMs(traffic, 0.95);
  return { requests: traffic.requests, errors: traffic.errors, slow, p95Ms: p95Ms === Infinity ? null : p95Ms };
}

/** Whether `seen` bad requests are at least `least`, and too many to be chance if `mean` of them are to be expected. */
const isSignificant = (seen: number, least: number, mean: number): boolean =>
  seen >= least && seen > mean && poissonTail(seen, mean) < chanceMax;

/** P(X ≥ count) for a Poisson variable whose mean is below `count`. Summed upwards from `count`, where the terms only fall. */
export function poissonTail(count: number, mean: number): number {
  if (mean === 0) return 0;
  // ln(count!) by Stirling's series, which is good to 7 digits from 5 on.
  const lnFactorial =
    count * Math.log(count) - count + Math.log(2 * Math.PI * count) / 2 + 1 / (12 * count) - 1 / (360 * count ** 3);
  let sum = 0;
  for (let k = count, term = Math.exp(count * Math.log(mean) - mean - lnFactorial); term > sum * 1e-9; term *= mean / ++k)
    sum += term;
  return sum;
}

export const rateText = (rate: number): string => `${Number((rate * 100).toFixed(2))}%`;
