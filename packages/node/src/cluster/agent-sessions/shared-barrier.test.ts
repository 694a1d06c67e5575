import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { expect, it } from "vitest";
import { sharedBarrier } from "./shared-barrier.ts";

it("those who ask together share a barrier, and nobody gets one that began before they asked", async () => {
  const clock = makeManualClock();
  let begun = 0;
  const barrier = sharedBarrier(clock, () => new Promise((resolve) => clock.after(100, resolve.bind(null, ++begun))));
  const early = [barrier(1_000), barrier(1_000)];
  await clock.advance(50);
  const late = barrier(1_000);
  await clock.advance(200);
  expect(await Promise.all([...early, late])).toEqual([1, 1, 2]);
});
