/** Moves a member's backup repository to another folder, with its history. */
import { cp, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { exists } from "@aether/store/internal/log/folder";
import { makeFolder } from "@aether/system/internal/durable-file";

/**
 * Renames the folder; across disks, it is copied whole before the old one is removed. Resolves false, and changes nothing, when `from` is
 * missing or `to` exists.
 */
export async function moveRepository(from: string, to: string): Promise<boolean> {
  if (from === to || !(await exists(from)) || (await exists(to))) return false;
  await makeFolder(dirname(to), 0o700);
  const moved = await rename(from, to).catch((error: NodeJS.ErrnoException) => error);
  if (moved === undefined) return true;
  if (moved.code !== "EXDEV") throw moved;
  const making = `${to}.moving`;
  await rm(making, { recursive: true, force: true });
  await cp(from, making, { recursive: true });
  await rename(making, to);
  await rm(from, { recursive: true, force: true });
  return true;
}
