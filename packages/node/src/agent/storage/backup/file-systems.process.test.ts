/** Backups, snapshots and restores of the folders that have a file system's help: a subvolume of btrfs, and a disk of their own. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { describe, expect, it, onTestFinished } from "vitest";
import { mountSmallDisk, whyNoSmallDisk } from "../../../testing/small-disk.ts";
import { isInstalled, runTool } from "../../workloads/runtime/tool.ts";
import { subvolumeInode } from "../drivers/btrfs.ts";
import { folderDriver, volumesFolder } from "../drivers/folder.ts";
import { unmountVolumes } from "../drivers/limited-folder.ts";
import { keepsSnapshots } from "../drivers/testing/content-story.ts";
import { startJob } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { processTask, writtenVolume as volume } from "./testing/true-backups.ts";

const MiB = 2 ** 20;
const sizeBytes = 32 * MiB;
const policy = { ...defaultBackupPolicy, method: "snapshot", maxPauseMs: 30_000 } as const;

/** A volume with a limit and a running writer, on btrfs or on this computer's own disk. */
async function setUp(isOnBtrfs: boolean) {
  const folder = mkdtempSync("/var/tmp/aether file systems-");
  const disk = isOnBtrfs ? mountSmallDisk(folder, 400, "btrfs") : undefined;
  const writer = spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
  const exited = once(writer, "exit");
  onTestFinished(async () => {
    writer.kill("SIGKILL");
    await exited;
    await unmountVolumes(volumesFolder(folder));
    disk?.unmount();
    rmSync(folder, { recursive: true });
  });
  makeQuickRepository(join(folder, "repository"), "password");
  const driver = folderDriver(folder, { isLimited: true, ownsHost: true });
  const { path: data } = await driver.attach(volume, sizeBytes, "folder");
  const running = { folder, driver, instance: () => ({ task: processTask, pid: writer.pid ?? 0 }) };
  const run = (task: JobTask) => startJob(running, task, { inPasses: true, policy, sizeBytes }).outcome;
  async function backUpAndRestore(): Promise<void> {
    writeFileSync(join(data, "file"), "backed up");
    const { backup, fault } = await run({ kind: "backup" });
    expect([fault, backup?.consistency]).toEqual([undefined, "frozen"]);
    writeFileSync(join(data, "later"), "");
    const task = { kind: "restore", from: volume, backup: backup?.id ?? "" } as const;
    expect(await startJob({ ...running, instance: () => undefined }, task, { sizeBytes }).outcome).toEqual({});
    expect([readdirSync(data), readFileSync(join(data, "file"), "utf8")]).toEqual([["file"], "backed up"]);
  }
  return { folder, driver, data, run, backUpAndRestore };
}

const allocate = (folder: string, mebibytes: number) =>
  runTool("fallocate", ["-l", `${mebibytes}MiB`, join(folder, `big-${mebibytes}`)]);

describe.skipIf(!isInstalled("restic") || whyNoSmallDisk("btrfs") !== null)("a volume on btrfs", { timeout: 120_000 }, () => {
  it("is a subvolume, also after a restore, and its snapshot and its backup are the file system's", async () => {
    const { folder, data, run, backUpAndRestore } = await setUp(true);
    await backUpAndRestore();
    // A backup in passes would have two parts.
    expect(readdirSync(join(folder, "repository/snapshots"))).toHaveLength(1);
    expect(await run({ kind: "snapshot", name: "one" })).toMatchObject({ snapshot: { consistency: "frozen" } });
    expect([statSync(data).ino, statSync(`${data}@snapshots/one/data`).ino]).toEqual([subvolumeInode, subvolumeInode]);
    expect([readdirSync(`${data}@snapshots`), existsSync(`${data}@disk`)]).toEqual([["one"], false]);
  });

  it("is copied by file while it holds another subvolume, which a snapshot would leave out", async () => {
    const { data, run } = await setUp(true);
    await runTool("btrfs", ["subvolume", "create", join(data, "inner")]);
    writeFileSync(join(data, "inner/file"), "");
    await run({ kind: "snapshot", name: "one" });
    expect(readdirSync(`${data}@snapshots/one/data/inner`)).toEqual(["file"]);
  });

  it("has a limit that grows if the file system has quotas, and leaves nothing", async () => {
    const { folder, driver, data } = await setUp(true);
    await runTool("btrfs", ["quota", "enable", folder]);
    await driver.maintain(volume, 8 * MiB);
    await expect(allocate(data, 12)).rejects.toThrow("quota exceeded");
    await driver.maintain(volume, 64 * MiB);
    await allocate(data, 12);
    await driver.delete(volume);
    await keepsSnapshots(driver);
    expect(await runTool("btrfs", ["subvolume", "list", folder])).toBe("");
  });
});

const hasDisks = isInstalled("restic") && isInstalled("mkfs.xfs") && whyNoSmallDisk("ext4") === null;

describe.skipIf(!hasDisks)("a volume with a disk of its own", { timeout: 120_000 }, () => {
  it("is backed up in passes, and has its limit after a restore", async () => {
    const { data, backUpAndRestore } = await setUp(false);
    await backUpAndRestore();
    await expect(allocate(data, 40)).rejects.toThrow("No space left");
  });

  it("gets back a single file that fills more than half of it", async () => {
    const { folder, driver, data, run } = await setUp(false);
    const content = Buffer.alloc(20 * MiB, "backed up");
    writeFileSync(join(data, "file"), content);
    const { backup } = await run({ kind: "backup" });
    writeFileSync(join(data, "file"), Buffer.alloc(20 * MiB, "damaged"));
    const task = { kind: "restore", from: volume, backup: backup?.id ?? "", path: "file" } as const;
    expect(await startJob({ folder, driver, instance: () => undefined }, task, { sizeBytes }).outcome).toEqual({});
    expect([readdirSync(data), readFileSync(join(data, "file")).equals(content)]).toEqual([["file"], true]);
  });
});
