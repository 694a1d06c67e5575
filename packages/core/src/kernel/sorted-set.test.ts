import * as fc from "fast-check";
import { expect, it } from "vitest";
import { SortedSet } from "./sorted-set.ts";

const run = fc.record({ adds: fc.boolean(), from: fc.nat(1_500), count: fc.nat(900), step: fc.constantFrom(1, -1, 3) });

it("a sorted set equals a sorted list while its chunks split and empty", async () => {
  await fc.assert(
    fc.property(fc.array(run), (runs) => {
      const set = new SortedSet<number>((a, b) => a - b);
      const model = new Set<number>();
      for (const { adds, from, count, step } of runs) {
        for (let i = 0; i < count; i++) for (const each of [set, model]) each[adds ? "add" : "delete"](from + i * step);
        const sorted = [...model].toSorted((a, b) => a - b);
        expect([...set].join()).toBe(sorted.join());
        expect([set.size, set.first((item) => item > from)]).toEqual([model.size, sorted.find((item) => item > from)]);
      }
    }),
  );
});

it("a change among 50,000 items takes a logarithmic number of comparisons", () => {
  let comparisons = 0;
  const set = new SortedSet<number>((a, b) => {
    comparisons++;
    return a - b;
  });
  for (let i = 0; i < 50_000; i++) set.add((i * 7_919) % 50_000);
  comparisons = 0;
  set.delete(31_000);
  set.add(31_000);
  expect(comparisons).toBeLessThanOrEqual(2 * 20);
});
