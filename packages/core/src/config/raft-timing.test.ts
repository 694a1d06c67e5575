import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { raftDefaults, raftRanges, timingFault, timingsFit, timingSteps, type RaftTiming } from "./raft-timing.ts";

const within = (key: keyof RaftTiming) => fc.integer({ min: raftRanges[key][0], max: raftRanges[key][1] });
const timing = fc
  .record<RaftTiming>({
    tickMs: within("tickMs"),
    electionTicks: within("electionTicks"),
    heartbeatTicks: within("heartbeatTicks"),
  })
  .filter((t) => timingFault(t) === null);

describe("from one raft timing to another", () => {
  it("goes at once where members with either hear each other's heartbeats in time", () => {
    const slower = { tickMs: 100, electionTicks: 20, heartbeatTicks: 2 };
    expect(timingsFit(raftDefaults, slower)).toBe(true);
    expect(timingSteps(raftDefaults, slower)).toEqual([slower]);
  });

  it("waits longer first, and only then sends fewer heartbeats; the other way round to a faster one", () => {
    const far = { tickMs: 500, electionTicks: 20, heartbeatTicks: 2 };
    const patient = { tickMs: 50, electionTicks: 100, heartbeatTicks: 2 };
    expect(timingSteps(raftDefaults, far)).toEqual([patient, far]);
    expect(timingSteps(far, raftDefaults)).toEqual([patient, raftDefaults]);
  });

  it("takes a few steps, each allowed by itself and fitting the one before, between any two", async () => {
    await fc.assert(
      fc.property(timing, timing, (from, to) => {
        const steps = timingSteps(from, to);
        expect(steps.at(-1)).toEqual(to);
        expect(steps.length).toBeLessThanOrEqual(6);
        [from, ...steps].forEach((step, at, all) => {
          expect(timingFault(step)).toBeNull();
          for (const key of ["tickMs", "electionTicks", "heartbeatTicks"] as const) {
            expect(step[key]).toBeGreaterThanOrEqual(raftRanges[key][0]);
            expect(step[key]).toBeLessThanOrEqual(raftRanges[key][1]);
          }
          const before = all[at - 1];
          if (before !== undefined) expect(timingsFit(before, step)).toBe(true);
        });
      }),
      { numRuns: 2_000 },
    );
  });
});
