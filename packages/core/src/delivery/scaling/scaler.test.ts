import { expect, it } from "vitest";
import { policyDefaults, type ScalingPolicy } from "./policy.ts";
import { causeOf, Scaler, type Situation } from "./scaler.ts";
import type { Sample } from "./window.ts";

/** A service whose new instances are ready in the next second. */
class Story {
  scaler = new Scaler();
  situation: Situation;
  second = 1_000;
  why = "";

  constructor(total: number, policy: Partial<ScalingPolicy> = {}) {
    this.situation = {
      policy: { ...policyDefaults, min: 1, max: 20, ...policy },
      total,
      floor: 1,
      changedAt: 0,
      isDeploying: false,
      peak: null,
    };
  }

  with(change: Partial<Situation>): this {
    this.situation = { ...this.situation, ...change };
    return this;
  }

  /** The changes, as "SECOND TOTAL RULE". An instance uses at most its reservation. */
  run(seconds: number, load: Partial<Sample> | ((total: number) => Partial<Sample>)): string[] {
    const changes = [];
    for (let second = 1; second <= seconds; second++) {
      const { total } = this.situation;
      const at = 1_000 * ++this.second;
      const idle = { at, spanMs: 1_000, ready: total, cpu: 0, open: 0, requests: 0, errors: 0, slow: 0, missing: null };
      const sample = { ...idle, ...(typeof load === "function" ? load(total) : load) };
      const decision = this.scaler.decide({ ...sample, cpu: Math.min(sample.cpu, sample.ready) }, this.situation);
      this.why = causeOf(decision);
      if (decision.total === total) continue;
      changes.push(`${second} ${decision.total} ${decision.rule}`);
      this.with({ total: decision.total, changedAt: at });
    }
    return changes;
  }
}

it("adds instances after a stable window above the target, and says with which figures", () => {
  const story = new Story(4);
  expect(story.run(57, { cpu: 3.4 })).toEqual(["57 5 cpu"]);
  expect(story.why).toBe("cpu: 85% on each of 4 ready over 60s, target 70%, need 4.9");
  expect(story.run(1_000, { cpu: 3.4 })).toEqual([]);
});

it("ignores a need that is barely above the total, and a spike of two seconds", () => {
  const story = new Story(4);
  expect([...story.run(200, { cpu: 2.9 }), ...story.run(2, { cpu: 9 }), ...story.run(200, { cpu: 2.8 })]).toEqual([]);
});

it("doubles in each panic window while the CPU is saturated, up to the ceiling", () => {
  const story = new Story(2);
  expect(story.run(60, { cpu: 50 })).toEqual(["6 4 cpu panic", "12 8 cpu panic", "18 16 cpu panic", "24 20 cpu panic"]);
  expect(story.why).toMatch(/^ceiling: max_instances is 20; cpu panic/);
});

it("does not run away while new instances find no room", () => {
  expect(new Story(2, { queue: 4 }).run(600, { ready: 2, cpu: 50, open: 500 })).toEqual(["6 6 queue panic"]);
});

it("sizes by open requests and by requests a second; the highest rule wins", () => {
  expect(new Story(2, { queue: 4, requests: 100 }).run(100, { open: 11, requests: 350 })).toEqual(["57 4 requests"]);
  expect(new Story(2, { queue: 4, requests: 100 }).run(100, { open: 20, requests: 350 })).toEqual(["6 5 queue panic"]);
});

it("removes at most half after each cool-down, down to the floor", () => {
  const story = new Story(16).with({ floor: 3 });
  expect(story.run(2_000, { cpu: 0.1 })).toEqual(["356 8 cpu", "656 4 cpu", "956 3 cpu"]);
  expect(story.why).toBe("floor: it is 3; the load needs 1");
});

it("keeps what a burst within the cool-down has needed", () => {
  const story = new Story(8);
  story.run(100, { cpu: 1 });
  story.run(20, { cpu: 4 });
  expect(story.run(300, { cpu: 1 })).toEqual(["236 6 cpu"]);
});

it("never scales down on missing figures, but up on those that it has", () => {
  const story = new Story(4);
  expect(story.run(2_000, { missing: "n2 is silent" })).toEqual([]);
  expect(story.why).toBe("missing figures: n2 is silent");
  expect(story.run(300, {})).toEqual([]);
  expect(story.run(6, { cpu: 4, missing: "n2 is silent" })).toEqual(["6 8 cpu panic"]);
});

it("a new leader waits for a window and a cool-down of its own", () => {
  const story = new Story(4);
  story.run(350, {});
  story.scaler = new Scaler();
  expect(story.run(400, {})).toEqual(["356 2 cpu"]);
});

it("during a deployment it removes nothing and leaves errors to the judge, but adds for load", () => {
  const story = new Story(4, { latencyMs: 100 }).with({ isDeploying: true });
  expect(story.run(600, { requests: 100, errors: 90, slow: 90 })).toEqual([]);
  expect(story.run(600, {})).toEqual([]);
  expect(story.why).toMatch(/^deployment/);
  expect(story.run(6, { cpu: 4 })).toEqual(["6 8 cpu panic"]);
});

it("adds for latency while that helps", () => {
  const slowRequests = (total: number): number => {
    if (total < 6) return 30;
    return total < 9 ? 10 : 3;
  };
  const load = (total: number) => ({ cpu: 3, requests: 100, slow: slowRequests(total), ready: total });
  expect(new Story(5, { latencyMs: 100 }).run(1_000, load)).toEqual(["60 8 latency", "120 12 latency"]);
});

it("takes one step for errors that instances cannot mend, and does not shrink meanwhile", () => {
  const story = new Story(4);
  expect(story.run(2_000, { requests: 100, errors: 100 })).toEqual(["6 6 errors panic"]);
  expect(story.why).toBe("errors: 6000 of 6000 requests failed in 60s, limit 5%");
});

it("a forecast adds instances and keeps them, and never removes any", () => {
  const story = new Story(2).with({ peak: 4.2 });
  expect(story.run(1_000, {})).toEqual(["1 5 forecast"]);
  expect(story.with({ peak: 0 }).run(1_000, { cpu: 3.4 })).toEqual([]);
});

it("obeys a lowered ceiling, a floor above the ceiling, and a total of 0", () => {
  expect(new Story(9, { max: 5 }).run(1, {})).toEqual(["1 5 ceiling"]);
  expect(new Story(9, { max: 5 }).with({ floor: 9 }).run(900, { cpu: 9 })).toEqual([]);
  expect(new Story(0).with({ floor: 0, peak: 3 }).run(100, { open: 9 })).toEqual([]);
});
