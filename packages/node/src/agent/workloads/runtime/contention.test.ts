import { expect, it } from "vitest";
import { precedenceOf } from "./contention.ts";

const MiB = 2 ** 20;
const nodeBytes = 4_096 * MiB;

/** The kernel's `oom_badness`, in thousandths of the node's memory. */
function badness(reservedMiB: number, usedMiB: number, limit: { readonly memoryLimitBytes?: number } = { memoryLimitBytes: 0 }) {
  const resources = { cpuMillis: 50, memoryBytes: reservedMiB * MiB, diskBytes: 0 };
  return precedenceOf({ resources, ...limit }, nodeBytes).oomScore + (1_000 * usedMiB * MiB) / nodeBytes;
}

it("a small instance above its reservation is killed before a large one within it, and before a member of any size", () => {
  const above = badness(64, 100);
  expect(above).toBeGreaterThan(badness(2_048, 2_040));
  expect(above).toBeGreaterThan(badness(3_000, 3_000, {}));
  expect(above).toBeGreaterThan(1_000);
});
