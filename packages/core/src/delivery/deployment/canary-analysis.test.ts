/** The rule's error rates, by seeded rollouts of a canary of 5, 25 and 50 % whose service normally fails 0.3 % of its requests. */
import { describe, expect, it } from "vitest";
import { addTraffic, latencyBucket, noTraffic } from "../routing/traffic.ts";
import type { Traffic } from "../routing/traffic-shape.ts";
import { evaluateCandidate, poissonTail } from "./canary-analysis.ts";

const limits = { minRequests: 50, maxErrorRate: 100, maxLatencyMs: null };
const stages = [
  [0.05, 300],
  [0.25, 600],
  [0.5, 600],
] as const;
const usual = 0.003;
const runs = 200;

/** Just under 5 % of a healthy side's answers are slow, so that its 95th percentile is the bucket of the others. */
interface Behaviour {
  readonly errors: number;
  readonly slow: number;
}
const sound: Behaviour = { errors: usual, slow: 0.04 };

function trafficOf(requests: number, errors: number, slow: number): Traffic {
  const latency = noTraffic.latency.with(latencyBucket(50), requests - slow).with(latencyBucket(200), slow);
  return { ...noTraffic, requests, errors, latency };
}

function rollouts(perS: number, candidate: Behaviour, stable = sound) {
  let seed = 17;
  const random = (): number => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647;
  /** By the gaps between successes. */
  const binomial = (tries: number, chance: number): number => {
    let count = -1;
    for (let at = 0; at <= tries; at += Math.ceil(Math.log(random()) / Math.log(1 - chance))) count++;
    return count;
  };
  const draw = (requests: number, { errors, slow }: Behaviour) =>
    trafficOf(requests, binomial(requests, errors), binomial(requests, slow));

  function rollout(): { readonly end: string; readonly seconds: number } {
    let seconds = 0;
    for (const [share, length] of stages) {
      let old = noTraffic;
      let fresh = noTraffic;
      let before = "";
      for (let inStage = 10; ; inStage += 10) {
        const own = binomial(perS * 10, share);
        old = addTraffic(old, draw(perS * 10 - own, stable));
        fresh = addTraffic(fresh, draw(own, candidate));
        const { verdict } = evaluateCandidate(old, fresh, limits);
        seconds += 10;
        if (verdict === "broken" || (verdict === "worse" && before === "worse")) return { end: "back", seconds };
        before = verdict;
        if (inStage >= length && verdict === "fine") break;
        if (inStage >= (verdict === "stable-unhealthy" ? length : 3 * length) && verdict !== "worse")
          return { end: "waits", seconds };
      }
    }
    return { end: "passes", seconds };
  }

  const all = Array.from({ length: runs }, rollout);
  const percent = (end: string): number => (100 * all.filter((one) => one.end === end).length) / runs;
  const times = all
    .filter(({ end }) => end === "back")
    .map(({ seconds }) => seconds)
    .toSorted((a, b) => a - b);
  return { back: percent("back"), waits: percent("waits"), medianS: times[times.length >> 1] ?? Infinity };
}

describe("the rule", () => {
  it.each([1, 5, 20, 100])("takes back at most one healthy release in a hundred at %i requests a second", (perS) => {
    const { back, waits } = rollouts(perS, sound);
    expect(back).toBeLessThanOrEqual(1);
    if (perS === 1) expect(waits).toBeGreaterThan(65);
    else expect(waits).toBe(0);
  });

  it.each([
    [5, 93],
    [20, 100],
    [100, 100],
  ])("finds 2 percent of errors at %i requests a second in %i of 100 releases", (perS, least) => {
    expect(rollouts(perS, { ...sound, errors: 0.02 }).back).toBeGreaterThanOrEqual(least);
  });

  it.each([
    [5, { errors: 0.05 }, 380],
    [20, { errors: 0.05 }, 110],
    [100, { errors: 0.05 }, 40],
    [1, { errors: 0.5 }, 200],
    [5, { errors: 0.5 }, 50],
    [20, { errors: 0.5 }, 20],
    [100, { errors: 0.5 }, 10],
    [5, { slow: 0.2 }, 400],
    [20, { slow: 0.2 }, 145],
    [100, { slow: 0.2 }, 40],
  ])("at %i requests a second takes back %j after about %i s", (perS, fault, seconds) => {
    const { back, medianS } = rollouts(perS, { ...sound, ...fault });
    expect(back).toBeGreaterThanOrEqual(99);
    expect(Math.abs(medianS - seconds)).toBeLessThanOrEqual(Math.max(10, seconds * 0.2));
  });

  it.each([5, 20, 100])("does not blame the candidate for trouble on both sides, at %i requests a second", (perS) => {
    const troubled = { ...sound, errors: 0.03 };
    expect(rollouts(perS, troubled, troubled).back).toBeLessThanOrEqual(2);
  });

  it("uses the blueprint's limits where the stable side has no traffic", () => {
    const verdict = (errors: number, slow: number) =>
      evaluateCandidate(noTraffic, trafficOf(1_000, errors, slow), { ...limits, maxLatencyMs: 100 }).verdict;
    expect([verdict(12, 100), verdict(30, 0), verdict(0, 200), verdict(250, 0)]).toEqual(["fine", "worse", "worse", "broken"]);
  });
});

it("sums the Poisson tail as the textbook's series does, and stays finite for large counts", () => {
  for (const [count, mean] of [
    [5, 1],
    [12, 3.5],
    [40, 25],
  ] as const) {
    let below = 0;
    let term = Math.exp(-mean);
    for (let k = 0; k < count; term *= mean / ++k) below += term;
    expect(poissonTail(count, mean) / (1 - below)).toBeCloseTo(1, 5);
  }
  // Three standard deviations above the mean.
  expect(poissonTail(1_003_000, 1_000_000)).toBeCloseTo(0.00135, 4);
});

describe("requests that get no answer", () => {
  const verdictOf = (stable: Partial<Traffic>, candidate: Partial<Traffic>, maxLatencyMs: number | null = null) =>
    evaluateCandidate(
      { ...trafficOf(5_000, 0, 0), ...stable },
      { ...trafficOf(500, 0, 0), ...candidate },
      { ...limits, maxLatencyMs },
    ).verdict;

  it("make a candidate worse, whether their clients wait or have given up", () => {
    expect([verdictOf({}, { waiting: 15 }), verdictOf({}, { unanswered: 15 })]).toEqual(["worse", "worse"]);
    expect(verdictOf({}, { ...noTraffic, waiting: 15 })).toBe("worse");
    expect(verdictOf({}, { waiting: 2, unanswered: 2 })).toBe("fine");
  });

  it("are fine where the stable side has as many, as with long polls", () => {
    expect(verdictOf({ waiting: 1_000, unanswered: 500 }, { waiting: 120, unanswered: 60 })).toBe("fine");
  });

  it("count without a stable side only if the blueprint limits latency", () => {
    expect([verdictOf(noTraffic, { waiting: 200 }), verdictOf(noTraffic, { waiting: 200 }, 500)]).toEqual(["fine", "worse"]);
  });
});
