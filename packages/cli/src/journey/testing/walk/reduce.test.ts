import { describe, expect, it } from "vitest";
import { dropImpossible, reduce } from "./reduce.ts";
import { formatStep, opening, parseStep } from "./steps.ts";

const noise = [
  "scale:web@0",
  "deploy:plain@1",
  "drain:worker@0",
  "bring-back:node@0",
  "rename:database@1",
  "kill-leader:member@0",
];

async function reduceWhere(names: readonly string[], fault: RegExp) {
  const attempts: string[] = [];
  const steps = await reduce([...opening, ...names.map(parseStep)], (candidate) => {
    expect(dropImpossible(candidate)).toHaveLength(candidate.length);
    attempts.push(candidate.map(formatStep).join());
    return Promise.resolve(fault.test(attempts.at(-1)!));
  });
  return { steps: steps.map(formatStep), attempts };
}

describe("the reduction of a failed walk", () => {
  it("finds a faulty pair at the end of forty steps with four clusters", async () => {
    const names = [...Array.from({ length: 6 }, () => noise).flat(), "stop:worker@1", "back-up-app:all@1"];
    const { steps, attempts } = await reduceWhere(names, /stop:worker@1,back-up-app/);
    expect(steps).toEqual(["create:same@1", "stop:worker@1", "back-up-app:all@1"]);
    expect(attempts.length).toBeLessThanOrEqual(4);
  });

  it("keeps a cause that lies far back, and the steps that make it possible, and tries nothing twice", async () => {
    const names = ["add-node:member@0", ...noise, "shut-down:member@0", ...noise, ...noise, "restore-cluster:oldest@0"];
    const { steps, attempts } = await reduceWhere(names, /shut-down/);
    expect(steps).toEqual(["back-up-cluster:now@0", "add-node:member@0", "shut-down:member@0", "restore-cluster:oldest@0"]);
    expect(new Set(attempts).size).toBe(attempts.length);
  });

  it("keeps all steps of a fault that does not come again", async () => {
    expect((await reduceWhere(noise, /never/)).steps).toHaveLength(opening.length + noise.length);
  });
});
