/**
 * Deletes and renames folders that a workload or an operator may have arranged: volumes, their copies, and working folders. The agent does that
 * only here, and refuses where it would cross a mount.
 */
import { rm, rmdir } from "node:fs/promises";
import { dirname } from "node:path";
import { refuseMounts, refuseMountsInside } from "@aether/system/internal/mounts";
import { syncPaths } from "./host-files.ts";
import { runTool } from "./tool.ts";

const slow = { timeout: 6 * 3_600_000 };

/** For the agent's own disk, where a file or an empty folder needs no child process. The kernel refuses these two calls for a mount point. */
export async function removeTree(path: string): Promise<void> {
  await rm(path, { force: true })
    .catch(() => rmdir(path))
    .catch(() => removeFolder(path));
}

/**
 * For any storage, also one that may hang. Node's recursive rm goes by paths: it fails in a deep tree, and follows a link that replaces a folder
 * meanwhile. rm(1) does neither.
 */
export async function removeFolder(path: string): Promise<void> {
  await refuseMounts(path);
  const remove = () => runTool("rm", ["-rf", "--", path], slow);
  await remove().catch(async (error: unknown) => {
    if (process.getuid?.() === 0) throw error;
    // Go's module cache has read-only folders. What a rootless container wrote belongs to subordinate user ids.
    await runTool("chmod", ["-R", "u+rwX", path])
      .catch(() => runTool("podman", ["unshare", "rm", "-rf", "--", path]))
      .catch(() => undefined);
    await remove();
  });
}

/** Deletes all that a folder holds. The folder itself may be a mount point. */
export async function emptyFolder(path: string): Promise<void> {
  await refuseMountsInside(path);
  await runTool("find", [path, "-mindepth", "1", "-delete"], slow);
}

/** Renames, and syncs both parent folders. */
export async function move(from: string, to: string): Promise<void> {
  await refuseMounts(from);
  await runTool("mv", ["-T", "--", from, to]);
  await syncPaths([dirname(from), dirname(to)]);
}
