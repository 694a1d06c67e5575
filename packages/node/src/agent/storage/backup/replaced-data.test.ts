import { expect, it } from "vitest";
import type { Job } from "./job.ts";
import { refuseSwapWithoutUndo } from "./replaced-data.ts";
import { orderOf } from "./testing/backup-story.ts";

const GiB = 2 ** 30;

/** The volume has 10 GiB, and the download 1 GiB. */
function checkRestore(freeBytes: number, paths: { path?: string }): Promise<void> {
  const driver = {
    has: async () => true,
    measureSwap: async () => GiB,
    measureStagedCopy: async () => 20 * GiB,
    measurePool: async () => ({ name: "the pool", freeBytes, reserveBytes: 0 }),
  };
  const task = { kind: "restore", from: "db.0.data", backup: "5d1f09c2", ...paths } as const;
  const order = orderOf(task, { driver: "zfs", keepAs: "kept", mustKeep: true, swap: null });
  return refuseSwapWithoutUndo({ order, outcome: {}, on: () => ({ driver: async () => driver }) } as unknown as Job);
}

it("a restore of single paths is refused before the stop if the copy of the other files leaves no room for an undo", async () => {
  await expect(checkRestore(15 * GiB, { path: "one.txt" })).rejects.toThrow(/the pool has no room.*No data has changed/);
  await expect(checkRestore(21 * GiB, { path: "one.txt" })).resolves.toBeUndefined();
  await expect(checkRestore(15 * GiB, {})).resolves.toBeUndefined();
});
