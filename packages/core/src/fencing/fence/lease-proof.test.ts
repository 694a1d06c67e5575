/** The inequality of docs/internals/fencing.md, against histories in real time. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { beatMs, drift, leaseMs, leaseWaitMs, lostMs, stopMs } from "../../cluster/agent-protocol/times.ts";
import { leaseProofMs } from "./times.ts";

/** The bounds are drawn often: a margin matters only there. */
const between = (min: number, max: number) =>
  fc.oneof(
    fc.constantFrom(min, max),
    fc.nat(1_000).map((n) => min + ((max - min) * n) / 1_000),
  );
/** A clock's rate in each 20 s of real time, repeating. */
const clocks = fc.array(between(1 - drift, 1 + drift), { minLength: 1, maxLength: 2 });
const periodMs = 20_000;
const delays = fc.oneof(fc.constant(0), between(0, 20_000));

const histories = fc.record({
  agent: clocks,
  watchdog: fc.record({ clock: clocks, timeoutMs: fc.oneof(fc.constant(0), between(1_000, 600_000)) }),
  /** The way to the end of the leader's quorum round, the way back, and whether the answer is lost. */
  beats: fc.array(fc.record({ thereMs: delays, backMs: delays, isLost: fc.boolean() }), { minLength: 1, maxLength: 5 }),
  /** From the last renewal until renewals are withheld. */
  fenceMs: delays,
  /** Leaders that fall after so long, and how long the next election takes. */
  deposed: fc.array(fc.record({ clock: clocks, leadsMs: between(0, 60_000), electionMs: delays }), { maxLength: 2 }),
  leader: clocks,
});
type History = typeof histories extends fc.Arbitrary<infer T> ? T : never;
type Wait = (watchdogMs: number) => number;

/** The real time at which a clock has counted `ms` since `from`. */
function after(rates: readonly number[], from: number, ms: number): number {
  const period = Math.floor(from / periodMs);
  const rate = rates[period % rates.length] ?? 1;
  const end = (period + 1) * periodMs;
  return from + ms / rate <= end ? from + ms / rate : after(rates, end, ms - (end - from) * rate);
}

function isSafe({ agent, watchdog, beats, fenceMs, deposed, leader }: History, wait: Wait, countsFromAnswer: boolean): boolean {
  let sentAt = 0;
  let renewedAt = 0;
  let endedAt = 0;
  for (const { thereMs, backMs, isLost } of beats) {
    renewedAt = Math.max(renewedAt, sentAt + thereMs);
    const lastFedAt = after(agent, countsFromAnswer ? sentAt + thereMs + backMs : sentAt, leaseMs + stopMs);
    if (!isLost) endedAt = Math.max(endedAt, after(watchdog.clock, lastFedAt, watchdog.timeoutMs));
    sentAt = after(agent, sentAt, beatMs);
  }
  let since = renewedAt + fenceMs;
  for (const { clock, leadsMs, electionMs } of deposed) {
    const provenAt = after(clock, since, wait(watchdog.timeoutMs));
    if (provenAt <= since + leadsMs) return endedAt <= provenAt;
    since += leadsMs + electionMs;
  }
  return endedAt <= after(leader, since, wait(watchdog.timeoutMs));
}

const sampled = await fc.sample(histories, { seed: 1, numRuns: 10_000 });

const overlapOf = (wait: Wait, countsFromAnswer = false) =>
  sampled.find((history) => !isSafe(history, wait, countsFromAnswer)) ?? null;

it("a node's singletons have ended before any leader takes its lease for a proof", () => {
  expect(overlapOf(leaseProofMs)).toBeNull();
  expect(lostMs).toBeGreaterThanOrEqual(leaseProofMs(0));
});

it.each<[string, Wait]>([
  ["K", (ms) => leaseProofMs(ms) - stopMs],
  ["the leader's drift", (ms) => leaseProofMs(ms) - leaseWaitMs + (leaseMs + stopMs) / (1 - drift)],
  ["the agent's drift", (ms) => leaseProofMs(ms) - leaseWaitMs + (leaseMs + stopMs) * (1 + drift)],
  ["the watchdog's timeout", () => leaseWaitMs],
  ["the watchdog's drift", (ms) => leaseWaitMs + ms * (1 + drift)],
  ["3 ms", (ms) => leaseProofMs(ms) - 3],
])("a wait that lacks %s is too short", (_, wait) => {
  expect(overlapOf(wait)).not.toBeNull();
});

it("a lease that counts from the answer lasts too long", () => {
  expect(overlapOf(leaseProofMs, true)).not.toBeNull();
});
