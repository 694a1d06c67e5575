/**
 * The property of backups: a writer makes numbered, synced records, and is backed up at random moments. Each restore must be a state that
 * really existed, and hold all that was acknowledged before its backup began. It also runs in the test guest, so it uses no test runner.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { templateOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { DiskDriver, Task } from "../../../workloads/runtime/runtime.ts";
import { startJob, type Instance, type JobSetting } from "./backup-story.ts";
import { makeQuickRepository } from "./quick-repository.ts";

/** Record N overwrites the slot `slotOf(N)`. So a slot that was read too early or too late shows. */
export interface Writer extends Instance {
  /** The number of the last record that is synced. */
  acknowledged(): number;
  /** Whether the restored folder is as the volume was after this record. */
  readRestored(folder: string): (record: number) => boolean;
  stop(): Promise<void>;
}

export const slotCount = 16;
/** Neighbouring records lie far apart. */
export const slotOf = (record: number): number => (record * 7) % slotCount;
/** For each slot the last record in it, or 0. */
export function slotsAfter(record: number): readonly number[] {
  const slots = Array.from({ length: slotCount }, () => 0);
  for (let each = Math.max(1, record - slotCount + 1); each <= record; each++) slots[slotOf(each)] = each;
  return slots;
}

export const writtenVolume = "story.0.data";
const restoredVolume = "copy.0.data";
export const sizeBytes = 32 * 2 ** 20;

export interface Trial {
  readonly seed: number;
  readonly rounds: number;
  readonly order: Partial<JobOrder>;
}

export async function checkBackups(setting: JobSetting, writer: Writer, { seed, rounds, order }: Trial): Promise<void> {
  const whileWriting = { ...setting, instance: () => writer };
  for (let round = 0; round < rounds; round++) {
    const waitedFor = writer.acknowledged() + 1 + (hash("sha256", `${seed}.${round}`, "buffer").readUInt8() % (2 * slotCount));
    for (const until = performance.now() + 60_000; writer.acknowledged() < waitedFor; await sleep(1))
      assert.ok(performance.now() < until, "the writer stands still");
    const first = writer.acknowledged();
    const { backup, fault } = await startJob(whileWriting, { kind: "backup" }, { ...order, volume: writtenVolume }).outcome;
    const last = writer.acknowledged() + 1;
    assert.equal(fault, undefined);
    assert.ok(backup?.consistency === "snapshot" || backup?.consistency === "frozen", `it holds ${backup?.consistency}`);
    const isStateAfter = writer.readRestored(await restoreCopy(setting, backup.id, order));
    const records = Array.from({ length: last - first + 1 }, (_, at) => first + at);
    assert.ok(
      records.some(isStateAfter),
      `seed ${seed}, round ${round}: the restore is no state from record ${first} to ${last}`,
    );
  }
}

/** Resolves with the folder of another volume, which has the backup's data. */
export async function restoreCopy(setting: JobSetting, backup: string, order: Partial<JobOrder>): Promise<string> {
  await setting.driver.delete(restoredVolume);
  const task = { kind: "restore", from: writtenVolume, backup } as const;
  const job = startJob({ ...setting, instance: () => undefined }, task, { ...order, volume: restoredVolume, sizeBytes });
  assert.equal((await job.outcome).fault, undefined);
  return (await setting.driver.attach(restoredVolume, sizeBytes, "folder")).path;
}

/** The property for a process that writes files. A driver without snapshots of its own needs `method = "snapshot"` for it. */
export async function backsUpOneMomentOfFiles(driver: DiskDriver, name: JobOrder["driver"], seed: number, rounds: number) {
  const folder = mkdtempSync(join(tmpdir(), "aether-jobs-"));
  makeQuickRepository(join(folder, "repository"), "password");
  const { path } = await driver.attach(writtenVolume, sizeBytes, "folder");
  // A job looks for a plain folder in its own data folder.
  if (name === "folder") symlinkSync(dirname(path), join(folder, "volumes"));
  const writer = startFileWriter(path, join(folder, "acknowledged"));
  try {
    const policy = { ...defaultBackupPolicy, method: "snapshot", maxPauseMs: 120_000 } as const;
    await checkBackups({ folder, driver, instance: () => undefined }, writer, { seed, rounds, order: { driver: name, policy } });
  } finally {
    await writer.stop();
    for (const volume of [writtenVolume, restoredVolume]) await driver.delete(volume);
    rmSync(folder, { recursive: true });
  }
}

/** Each slot is a file. The acknowledgements are a file's length, so that none is still on its way when it is counted. */
const fileWriter = `const fs = require("fs");
const slots = Array.from({ length: ${slotCount} }, (_, slot) => fs.openSync(String(slot), "r+"));
const slotOf = (record) => (record * ${slotOf(1)}) % ${slotCount};
const parent = process.ppid;
for (let record = 1; process.ppid === parent; record++) {
  fs.writeSync(slots[slotOf(record)], String(record).padStart(10), 0);
  fs.fsyncSync(slots[slotOf(record)]);
  fs.appendFileSync(process.argv[1], ".");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
}`;

export const processTask = {
  id: "story.0.1",
  folder: "/nonexistent",
  volumes: {},
  workload: "story",
  slot: "0",
  template: templateOf({ volumes: [{ name: "data", path: "data", sizeBytes, driver: "folder" }] }),
} as Task;

function startFileWriter(folder: string, acknowledgements: string): Writer {
  for (let slot = 0; slot < slotCount; slot++) writeFileSync(join(folder, String(slot)), "0".padStart(10), { flush: true });
  writeFileSync(acknowledgements, "");
  const child = spawn(process.execPath, ["-e", fileWriter, acknowledgements], { cwd: folder, detached: true, stdio: "inherit" });
  const exited = once(child, "exit");
  return {
    task: processTask,
    pid: child.pid,
    acknowledged() {
      assert.equal(child.exitCode, null, "the writer has ended");
      return statSync(acknowledgements).size;
    },
    readRestored(restored) {
      const found = slotsAfter(0).map((_, slot) => Number(readFileSync(join(restored, String(slot)), "utf8")));
      return (record) => slotsAfter(record).every((expected, slot) => found[slot] === expected);
    },
    async stop() {
      child.kill("SIGKILL");
      await exited;
    },
  };
}
