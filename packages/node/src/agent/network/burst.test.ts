import { expect, it, onTestFinished, vi } from "vitest";
import { startsMax } from "../workloads/tasks/supervisor.ts";
import { StartBurst } from "./burst.ts";

it("lets a few starts pass at once, and the rest of a burst in groups", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const burst = new StartBurst();
  const began = performance.now();
  const passedAt = new Array<number>();
  for (const pauseMs of [0, 0, 0, 0, 0, 0, 0, 100, 100, 5_000, 0]) {
    void burst.join().then(() => passedAt.push(performance.now() - began));
    await vi.advanceTimersByTimeAsync(pauseMs);
  }
  expect(passedAt).toEqual([0, 0, 0, 0, 0, 0, 0, 150, 150, 350, 5_200]);
});

it("does not hold back a group that has all of the node's slots for starts", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const burst = new StartBurst();
  const began = performance.now();
  const passedAt = new Array<number>();
  const join = () => void burst.join().then(() => passedAt.push(performance.now() - began));
  for (let start = 1; start < 8; start++) await burst.join();
  for (let start = 0; start < startsMax; start++) join();
  await vi.advanceTimersByTimeAsync(100);
  join();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(passedAt).toEqual([...Array.from({ length: startsMax }, () => 0), 250]);
});
