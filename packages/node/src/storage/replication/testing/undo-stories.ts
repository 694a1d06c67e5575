/** The data that restores replace, in the guest's pools. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { statSync } from "node:fs";
import { join } from "node:path";
import { refuseOverfill } from "../../../agent/storage/drivers/content.ts";
import { restoreKeeping, undoesRestore, undoVolume as volume } from "../../../agent/storage/backup/testing/undo-story.ts";
import { LvmDriver } from "../../../agent/storage/drivers/lvm.ts";
import { whenIdle, ZfsDriver } from "../../../agent/storage/drivers/zfs.ts";
import { MiB, sh } from "../../../agent/workloads/runtime/testing/in-guest/stage.ts";
import { readAt, writeAt } from "./blocks.ts";

export async function zfsUndo(): Promise<void> {
  sh("zfs create -o snapdir=visible tank/undo");
  for (const type of ["folder", "device"] as const) await undoesRestore(new ZfsDriver("tank/undo"), "zfs", type);
}

/** The pool has 10 MiB free, of which a swap must leave 6.4. */
export async function zfsUndoRoom(): Promise<void> {
  sh("zfs create -o compression=off -o quota=64M tank/tight; zfs create -o reservation=54M tank/tight/stranger");
  const driver = new ZfsDriver("tank/tight");
  const terms = { driver: "zfs", volume, sizeBytes: 32 * MiB } as const;
  const attach = () => driver.attach(volume, terms.sizeBytes, "folder");
  const restoreFile = (at: number, data: Buffer) =>
    restoreKeeping(driver, terms, "folder", ({ path }) => writeAt(join(path, "file"), at, data));
  await attach();
  const besideHole = await restoreFile(20 * MiB, randomBytes(1));
  assert.deepEqual(besideHole, { name: "kept", volumes: [volume] });
  await driver.deleteSnapshot(volume, "kept");

  const measured = driver.replace(volume, terms.sizeBytes, "folder", async ({ path }) => {
    writeAt(join(path, "file"), 0, randomBytes(4 * MiB));
    await refuseOverfill(driver, await driver.measureSwap(volume, true), "an undo");
  });
  await assert.rejects(measured, /has no room for an undo/);
  const besideData = await restoreFile(0, randomBytes(4 * MiB));
  assert.deepEqual(besideData?.volumes, []);
  assert.match(besideData?.whyNot ?? "", /has no room for the old data beside the new/);
  assert.equal(statSync(join((await attach()).path, "file")).size, 4 * MiB);
  await whenIdle("destroy", "-r", "tank/tight");
}

export async function lvmUndo(): Promise<void> {
  await undoesRestore(new LvmDriver("thick"), "lvm", "folder");
  await undoesRestore(new LvmDriver("lean/pool"), "lvm", "folder");
}

/** The group has room for the larger draft and for the snapshot, but then none for the volume to grow. */
export async function lvmUndoRoom(): Promise<void> {
  sh("truncate -s 64M /tmp/tight; vgcreate tight $(losetup --find --show /tmp/tight)");
  const driver = new LvmDriver("tight");
  const terms = { driver: "lvm", volume, sizeBytes: 32 * MiB } as const;
  writeAt((await driver.attach(volume, 8 * MiB, "device")).path, 0, "old");
  const measured = driver.replace(volume, terms.sizeBytes, "device", async () => {
    await refuseOverfill(driver, await driver.measureSwap(volume, true), "an undo");
  });
  await assert.rejects(measured, /has no room for an undo/);
  const kept = await restoreKeeping(driver, terms, "device", ({ path }) => writeAt(path, 0, "new"));
  assert.deepEqual(kept?.volumes, []);
  assert.match(kept?.whyNot ?? "", /has no room for the old data beside the new/);
  assert.equal(readAt((await driver.attach(volume, terms.sizeBytes, "device")).path, 0, 3), "new");
}
