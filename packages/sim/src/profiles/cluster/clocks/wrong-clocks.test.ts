import { expect, it } from "vitest";
import { sumCounts } from "../../../counts.ts";
import { simulate } from "../../../simulation.ts";

it("one wrong clock dates no entry, and a log that all clocks have dated ahead is repaired", { timeout: 120_000 }, async () => {
  const reports = [];
  for (const seed of [1, 2, 3]) reports.push(await simulate({ seed, clocks: true }));
  expect(reports.map(({ violation }) => violation)).toEqual([null, null, null]);
  const counts = sumCounts(reports.map((report) => report.counts));
  for (const name of ["clocks.set", "clocks.misdatedEntries", "clocks.repairs"]) expect(counts[name], name).toBeGreaterThan(0);
});
