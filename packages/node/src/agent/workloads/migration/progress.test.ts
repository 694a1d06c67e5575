import { expect, it } from "vitest";
import { watchProgress } from "./progress.ts";

const MiB = 2 ** 20;

/** Sends at 2 MiB/s for an hour. Returns the second in which it was given up, and why. */
function outcome(remainingAt: (second: number) => number): string {
  let second = 0;
  const report = watchProgress(
    () => undefined,
    () => second * 1_000,
  );
  try {
    for (; second < 3_600; second++)
      report({
        stage: "memory",
        totalBytes: 2 ** 36,
        remainingBytes: remainingAt(second),
        bytesPerSecond: 2 * MiB,
        throttlePercent: 99,
      });
    return "goes on";
  } catch (error) {
    return `${second}: ${(error as Error).message}`;
  }
}

it("a large machine on a slow link goes on, also if its guest undoes nine tenths of what is sent", () => {
  expect([2, 0.2].map((gain) => outcome((second) => 2 ** 36 - second * gain * MiB))).toEqual(["goes on", "goes on"]);
});

it("a remainder that swings is given up after 150 s, though each pass ends a page lower than the last", () => {
  const swinging = (second: number): number => (7 - 2 * (second % 4)) * MiB - 4_096 * Math.floor(second / 4);
  expect(outcome(swinging)).toMatch(/^15\d: for 150 s the guest has changed its memory faster than it could be sent/);
});
