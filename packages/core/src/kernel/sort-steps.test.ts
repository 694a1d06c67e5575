import { expect, it } from "vitest";
import { sortSteps } from "./sort-steps.ts";

it("sorts as toSorted does, with a bounded number of comparisons in each step", () => {
  const items = Array.from({ length: 30_001 }, (_, at) => ({ key: (at * 7_919) % 5_003, at }));
  let compared = 0;
  let most = 0;
  const steps = sortSteps(items, (a, b) => {
    most = Math.max(most, ++compared);
    return a.key - b.key;
  });
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) compared = 0;
  expect(step.value).toEqual(items.toSorted((a, b) => a.key - b.key));
  expect(most).toBeLessThan(25_000);
});
