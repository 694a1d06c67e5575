/** Folders in which a backup's disks are booted or read (docs/internals/storage.md). None outlasts the agent's next start. */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { listFolder } from "@aether/system/internal/durable-file";
import { Launcher } from "../../../workloads/runtime/launcher.ts";
import { removeTree } from "../../../workloads/runtime/remove-tree.ts";
import { runTool } from "../../../workloads/runtime/tool.ts";
import { reserveOf, roomIn, whileRoomLasts } from "../disk-space-guard.ts";

/** As a task's id and folder, so it has a run folder, and the launcher can run a program in it. */
export interface Scratch {
  readonly id: string;
  readonly folder: string;
}

export const scratchFolder = "backup-copies";

const scratchOf = (dataDir: string, id: string): Scratch => ({ id, folder: join(dataDir, scratchFolder, id) });

/** It is empty. No task of the node may have this id. */
export async function makeScratch(dataDir: string, id: string): Promise<Scratch> {
  const scratch = scratchOf(dataDir, id);
  await removeScratch(dataDir, scratch);
  await mkdir(scratch.folder, { recursive: true, mode: 0o700 });
  return scratch;
}

/** Kills what runs in it first. */
export async function removeScratch(dataDir: string, scratch: Scratch): Promise<void> {
  await new Launcher(dataDir).remove(scratch);
  await removeTree(scratch.folder);
}

export async function removeAllScratch(dataDir: string): Promise<void> {
  for (const id of await listFolder(join(dataDir, scratchFolder))) await removeScratch(dataDir, scratchOf(dataDir, id));
}

/** The signal aborts before the work fills the node's disk. */
export const withScratchRoom = (
  { folder }: Pick<Scratch, "folder">,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> =>
  whileRoomLasts(
    () => roomIn(folder),
    (full) => work(AbortSignal.any([signal, full])),
    "the disk of the agent's data folder; make room there",
  );

/** Whether the node's disk has less free than `withScratchRoom` leaves. */
export async function isShortOfRoom({ folder }: Scratch): Promise<boolean> {
  const room = await roomIn(folder).catch(() => null);
  return room !== null && room.freeBytes < reserveOf(room.totalBytes);
}

/**
 * The words before a command that is to have no network. They are none where the agent may make no namespace. A tenant's data is refused
 * there, because the node's filter would not hold a program that the data has taken over.
 */
export async function withoutNetwork(tenant: string | null): Promise<readonly string[]> {
  const options = process.getuid?.() === 0 ? ["--net"] : ["--map-current-user", "--net"];
  if (await succeeds(runTool("unshare", [...options, "true"]))) return ["unshare", ...options];
  if (tenant === null) return [];
  throw new Error("the agent may make no network namespace, which a tenant's disks need; run it as root");
}
