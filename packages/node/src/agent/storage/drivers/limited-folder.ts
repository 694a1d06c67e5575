/**
 * A volume's folder whose size is a limit (docs/internals/storage.md). Its files are in the disk PLACE@disk (xfs-file.ts), and
 * PLACE is a bind mount of them. Snapshots, replicas and notes lie beside it as for any folder, so they take nothing of the limit.
 *
 * Invariant: while the agent runs, PLACE is either mounted or missing. An empty mount point would pass for an empty volume.
 */
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, realpath } from "node:fs/promises";
import { dirname, join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { refuseMounts, refuseMountsInside } from "@aether/system/internal/mounts";
import { namesIn, textIn } from "@aether/system/internal/read-or-empty";
import { parseAllMounts } from "../../monitoring/telemetry/disks.ts";
import { move, removeFolder } from "../../workloads/runtime/remove-tree.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "./content.ts";
import * as folders from "./folder-content.ts";
import * as xfs from "./xfs-file.ts";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { errnoOf } from "@aether/system/internal/durable-file";

export type Fill = (folder: string) => Promise<void>;

export class DataTooLarge extends Error {
  constructor(sizeBytes: number, cause: unknown) {
    super(`the data does not fit the volume's size of ${bytesText(sizeBytes)}; raise the size`, { cause });
  }
}

export const diskOf = (folder: string): string => `${folder}@disk`;
/** A restore that is committed, as `restoredFolder` is for a plain folder. */
const restoredDiskOf = (place: string): string => diskOf(folders.restoredFolder(place));
export const hasDisk = (place: string): boolean => existsSync(diskOf(place)) || existsSync(restoredDiskOf(place));

/** Rejects if something is mounted in the volume besides its own disk. */
export const refuseShares = (place: string): Promise<void> => (hasDisk(place) ? refuseMountsInside(place) : refuseMounts(place));

/** The last step of each volume, by its place. */
const lastSteps = new Map<string, Promise<unknown>>();

/** Readers and the agent's upkeep mount a volume at any time, and must not meet a swap halfway. */
function inTurn(place: string, step: () => Promise<void>): Promise<void> {
  const done: Promise<void> = Promise.resolve(lastSteps.get(place))
    .then(step, step)
    .finally(() => lastSteps.get(place) === done && lastSteps.delete(place));
  lastSteps.set(place, done);
  return done;
}

/** Mounts the volume if it has a disk, and lets it grow to `sizeBytes`. */
export function openDisk(place: string, sizeBytes = 0): Promise<void> {
  return inTurn(place, async () => {
    if (!hasDisk(place)) return;
    await mountAtPlace(place);
    await xfs.growDisk(diskOf(place), sizeBytes);
  });
}

export function reserveDisk(place: string): Promise<void> {
  return inTurn(place, async () => {
    if (hasDisk(place)) await xfs.reserveBlocks(diskOf(place));
  });
}

async function mountAtPlace(place: string): Promise<void> {
  if (existsSync(restoredDiskOf(place))) {
    await swapDiskIn(place);
    await folders.clearScratch(place);
  }
  // XFS shuts down after an error of I/O, and recovers at its next mount.
  if (await xfs.hasShutDown(place)) await unmountPlace(place);
  try {
    await xfs.mountDisk(diskOf(place));
    if (await xfs.isMounted(place)) return;
    await mkdir(place, { recursive: true, mode: 0o700 });
    await runTool("mount", ["--bind", "--", xfs.contentOf(diskOf(place)), place]);
  } catch (error) {
    await xfs.removeMountPoint(place);
    throw error;
  }
}

/**
 * Gives the volume a new disk with what `fill` writes. As for a plain folder, one rename commits it, so a crash leaves the old data or the new.
 * False, before anything is filled, if the volume has no disk and this host cannot make one: it lacks xfsprogs, XFS or loop devices.
 */
export async function replaceDisk(place: string, sizeBytes: number, fill: Fill): Promise<boolean> {
  let isMade = false;
  await folders.finishRestore(place);
  await refuseShares(place);
  await folders.withScratch(place, async (scratch) => {
    const draft = diskOf(join(scratch, "draft"));
    try {
      const making = xfs.makeDisk(draft, sizeBytes);
      isMade = await (hasDisk(place) ? making.then(() => true) : succeeds(making));
      if (!isMade) return;
      await fill(xfs.contentOf(draft)).catch(async (error: unknown) => {
        const isFull = errnoOf(error) === "ENOSPC" || (await xfs.measureFreeBytes(draft)) < 2 ** 20;
        throw isFull ? new DataTooLarge(sizeBytes, error) : error;
      });
      await xfs.syncDisk(draft);
    } finally {
      await xfs.unmountDisk(draft);
    }
    await runTool("sync", ["--file-system", draft], slow);
    await inTurn(place, async () => {
      // Somebody may have mounted a share during the long copy, and after the commit the swap could not be refused any more.
      await refuseShares(place);
      await move(draft, restoredDiskOf(place));
      await swapDiskIn(place);
    });
  });
  if (isMade) await openDisk(place);
  return isMade;
}

/** The former data, a disk or a plain folder, becomes the snapshot that waits for it, or goes into the scratch folder. */
async function swapDiskIn(place: string): Promise<void> {
  const waiting = await folders.findEmptySnapshot(place);
  await folders.makeFolder(folders.scratchFolder(place));
  const former = waiting === undefined ? join(folders.scratchFolder(place), randomUUID()) : join(waiting, "data");
  if (existsSync(diskOf(place))) {
    if (waiting !== undefined && (await xfs.isMounted(place))) await xfs.releaseBlocks(diskOf(place));
    await unmountPlace(place);
    await move(diskOf(place), diskOf(former));
  } else if (existsSync(place)) await move(place, former);
  await move(restoredDiskOf(place), diskOf(place));
}

async function unmountPlace(place: string): Promise<void> {
  await xfs.removeMountPoint(place);
  await xfs.unmountDisk(diskOf(place));
}

/**
 * Sets a volume aside, whether it has a disk or not. A disk's files are copied out, so that an operator reads and deletes them as any folder.
 * The disk goes only after that copy is synced: a crash in between sets the data aside twice.
 */
export function setVolumeAside(place: string, time: string): Promise<void> {
  return inTurn(place, async () => {
    if (!hasDisk(place)) return folders.setFolderAside(place, time);
    await mountAtPlace(place);
    await refuseMountsInside(place);
    await xfs.releaseBlocks(diskOf(place));
    const aside = folders.asideFolder(place, time);
    const snapshots = folders.snapshotsFolder(place);
    // A promotion sets a volume aside while the scratch folder holds its stage.
    const copy = join(diskOf(place), "aside");
    await removeFolder(copy);
    await folders.copyTree(place, copy);
    await runTool("sync", ["--file-system", copy], slow);
    await unmountDisksIn(snapshots);
    if (existsSync(snapshots)) await move(snapshots, folders.snapshotsFolder(aside));
    await move(copy, aside);
    await discardDisk(place);
  });
}

/** Before the volume's folders are deleted. It does not mount the disk, which may be damaged. */
export function deleteDisks(place: string): Promise<void> {
  return inTurn(place, async () => {
    for (const folder of [folders.snapshotsFolder(place), folders.scratchFolder(place)]) await unmountDisksIn(folder);
    if (!hasDisk(place)) return;
    await refuseMountsInside(place);
    await removeFolder(restoredDiskOf(place));
    if (hasDisk(place)) await discardDisk(place);
  });
}

/** The rename comes first, so that a crash leaves no disk without its image. */
async function discardDisk(place: string): Promise<void> {
  const discarded = join(folders.scratchFolder(place), randomUUID());
  await unmountPlace(place);
  await folders.makeFolder(folders.scratchFolder(place));
  await move(diskOf(place), discarded);
  await removeFolder(discarded);
}

/** Call it when the agent starts, before anything reads a volume. A volume that cannot be mounted fails when it is used. */
export async function mountVolumes(volumesFolder: string): Promise<void> {
  // A job that the last agent did not finish has left its stage or snapshot mounted, or its capture in the disk.
  for (const disk of await listMountedDisks(volumesFolder))
    if (dirname(disk) !== volumesFolder) await succeeds(xfs.unmountDisk(disk));
  for (const place of listPlaces(volumesFolder))
    await succeeds(openDisk(place).then(() => removeFolder(xfs.clonesOf(diskOf(place)))));
}

/** No task may run. The data stays. */
export async function unmountVolumes(volumesFolder: string): Promise<void> {
  for (const place of listPlaces(volumesFolder).filter((each) => existsSync(diskOf(each)))) {
    await refuseMountsInside(place);
    await unmountPlace(place);
  }
  await unmountDisksIn(volumesFolder);
}

const listPlaces = (volumesFolder: string): readonly string[] =>
  namesIn(volumesFolder, /^[^@]+(?:@restored)?@disk$/).map((name) => join(volumesFolder, name.slice(0, name.indexOf("@"))));

export async function unmountDisksIn(folder: string): Promise<void> {
  for (const disk of await listMountedDisks(folder)) await xfs.unmountDisk(disk);
}

/** The kernel's table tells. A search by name would also find what a workload has named so. */
async function listMountedDisks(folder: string): Promise<readonly string[]> {
  if (!existsSync(folder)) return [];
  const real = await realpath(folder);
  return parseAllMounts(textIn("/proc/self/mountinfo"))
    .filter(({ path, type }) => type === "xfs" && path.startsWith(`${real}/`) && path.endsWith("@disk/mount"))
    .map(({ path }) => join(folder, dirname(path).slice(real.length)));
}
