/**
 * A file system in a file, which holds one folder up to a size. It is XFS, which grows while it is mounted and has no `lost+found`.
 * `disk` is always the path of a folder with:
 * - `image`: the file system. Only `makeDisk` formats one, and only a file that it has just created;
 * - `size`: the size that it has been given, written when that is complete;
 * - `mount/`: its mount point, while it is mounted. `mount/aether-volume` is the folder, and `mount/ballast` takes the room that a small
 *   size leaves of the least file system.
 *
 * mount(8) attaches the loop device, and the kernel detaches it with the last mount.
 */
import { mkdir, readFile, rmdir, stat, statfs, truncate, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { errnoOf, ifMissing, writeAtomically } from "@aether/system/internal/durable-file";
import { runTool } from "../../workloads/runtime/tool.ts";
import { copyReserveBytesMax, slow } from "./content.ts";
import { measureFileSystem } from "./file-system.ts";

const MiB = 2 ** 20;
/** mkfs.xfs makes no smaller file system, and no smaller log. */
const imageBytesMin = 300 * MiB;
const logBytes = 64 * MiB;
/** What the least file system holds, rounded down. */
const capacityBytesMin = 218 * MiB;

const imageOf = (disk: string): string => join(disk, "image");
const mountPointOf = (disk: string): string => join(disk, "mount");
const ballastOf = (disk: string): string => join(mountPointOf(disk), "ballast");
/** For reflinks of the folder's files, which cannot lie in another file system. Only a running job needs them. */
export const clonesOf = (disk: string): string => join(mountPointOf(disk), "clones");
/** The uninstaller knows our mounts by this name. */
export const contentOf = (disk: string): string => join(mountPointOf(disk), "aether-volume");

/** Beside its log, XFS keeps 0.7 % for its trees and a twentieth, at most 32 MiB, for itself. They come on top of the size. */
function imageBytesFor(sizeBytes: number): number {
  const neededBytes = 1.01 * sizeBytes + logBytes + Math.min(32 * MiB, sizeBytes / 14);
  return Math.max(imageBytesMin, Math.ceil(neededBytes / MiB) * MiB);
}

/** Leaves it mounted. Its blocks are not reserved yet, so a restore needs room only for the data. */
export async function makeDisk(disk: string, sizeBytes: number): Promise<void> {
  await mkdir(disk, { mode: 0o700 });
  await writeFile(imageOf(disk), "", { flag: "wx", mode: 0o600 });
  await truncate(imageOf(disk), imageBytesFor(sizeBytes));
  const layout = ["-m", "reflink=1,rmapbt=0", "-l", `size=${logBytes}`, "-s", "size=4096"];
  await runTool("mkfs.xfs", ["-q", "-K", ...layout, imageOf(disk)], slow);
  await mountDisk(disk);
  await mkdir(contentOf(disk), { mode: 0o700 });
  const ballastBytes = Math.min(capacityBytesMin, (await measureFreeBytes(disk)) - MiB) - sizeBytes;
  await writeFile(ballastOf(disk), "", { mode: 0o600 });
  if (ballastBytes > 0) await runTool("fallocate", ["--length", String(ballastBytes), ballastOf(disk)]);
  await writeSize(disk, sizeBytes);
}

export async function mountDisk(disk: string): Promise<void> {
  if (await isMounted(mountPointOf(disk))) return;
  await mkdir(mountPointOf(disk), { recursive: true, mode: 0o700 });
  await runTool("mount", ["-t", "xfs", "-o", "loop", "--", imageOf(disk), mountPointOf(disk)], slow);
  // Without direct I/O the host caches each block twice. Not every file system below offers it.
  await succeeds(findDevice(disk).then((device) => runTool("losetup", ["--direct-io=on", device])));
}

export async function unmountDisk(disk: string): Promise<void> {
  // A file system that has shut down cannot be synced, and must be unmounted all the same.
  if (await isMounted(mountPointOf(disk))) await succeeds(syncDisk(disk));
  await removeMountPoint(mountPointOf(disk));
}

export const syncDisk = (disk: string) => runTool("sync", ["--file-system", mountPointOf(disk)], slow);

/**
 * A reader or a measurement may still have the folder open, as it may a folder that is deleted. Removing the mount point also ends the copies of
 * the mount in the namespaces of tasks, which would keep the image's blocks.
 */
export async function removeMountPoint(folder: string): Promise<void> {
  while (await isMounted(folder)) await runTool("umount", ["--lazy", "--", folder], slow);
  await rmdir(folder).catch(ifMissing(undefined));
}

/** Only for a mount of another file system than the one around it. */
export async function isMounted(folder: string): Promise<boolean> {
  if (await hasShutDown(folder)) return true;
  const [inner, outer] = await Promise.all([stat(folder), stat(dirname(folder))]).catch(ifMissing([]));
  return inner?.dev !== outer?.dev;
}

export function hasShutDown(folder: string): Promise<boolean> {
  return stat(folder).then(
    () => false,
    (error: unknown) => errnoOf(error) === "EIO",
  );
}

/** It must be mounted. Each step can be repeated after a crash, and a smaller size changes nothing. */
export async function growDisk(disk: string, sizeBytes: number): Promise<void> {
  if (sizeBytes <= (await readSize(disk))) return;
  await runTool("truncate", ["--size", `>${imageBytesFor(sizeBytes)}`, "--", imageOf(disk)]);
  await reserveBlocks(disk);
  await runTool("losetup", ["--set-capacity", await findDevice(disk)]);
  await runTool("xfs_growfs", [mountPointOf(disk)], slow);
  await runTool("truncate", ["--size", `<${Math.max(0, capacityBytesMin - sizeBytes)}`, "--", ballastOf(disk)]);
  await syncDisk(disk);
  await writeSize(disk, sizeBytes);
}

/**
 * Allocates all of the image, because a hole on a full disk gives the file system errors of I/O in place of "no space". fstrim(8) makes new
 * holes, so call it again and again. Rejects if the disk lacks the room.
 */
export async function reserveBlocks(disk: string): Promise<void> {
  const { size, blocks } = await stat(imageOf(disk));
  const missingBytes = size - 512 * blocks;
  if (missingBytes <= 0) return;
  // An allocation that fails keeps what it has got, and so would leave the disk full.
  const { name, freeBytes, reserveBytes } = await measureFileSystem(disk);
  if (freeBytes - missingBytes < Math.min(copyReserveBytesMax, reserveBytes))
    throw new Error(`${name} has no room to reserve ${bytesText(missingBytes)} of the volume's size; free room there`);
  await runTool("fallocate", ["--length", String(size), imageOf(disk)], slow);
}

/** Gives the unused blocks back, of a disk that gets no more writes. Failing to do so only costs room. */
export const releaseBlocks = (disk: string): Promise<boolean> => succeeds(runTool("fstrim", [mountPointOf(disk)], slow));

export async function measureFreeBytes(disk: string): Promise<number> {
  const { bavail, bsize } = await statfs(contentOf(disk));
  return bavail * bsize;
}

export const readSize = async (disk: string): Promise<number> => Number(await readFile(join(disk, "size"), "utf8"));

function writeSize(disk: string, sizeBytes: number): Promise<void> {
  return writeAtomically(join(disk, "size"), String(sizeBytes), { flush: true });
}

const findDevice = (disk: string): Promise<string> =>
  runTool("findmnt", ["--noheadings", "--first-only", "--output", "SOURCE", "--mountpoint", mountPointOf(disk)]);
