/** Replaced data on the drivers with pools: it is kept, comes back, and is removed. It runs in the test guest, so it uses no test runner. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { readAt, writeAt } from "../../../../storage/replication/testing/blocks.ts";
import type { Disk, DiskDriver } from "../../../workloads/runtime/runtime.ts";
import type { Job } from "../job.ts";
import { keepReplacedData, noteKeptData } from "../replaced-data.ts";
import { orderOf, startJob } from "./backup-story.ts";

export const undoVolume = "undo.0.data";
const undoSizeBytes = 8 * 2 ** 20;

const fileOf = ({ type, path }: Disk): string => (type === "folder" ? join(path, "file") : path);

export async function undoesRestore(driver: DiskDriver, name: JobOrder["driver"], type: Disk["type"]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "aether-jobs-"));
  const terms = { driver: name, volume: undoVolume, sizeBytes: undoSizeBytes };
  const run = (task: JobTask, changes: Partial<JobOrder> = {}) =>
    startJob({ folder, driver, instance: () => undefined }, task, { ...terms, ...changes }).outcome;
  const attach = async () => fileOf(await driver.attach(undoVolume, undoSizeBytes, type));

  writeAt(await attach(), 0, "old");
  const restored = await restoreKeeping(driver, terms, type, (stage) => writeAt(fileOf(stage), 0, "new"));
  assert.deepEqual(restored, { name: "kept", volumes: [undoVolume] });
  assert.equal(readAt(await attach(), 0, 3), "new");

  const undone = await run({ kind: "rollback", name: "kept" }, { keepAs: "undone" });
  assert.deepEqual(undone, { kept: { name: "undone", volumes: [undoVolume] }, snapshots: ["kept", "undone"] });

  assert.deepEqual(await run({ kind: "remove-snapshot", name: "kept" }), { snapshots: ["undone"] });
  assert.equal(readAt(await attach(), 0, 3), "old");
  assert.deepEqual(await run({ kind: "rollback", name: "undone" }), { snapshots: ["undone"] });
  assert.deepEqual(await run({ kind: "remove-snapshot", name: "undone" }), { snapshots: [] });
  assert.equal(readAt(await attach(), 0, 3), "new");
  await driver.delete(undoVolume);
  rmSync(folder, { recursive: true });
}

/** The steps of a restore, with `fill` in the place of restic, which is slow under emulation. Resolves with what the job reports as kept. */
export async function restoreKeeping(
  driver: DiskDriver,
  terms: Pick<JobOrder, "driver" | "volume" | "sizeBytes">,
  type: Disk["type"],
  fill: (stage: Disk) => void,
) {
  const order = orderOf({ kind: "restore", from: terms.volume, backup: "" }, { ...terms, keepAs: "kept" });
  const job = { order, outcome: {}, on: () => ({ driver: () => Promise.resolve(driver) }) } as unknown as Job;
  await driver.replace(terms.volume, terms.sizeBytes, type, async (stage) => {
    fill(stage);
    await keepReplacedData(job, order);
  });
  await noteKeptData(job);
  return job.outcome.kept;
}
