/**
 * On btrfs a volume's folder is a subvolume, whose snapshot takes a moment at any size. It is renamed and deleted as any folder. Child processes
 * do the work, because a disk can hang.
 */
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { refuseMountsInside } from "@aether/system/internal/mounts";
import { isInstalled, runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "./content.ts";

/** The top folder of every subvolume has this inode. */
export const subvolumeInode = 256;

const quick = { timeout: 30_000 };

/** Only root can list subvolumes. */
export async function offersSubvolumes(folder: string): Promise<boolean> {
  if (process.getuid?.() !== 0 || !isInstalled("btrfs")) return false;
  return (await runTool("stat", ["-f", "-c", "%T", "--", folder], quick).catch(() => "")) === "btrfs";
}

export async function isSubvolume(folder: string): Promise<boolean> {
  if (!(await offersSubvolumes(folder))) return false;
  return Number(await runTool("stat", ["-c", "%i", "--", folder], quick)) === subvolumeInode;
}

/** Replaces an empty folder by a subvolume, where that is possible. Not for a machine's disks: no link or rename leads into a subvolume. */
export async function turnIntoSubvolume(folder: string): Promise<void> {
  if (!(await offersSubvolumes(folder))) return;
  await runTool("rmdir", ["--", folder]);
  await runTool("btrfs", ["subvolume", "create", folder]);
  await runTool("chmod", ["700", "--", folder]);
}

/** A snapshot would have empty folders in place of what is mounted inside, and of the subvolumes that a workload has made there. */
export async function canSnapshot(folder: string): Promise<boolean> {
  if (!(await isSubvolume(folder)) || !(await succeeds(refuseMountsInside(folder)))) return false;
  return (await runTool("btrfs", ["subvolume", "list", "-o", folder]).catch(() => null)) === "";
}

export async function snapshotSubvolume(from: string, to: string, signal: AbortSignal): Promise<void> {
  await runTool("btrfs", ["subvolume", "snapshot", from, to], { ...slow, signal });
}

/** Much faster than deleting its files. What stays is deleted as a folder. */
export async function dropSubvolume(folder: string): Promise<void> {
  if (await isSubvolume(folder)) await succeeds(runTool("btrfs", ["subvolume", "delete", folder], slow));
}

/** False while the file system has no quotas. Aether does not turn them on, because they slow down all of it. */
export const limitSubvolume = (folder: string, sizeBytes: number): Promise<boolean> =>
  succeeds(runTool("btrfs", ["qgroup", "limit", String(sizeBytes), folder], quick));
