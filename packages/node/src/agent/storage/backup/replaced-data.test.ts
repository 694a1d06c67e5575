import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Excluded, Job } from "./job.ts";
import { refuseSwapWithoutRoom, refuseSwapWithoutUndo } from "./replaced-data.ts";
import { orderOf } from "./testing/backup-story.ts";

const MiB = 2 ** 20;
const GiB = 2 ** 30;

/** The volume has 10 GiB, and the download 1 GiB. */
function checkRestore(freeBytes: number, paths: { path?: string }, excluded?: Excluded, present = ""): Promise<void> {
  const driver = {
    has: async () => true,
    attachReader: async () => ({ path: present }),
    measureSwap: async () => GiB,
    measureStagedCopy: async () => 20 * GiB,
    measurePool: async () => ({ name: "the pool", freeBytes, reserveBytes: 0 }),
  };
  const task = { kind: "restore", from: "db.0.data", backup: "5d1f09c2", ...paths } as const;
  const order = orderOf(task, { driver: "zfs", keepAs: "kept", mustKeep: true, swap: null });
  return refuseSwapWithoutUndo({ order, outcome: {}, on: () => ({ driver: async () => driver }) } as unknown as Job, excluded);
}

/** It has a file of 4 MiB in each of these folders. */
function makeTree(...folders: readonly string[]): string {
  const top = mkdtempSync(join(tmpdir(), "aether-room-"));
  onTestFinished(() => rmSync(top, { recursive: true }));
  for (const folder of folders) {
    mkdirSync(join(top, folder), { recursive: true });
    writeFileSync(join(top, folder, "file"), randomBytes(4 * MiB), { flush: true });
  }
  return top;
}

it("a restore of single paths is refused before the stop if the copy of the other files leaves no room for an undo", async () => {
  await expect(checkRestore(15 * GiB, { path: "one.txt" })).rejects.toThrow(/the pool has no room.*No data has changed/);
  await expect(checkRestore(21 * GiB, { path: "one.txt" })).resolves.toBeUndefined();
  await expect(checkRestore(15 * GiB, {})).resolves.toBeUndefined();
});

it("a restore is refused before the stop if the copies of the excluded folders leave no room for an undo", async () => {
  const present = makeTree("var/cache", "uploads");
  const excluded = { folders: ["var/cache", "gone"], stage: makeTree() };
  await expect(checkRestore(GiB + 7 * MiB, {}, excluded, present)).rejects.toThrow(/the pool has no room.*No data has changed/);
  await expect(checkRestore(GiB + 9 * MiB, {}, excluded, present)).resolves.toBeUndefined();
});

it("a machine's restore is refused before the stop if its images together have no room for their staged data", async () => {
  const top = makeTree("root@scratch", "data@scratch");
  const disks = ["root", "data"].map((volume) => ({ volume, driver: "qcow2", sizeBytes: GiB }) as const);
  function check(freeBytes: number): Promise<void> {
    const driver = { measurePool: async () => ({ name: "the disk", freeBytes, reserveBytes: 0 }) };
    const on = ({ volume }: { volume: string }) => ({ driver: async () => driver, place: async () => join(top, volume) });
    return refuseSwapWithoutRoom({ order: orderOf({ kind: "rollback", name: "noon" }, { disks }), on } as unknown as Job);
  }
  await expect(check(7 * MiB)).rejects.toThrow("the disk has no room for the new data in the image");
  await expect(check(9 * MiB)).resolves.toBeUndefined();
});
