import { expect, it, onTestFinished, vi } from "vitest";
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
