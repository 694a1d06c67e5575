/** A running machine's disk goes to another driver of its node. The commands are in QEMU's "Live Block Device Operations". */
import type { MoveRole } from "@aether/core/internal/migration/volume/protocol";
import {
  blockBytes,
  compareAll,
  compareRest,
  unequalMax,
  type Comparison,
  type DigestBlocks,
} from "../../workloads/migration/comparison.ts";
import { digestOwnBlocks } from "../../workloads/migration/digests.ts";
import { exportDrives } from "../../workloads/migration/nbd.ts";
import { lendToEngine } from "../../workloads/runtime/vm/engine-user.ts";
import { listDrives, type Monitor, type BlockJob } from "../../workloads/runtime/vm/monitor.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import type { Pass } from "./ports.ts";
import { askWorker } from "./programs.ts";
import { syncContent, type Content } from "./site.ts";

/** A qcow2 image is read through its QEMU, which has the image's tables in its cache. `bytes` is the size that the guest sees. */
export interface OpenImage {
  readonly shape: "image";
  readonly runFolder: string;
  readonly bytes: number;
}

export interface Mirroring {
  readonly migration: string;
  readonly monitor: Monitor;
  readonly from: Content | OpenImage;
  readonly to: Content;
  readonly signal: AbortSignal;
}

/** Of the job, and of the copy's block node, which the drive keeps after the switch. */
const prefix = "moved-";

const findJob = async (monitor: Monitor, migration: string): Promise<BlockJob | undefined> =>
  (await monitor.ask<readonly BlockJob[]>("query-block-jobs")).find(({ device }) => device === prefix + migration);

/** Resolves with the job when `isOver` holds. One that is gone or has ended is a fault, unless `isOver` accepts it. */
async function watchJob(
  monitor: Monitor,
  migration: string,
  isOver: (job: BlockJob) => boolean,
  everyMs?: number,
): Promise<BlockJob> {
  const pick = (all: readonly BlockJob[]): BlockJob => {
    const job = all.find(({ device }) => device === prefix + migration);
    if (job === undefined) throw new Error("the machine has restarted");
    if (job.status === "concluded" && !isOver(job))
      throw new Error(`the disk could not be mirrored: ${job.error ?? "it was cancelled"}`);
    return job;
  };
  return pick(await monitor.watch<readonly BlockJob[]>("query-block-jobs", (all) => isOver(pick(all)), everyMs));
}

/** Begins the mirror, or goes on with that of an earlier agent. */
export async function mirrorDisk(
  mirroring: Mirroring,
  at: { readonly runFolder: string; readonly drive: string; readonly bytesPerSecond: number | null },
  onProgress: Pass["onProgress"],
): Promise<Comparison> {
  const { migration, monitor, from, to, signal } = mirroring;
  const name = prefix + migration;
  if ((await findJob(monitor, migration))?.status === "concluded") await monitor.ask("job-dismiss", { id: name });
  if ((await findJob(monitor, migration)) === undefined) {
    await dropUnusedNodes(monitor);
    const size = (await listDrives(monitor)).find(({ id }) => id === at.drive)?.bytes;
    const isDevice = (await runTool("stat", ["-L", "-c", "%F", "--", to.path])).startsWith("block");
    await lendToEngine(at.runFolder, to.path, (filename) => {
      const file = { driver: isDevice ? "host_device" : "file", filename, discard: "unmap" };
      // A mirror demands equal sizes. LVM rounds up to its extents, so a device may be larger than the drive, and so may its copy.
      const limit = isDevice || to.bytes !== size ? { size } : {};
      return monitor.ask("blockdev-add", { driver: "raw", "node-name": name, discard: "unmap", file, ...limit });
    });
    const job = { "job-id": name, "auto-dismiss": false, speed: at.bytesPerSecond ?? 0 };
    // With `write-blocking`, a block that was once equal on both disks stays equal, so the blocks can be compared while the guest runs.
    await monitor.ask("blockdev-mirror", { ...job, device: at.drive, target: name, sync: "full", "copy-mode": "write-blocking" });
  }
  const began = performance.now();
  const tell = (stage: "copy" | "checksums", doneBytes: number, totalBytes: number): void => {
    const bytesPerSecond = Math.round(doneBytes / Math.max(1, (performance.now() - began) / 1_000));
    onProgress({ stage, totalBytes, remainingBytes: Math.max(0, totalBytes - doneBytes), bytesPerSecond });
  };
  await watchJob(monitor, migration, ({ status, offset, len }) => {
    if (status === "running") tell("copy", offset, len);
    return status === "ready";
  });
  if (from.shape === "image") await exportImageDrive(monitor, at.runFolder, at.drive);
  const comparison = await compareAll([{ id: at.drive, bytes: from.bytes }], digestBoth(mirroring), (doneBytes, unequal) => {
    if (unequal.length > unequalMax) throw new Error(`the copy differs from the disk in more than ${unequalMax} blocks`);
    tell("checksums", doneBytes, from.bytes);
  });
  // What is synced now need not be in the pause.
  await syncContent(to, signal);
  return comparison;
}

async function exportImageDrive(monitor: Monitor, runFolder: string, drive: string): Promise<void> {
  await endExports(monitor);
  await exportDrives(
    monitor,
    runFolder,
    (await listDrives(monitor)).filter(({ id }) => id === drive),
    false,
  );
}

/** QEMU refuses this if it has no server. */
const endExports = (monitor: Monitor): Promise<unknown> => monitor.ask("nbd-server-stop").catch(() => undefined);

function digestImageAndCopy({ runFolder }: OpenImage, to: Content, signal: AbortSignal): DigestBlocks {
  const digestImage = digestOwnBlocks(runFolder, signal);
  return async (blocks) => {
    // Both sides fill a shorter last block with zeros.
    const whole = blocks.map((block) => ({ ...block, bytes: blockBytes }));
    const [own, theirs] = await Promise.all([digestImage(whole), askWorker("blockDigester", { path: to.path, blocks }, signal)]);
    return { own, theirs: JSON.parse(theirs) as readonly string[] };
  };
}

function digestBoth({ from, to, signal }: Mirroring): DigestBlocks {
  if (from.shape === "image") return digestImageAndCopy(from, to, signal);
  return async (blocks) =>
    JSON.parse(await askWorker("mirrorDigester", { path: from.path, copy: to.path, blocks }, signal)) as Awaited<
      ReturnType<DigestBlocks>
    >;
}

/** QEMU does not pass the guest's flushes on to a mirror, so the guest stands still from this sync until the decision. */
export async function sealDisks(mirroring: Mirroring, before: Comparison): Promise<Record<MoveRole, string>> {
  const { migration, monitor, to, signal } = mirroring;
  await watchJob(monitor, migration, ({ status }) => status === "ready", 10);
  await monitor.ask("stop");
  await watchJob(monitor, migration, ({ status, offset, len }) => status === "ready" && offset === len, 10);
  const [{ own, theirs }] = await Promise.all([compareRest(before, digestBoth(mirroring)), syncContent(to, signal)]);
  return { source: own, target: theirs };
}

/** The job is dismissed last. So without one there is nothing to do, and a guest that is paused is another's. */
export async function endMirroring(monitor: Monitor, migration: string, keep: MoveRole): Promise<void> {
  const id = prefix + migration;
  const found = await findJob(monitor, migration);
  if (found !== undefined) {
    await endExports(monitor);
    if (found.status !== "concluded") await monitor.ask(keep === "target" ? "job-complete" : "job-cancel", { id });
    const { error } = await watchJob(monitor, migration, ({ status }) => status === "concluded", 10);
    // The volume is the copy now, and that is whole. The guest must boot from it rather than go on with the other disk.
    if (keep === "target" && error !== undefined) return void (await monitor.ask("quit").catch(() => undefined));
    await monitor.ask("cont");
    await monitor.ask("job-dismiss", { id });
  }
  await dropUnusedNodes(monitor);
}

/** QEMU refuses to delete a node that a drive uses. */
async function dropUnusedNodes(monitor: Monitor): Promise<void> {
  for (const { "node-name": name } of await monitor.ask<readonly { "node-name": string }[]>("query-named-block-nodes", {
    flat: true,
  }))
    if (name.startsWith(prefix)) await monitor.ask("blockdev-del", { "node-name": name }).catch(() => undefined);
}
