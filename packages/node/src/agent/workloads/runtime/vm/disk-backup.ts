/**
 * Has QEMU copy a running machine's disk as of one moment, by its backup job ("Live Block Device Operations" in QEMU's manual). Before the
 * guest overwrites a block that is not copied yet, QEMU copies it. So the guest runs on, and nobody else reads the disk's file.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { runTool } from "../tool.ts";
import { backupJobs } from "./copy-source.ts";
import { ask, endBlockJob, listBackupSources, listJobs, tuning, type MachineDisk } from "./disk-copy.ts";
import { lendToEngine } from "./engine-user.ts";
import { syncPaths } from "../host-files.ts";

export interface DiskBackup {
  /** Resolves when the file is complete. An abort ends the job. */
  finish(signal: AbortSignal, onProgress: (doneBytes: number, totalBytes: number) => void): Promise<void>;
}

/** Of the job and its target. */
const name = backupJobs.ofVolume;
const pollMs = 50;

/**
 * Begins to copy the disk into `file`, a new sparse raw file in a private folder. The copy shows the disk as it is during this call.
 * After a failure, call {@link endDiskBackup}.
 *
 * QEMU would allocate every zero in a raw target. So the target is a qcow2 image with `file` as its external data file: data lies there at
 * the guest's own offsets, and zeros are only flags in the image (QEMU's docs/interop/qcow2). The image itself is never read.
 */
export async function beginDiskBackup({ runFolder, drive }: MachineDisk, file: string): Promise<DiskBackup> {
  const tables = `${file}.tables`;
  await endDiskBackup(runFolder);
  const drives = await listBackupSources(runFolder);
  const source = drives.find(({ id }) => id === drive);
  if (source === undefined) throw new Error(`the machine has no drive ${drive} yet; try again`);
  // qemu-img takes a comma for the end of an option, unless it is doubled.
  const dataFile = `data_file=${file.replaceAll(",", ",,")}`;
  await runTool("qemu-img", ["create", "-q", "-f", "qcow2", "-o", dataFile, "--", tables, String(source.bytes)]);
  // An export that squashes root cannot give the files to the engine's user. The folder keeps others out.
  await runTool("chmod", ["666", "--", tables, file]);
  await openTarget(runFolder, tables, file);
  const backup = { "job-id": name, device: source.node, target: name, sync: "full", "auto-dismiss": false };
  await ask(runFolder, "blockdev-backup", { ...backup, ...tuning });
  return {
    async finish(signal, onProgress) {
      try {
        await awaitConclusion(runFolder, signal, onProgress);
      } finally {
        await endDiskBackup(runFolder).catch(() => undefined);
      }
      await runTool("rm", ["--", tables]);
      await runTool("chmod", ["600", "--", file]);
      // QEMU writes whole clusters, and no zeros at the end.
      await runTool("truncate", ["--size", String(source.bytes), "--", file]);
      // A file server may report a failed write only now.
      await syncPaths([file], { signal, timeout: 0 });
    },
  };
}

/** Ends a copy that is under way, also one of an earlier agent. */
export const endDiskBackup = (runFolder: string): Promise<void> => endBlockJob(runFolder, name);

async function openTarget(runFolder: string, tables: string, file: string): Promise<void> {
  // QEMU would hold the guest while it syncs the files.
  const cache = { "no-flush": true };
  const nodeOf = (filename: string) => ({ driver: "file", filename, cache });
  const target = { driver: "qcow2", "node-name": name, cache, "detect-zeroes": "on" };
  await lendToEngine(runFolder, tables, (tablesName) =>
    lendToEngine(runFolder, file, (fileName) =>
      ask(runFolder, "blockdev-add", { ...target, file: nodeOf(tablesName), "data-file": nodeOf(fileName) }),
    ),
  );
}

async function awaitConclusion(runFolder: string, ...[signal, onProgress]: Parameters<DiskBackup["finish"]>): Promise<void> {
  const stopped = "the machine has stopped while QEMU copied its disk; try again";
  for (;;) {
    const jobs = await listJobs(runFolder).catch((error: unknown) => {
      throw new Error(stopped, { cause: error });
    });
    const job = jobs.find(({ id }) => id === name);
    if (job === undefined) throw new Error(stopped);
    if (job.error !== undefined) throw new Error(`QEMU could not copy the disk: ${job.error}`);
    if (job.status === "concluded") return;
    onProgress(job["current-progress"], job["total-progress"]);
    await sleep(pollMs, undefined, { signal });
  }
}
