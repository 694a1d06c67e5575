import { expect, it } from "vitest";
import type { MigrationProgress } from "@aether/core/internal/migration/vm/protocol";
import { mirrorProgress, watchProgress } from "./progress.ts";

const MiB = 2 ** 20;
const GiB = 2 ** 30;

/** Takes one sample a second. Returns the second in which the migration was given up, and why. */
function outcome(samples: Iterable<MigrationProgress>): string {
  let second = 0;
  const report = watchProgress(
    () => undefined,
    () => second * 1_000,
  );
  try {
    for (const sample of samples) {
      report(sample);
      second++;
    }
    return "done";
  } catch (error) {
    return `${second}: ${(error as Error).message}`;
  }
}

/** Up to 1,000 passes, each as large as `next` makes it from the last. */
function* memory(totalBytes: number, bytesPerSecond: number, next: (bytes: number) => number): Iterable<MigrationProgress> {
  let bytes = totalBytes;
  for (let passes = 0; passes < 1_000 && bytes > bytesPerSecond; passes++) {
    for (let remainingBytes = bytes; remainingBytes > 0; remainingBytes -= bytesPerSecond)
      yield { stage: "memory", totalBytes, remainingBytes, bytesPerSecond, throttlePercent: 0 };
    bytes = next(bytes);
  }
}

it.each([0.3, 0.6, 0.85])("memory whose passes shrink to %d of the last is sent, though each takes minutes", (share) => {
  expect(outcome(memory(64 * GiB, 110 * MiB, (bytes) => bytes * share))).toBe("done");
});

it("memory whose passes hardly shrink is given up after 150 s, though each ends a page lower than the last", () => {
  expect(outcome(memory(7 * MiB, 2 * MiB, (bytes) => bytes - 4_096))).toMatch(
    /^15\d: for 150 s the guest has changed its memory faster than it could be sent/,
  );
});

it("memory whose passes stay the same is given up only 150 s after QEMU has slowed its guest as much as it can", () => {
  const passes = [...memory(2 * GiB, 110 * MiB, (bytes) => bytes)];
  // QEMU's defaults: 20 % at first, and 10 more after every second pass.
  const samples = passes.map((sample, s) => ({ ...sample, throttlePercent: Math.min(99, 20 + 10 * Math.floor(s / 38)) }));
  expect(outcome(samples)).toMatch(/^455: /);
});

const mirror = (len: number, offset: number) => ({ status: "running", len, offset });
const seconds = Array.from({ length: 600 }, (_, second) => second);

it("a disk is sent at 2 MiB/s after 60 GiB of holes, which QEMU counts as done at once", () => {
  expect(outcome(seconds.map((s) => mirrorProgress([mirror(64 * GiB, 60 * GiB + s * 2 * MiB)], s * 1_000)))).toBe("done");
});

it("a large disk is sent that QEMU has counted later than a small one", () => {
  const at = (s: number) => [mirror(48 * MiB, 4 * MiB), mirror(s === 0 ? 0 : 64 * GiB, s * 2 * MiB)];
  expect(outcome(seconds.map((s) => mirrorProgress(at(s), s * 1_000)))).toBe("done");
});

it.each([
  ["has finished", 4_096, [mirror(80 * GiB, 0)]],
  ["is under way", 0, []],
])("a disk is sent whose guest's write %s while QEMU still counts", (_, offset, others) => {
  const at = (s: number) => [...others, s === 0 ? mirror(4_096, offset) : mirror(64 * GiB, s * 2 * MiB)];
  expect(outcome(seconds.map((s) => mirrorProgress(at(s), s * 1_000)))).toBe("done");
});

it("a disk whose guest writes as much as is sent is given up", () => {
  expect(outcome(seconds.map((s) => mirrorProgress([mirror(GiB + s * MiB, s * MiB)], s * 1_000)))).toMatch(/^151: .* its disks/);
});
