/** The file system of a cloud disk. Its mount point `point` exists only while it is mounted, so that nothing takes that for an empty disk. */
import { constants } from "node:fs";
import { mkdir, open, readdir, rmdir, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { errnoOf } from "@aether/system/internal/durable-file";
import { findMountPoint } from "@aether/system/internal/mounts";
import { textIn } from "@aether/system/internal/read-or-empty";
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";
import { volumesRootName } from "../drivers/shared-folder.ts";
import { hasShutDown } from "../drivers/xfs-file.ts";

const holdersScript = embed(import.meta.url, "./holders.sh");
const holdersShownMax = 5;
/** The folders that hold only notes (docs/internals/storage.md). Some outlive their volume. */
const notesPattern = /@(?:epoch|owner-[^@]+|migration-[^@]+)$/;

export const isMounted = (point: string): boolean => findMountPoint(point) === point;

/** The folder above is closed to other users, as the agent's data folder is. */
export async function mount(device: string, point: string): Promise<void> {
  await mkdir(point, { recursive: true, mode: 0o700 });
  try {
    await runTool("mount", ["-t", "xfs", "--", device, point], slow);
  } catch (error) {
    await succeeds(rmdir(point));
    throw error;
  }
}

/** It must be mounted. Also after a crash between the first mount and this step. */
export async function makeVolumesRoot(point: string): Promise<void> {
  await mkdir(join(point, volumesRootName), { recursive: true, mode: 0o700 });
}

/** Never lazily: the disk is detached next, and whoever still wrote to it would lose those writes. */
export async function unmount(point: string): Promise<void> {
  if (isMounted(point)) {
    // A file system that has shut down cannot be synced, and must be unmounted all the same.
    await succeeds(runTool("sync", ["--file-system", point], slow));
    await runTool("umount", ["--", point], slow).catch(async (error: unknown) => {
      throw (await explainHolders(point, "")) ?? error;
    });
  }
  // This also ends the copies of the mount in other namespaces.
  await succeeds(rmdir(point));
}

/** A container's bind mount outlives the node's mount. The kernel refuses to open a device exclusively while any namespace has it mounted. */
export async function refuseBusyDevice(device: string, point: string): Promise<void> {
  try {
    await (await open(device, constants.O_RDONLY | constants.O_EXCL)).close();
  } catch (error) {
    if (errnoOf(error) === "EBUSY") throw (await explainHolders(point, device)) ?? new Error(`${device} is still in use`);
  }
}

async function explainHolders(point: string, device: string): Promise<Error | undefined> {
  const holders = await runTool("sh", ["-c", holdersScript, "sh", point, device]).catch(() => "");
  if (holders === "") return undefined;
  return new Error(`it cannot be unmounted while ${holders.split("\n").slice(0, holdersShownMax).join(", ")} uses it`);
}

/** Why the mounted file system takes no more writes, or null. */
export async function findBreakage(point: string): Promise<string | null> {
  if (await hasShutDown(point)) return "its file system has shut down after an error; the kernel's log has the cause";
  return (await measureDevice(point)) === 0 ? "its device has vanished" : null;
}

/** The bytes of the mounted device, or 0 if that is gone. The bits of its number are those of makedev(3). */
export async function measureDevice(point: string): Promise<number> {
  const { dev } = await stat(point);
  const major = (dev >>> 8) & 0xf_ff;
  const minor = (dev & 0xff) | ((dev >>> 12) & 0xf_ff_00);
  return 512 * Number(textIn(`/sys/dev/block/${major}:${minor}/size`));
}

export const grow = (point: string): Promise<string> => runTool("xfs_growfs", ["-d", point], slow);

export async function measureUse(point: string): Promise<{ readonly usedBytes: number; readonly totalBytes: number }> {
  const { blocks, bavail, bsize } = await statfs(point);
  return { usedBytes: (blocks - bavail) * bsize, totalBytes: blocks * bsize };
}

/** An empty disk is deleted, so whatever is not known to be a note counts as data, also a file that an operator has put there. */
export async function isEmpty(point: string): Promise<boolean> {
  if ((await readdir(point)).some((name) => name !== volumesRootName)) return false;
  return (await readdir(join(point, volumesRootName))).every((name) => notesPattern.test(name));
}
