import { expect, it } from "vitest";
import { RecentSeries, recentTimes } from "./recent-series.ts";

const t0 = Date.UTC(2026, 0, 1);
const hour = 3_600_000;

it("a step has the mean of its values, and an unknown value counts for nothing", () => {
  const series = new RecentSeries(2);
  series.add(t0 - 4_000, t0 + 1_000, [10, null]);
  series.add(t0 + 1_000, t0 + 6_000, [20, 7]);
  series.add(t0 + 6_000, t0 + 11_000, [60, null]);
  expect(recentTimes(t0 + 21_000, 40_000).times).toEqual([t0 - 10_000, t0, t0 + 10_000, t0 + 20_000]);
  expect(series.read(t0 + 21_000, 40_000)).toEqual([
    [null, 15, 60, null],
    [null, 7, null, null],
  ]);
  expect(series.read(t0 + 21_000, 24 * hour).map((column) => [column.length, column.at(-1)])).toEqual([
    [288, 30],
    [288, 7],
  ]);
});

it("a late value fills the steps that it was measured over, and a long silence stays a gap", () => {
  const series = new RecentSeries(1);
  series.add(t0 - 10_000, t0, [1]);
  series.add(t0, t0 + 30_000, [2]);
  series.add(t0 + 30_000, t0 + 100_000, [3]);
  expect(series.read(t0 + 100_000, 110_000)).toEqual([[1, 2, 2, 2, null, null, null, null, null, null, 3]]);
});

it("values of an earlier turn of the ring never come back", () => {
  const series = new RecentSeries(1);
  for (let at = t0; at < t0 + 3 * hour; at += 10_000) series.add(at - 10_000, at, [1]);
  const known = (now: number): number => series.read(now, 2 * hour)[0]!.filter((value) => value !== null).length;
  expect([known(t0 + 3 * hour - 1), known(t0 + 4 * hour - 1), known(t0 + 6 * hour)]).toEqual([720, 360, 0]);
  series.add(t0 + 4 * hour - 10_000, t0 + 4 * hour, [2]);
  expect(known(t0 + 4 * hour)).toBe(360);
  series.add(t0 - 10_000, t0, [3]);
  expect(known(t0)).toBe(1);
});

it("a clock that has just begun has no values before its start", () => {
  const series = new RecentSeries(1);
  series.add(0, 5_000, [4]);
  expect(series.read(5_000, 30_000)).toEqual([[null, null, 4]]);
});
