import { describe, expect, it } from "vitest";
import type { RunReport } from "./run-report.ts";
import { simulate } from "./simulation.ts";
import { drawPlan, faultKinds, type RunOptions } from "./plan/plan.ts";
import { commandFor, shrink } from "./shrink.ts";

/** A run that breaks `rule` as long as there are crashes and at least a second to run. */
const fragile = (options: RunOptions): RunReport => {
  const plan = drawPlan(options);
  const broken = plan.forMs >= 1_000 && options.without?.includes("crash") !== true;
  const violation = broken ? { rule: "some rule", message: "some rule: broken" } : null;
  return { seed: options.seed, plan, violation, virtualMs: 0, steps: 0, trace: 0, counts: {}, timeline: [] };
};

describe("making a broken run smaller", () => {
  it("takes out every fault that does not matter, and halves its time", async () => {
    const options = { seed: 3, forMs: 9_000 };
    const { options: least, report, runs } = await shrink(options, fragile(options), (o) => Promise.resolve(fragile(o)));
    expect(report.violation?.rule).toBe("some rule");
    expect(least.without).not.toContain("crash");
    expect(least.without).toHaveLength(faultKinds.length - 1);
    expect(least.forMs).toBe(1_125);
    // One for each kind of fault, three halvings that still break it, and one that does not.
    expect(runs).toBe(faultKinds.length + 4);
    const kinds = faultKinds.filter((kind) => kind !== "crash").join();
    expect(commandFor(least)).toBe(`npm run sim -- --seed 3 --for 1125 --without ${kinds} --timeline`);
  });

  it("ends with a run that is broken in the same way when simulated again", async () => {
    const optionsOf = (seed: number): RunOptions => ({ seed, forMs: 4_000, defect: "diceInRules" });
    let options = optionsOf(1);
    let broken = await simulate(options);
    while (broken.violation === null && options.seed < 16) {
      options = optionsOf(options.seed + 1);
      broken = await simulate(options);
    }
    const { options: least, report } = await shrink(options, broken, simulate);
    expect(await simulate(least)).toEqual(report);
    expect(report.violation?.rule).toBe("equal state digests");
    expect(least.forMs).toBeLessThan(4_000);
  });
});
