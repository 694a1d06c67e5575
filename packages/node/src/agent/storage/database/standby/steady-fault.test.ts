import { expect, it, onTestFinished, vi } from "vitest";
import { SteadyFault } from "./steady-fault.ts";

it("a fault whose text keeps changing is reported ever more seldom, and its end at once", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const onChange = vi.fn<() => void>();
  const steady = new SteadyFault(onChange);
  expect([steady.choose("first"), steady.choose("second")]).toEqual(["first", "first"]);
  vi.advanceTimersByTime(10_000);
  expect(onChange).toHaveBeenCalledOnce();
  expect(steady.choose("second")).toBe("second");

  const ofDay = new Set<string | null>();
  for (let minute = 0; minute < 24 * 60; minute++) {
    ofDay.add(steady.choose(`failed at ${minute}`));
    vi.advanceTimersByTime(60_000);
  }
  expect(ofDay.size).toBeGreaterThan(24);
  expect(ofDay.size).toBeLessThan(40);
  expect([steady.choose(null), steady.choose("another")]).toEqual([null, "another"]);
});
