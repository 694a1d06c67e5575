import { expect, it } from "vitest";
import { generateDemand } from "./demand.ts";
import { hindsightHours } from "./hindsight.ts";
import { replay } from "./replay.ts";

it("the hindsight plan pays for a machine from its order, and keeps it over a gap that is shorter than its start", () => {
  const demand = [0, 0, 0, 1, 0, 1, 0, 0, 0].map((worker) => ({ worker }));
  expect(60 * hindsightHours(demand, 3, 0, 2)).toBe(5);
});

it("eight hours of batches leave no orphan, do not oscillate, and cost little more than hindsight", async () => {
  const run = await replay(generateDemand("batches", 1, 480), 1, "rule");
  expect(run).toMatchObject({ orphans: 0, oscillations: 0 });
  expect(run.hours).toBeLessThan(1.15 * run.hindsightHours);
  expect(run.longestWaitS).toBeLessThan(300);
  expect(Math.min(run.failedLaunches, run.leaderChanges)).toBeGreaterThan(0);
}, 60_000);
