/**
 * Snapshots and restores of a volume that is a folder. Child processes do the work, because a file server can hang whoever asks it.
 * `place` is always the path of the volume's folder; the folders that belong to it lie beside it, as PLACE@NAME. `hold` is the caller's
 * wrapper around a copy, for example to pause the instance meanwhile, and its signal `over` ends the copy.
 */
import { randomUUID } from "node:crypto";
import { basename, dirname, join } from "node:path";
import { refuseMounts } from "@aether/system/internal/mounts";
import { move, removeFolder } from "../../workloads/runtime/remove-tree.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { noAside, checkedName, isSnapshotName, noData, noSnapshot, oldestFirst, slow } from "./content.ts";
import type { Disk, Hold, OpenSnapshot, Snapshot, VolumeContent } from "./content.ts";
import { syncPaths, unlessMissing } from "../../workloads/runtime/host-files.ts";
import { dropSubvolume, isSubvolume, turnIntoSubvolume } from "./btrfs.ts";

export const snapshotsFolder = (place: string): string => `${place}@snapshots`;
/** Holds only what may be thrown away: unfinished copies, and what is being deleted. */
export const scratchFolder = (place: string): string => `${place}@scratch`;
/** The scratch folder while it is being deleted. */
const trashFolder = (place: string): string => `${place}@trash`;
/** Restored data that is complete and synced. It counts as the volume from the moment that it has this name. */
export const restoredFolder = (place: string): string => `${place}@restored`;
export const replicaFolder = (place: string): string => `${place}@replica`;
export const asideFolder = (place: string, time: string): string => `${place}@aside-${time}`;
const companionsOf = (place: string): readonly string[] =>
  [restoredFolder, snapshotsFolder, scratchFolder, trashFolder, replicaFolder].map((of) => of(place));

const childFolders = ["-mindepth", "1", "-maxdepth", "1", "-type", "d"];

export abstract class FolderContent implements VolumeContent {
  /** The path of the volume's folder. */
  protected abstract locate(id: string): Promise<string>;

  async attachReader(id: string): Promise<Disk> {
    return { type: "folder", path: await this.locate(id) };
  }

  async takeSnapshot(id: string, name: string, hold: Hold = (work) => work()): Promise<void> {
    const place = await this.locate(id);
    await this.fillSnapshot(id, name, (data) => hold((over) => copyTree(place, data, over)));
  }

  /** `fill` makes the folder `data`, with the volume's content. `scratch` is an empty folder on the same file system. */
  async fillSnapshot(id: string, name: string, fill: (data: string, scratch: string) => Promise<void>): Promise<void> {
    const place = await this.locate(id);
    const snapshot = join(snapshotsFolder(place), checkedName(name));
    await finishRestore(place);
    if (await isFolder(snapshot)) return;
    if (!(await isFolder(place))) throw noData();
    await makeFolder(snapshotsFolder(place));
    await publish(place, snapshot, async (temporary) => {
      await makeFolder(`${temporary}.work`);
      await fill(join(temporary, "data"), `${temporary}.work`);
    });
  }

  /** Has the next swap turn the data that it replaces into this snapshot, without a copy. Until then the snapshot is an empty folder. */
  async keepAtNextSwap(id: string, name: string): Promise<void> {
    const folder = snapshotsFolder(await this.locate(id));
    await makeFolder(folder);
    await runTool("find", [folder, ...childFolders, "-empty", "-delete"]);
    await makeFolder(join(folder, checkedName(name)));
    await syncPaths([folder, dirname(folder)]);
  }

  async listSnapshots(id: string): Promise<readonly Snapshot[]> {
    const place = await this.locate(id);
    const folder = snapshotsFolder(place);
    if (!(await isFolder(folder))) return [];
    // The snapshot that waits for a swap counts from the commit on, although it is empty until `finishRestore` has run.
    const filter = (await isFolder(restoredFolder(place))) ? [] : ["!", "-empty"];
    const found = await runTool("find", [folder, ...childFolders, ...filter, "-printf", "%T@ %f\\n"]);
    const all = [...found.matchAll(/^(\S+) (.*)$/gm)].map(([, at, name = ""]) => ({ name, at: Math.floor(Number(at) * 1_000) }));
    return oldestFirst(all.filter(({ name }) => isSnapshotName(name)));
  }

  async openSnapshot(id: string, name: string): Promise<OpenSnapshot> {
    const place = await this.locate(id);
    const path = join(snapshotsFolder(place), checkedName(name), "data");
    await finishRestore(place);
    if (!(await isFolder(path))) throw noSnapshot(name);
    return { type: "folder", path, close: () => Promise.resolve() };
  }

  async openAside(id: string, time: string): Promise<OpenSnapshot> {
    const path = asideFolder(await this.locate(id), time);
    if (!(await isFolder(path))) throw noAside(time);
    return { type: "folder", path, close: () => Promise.resolve() };
  }

  async deleteSnapshot(id: string, name: string): Promise<void> {
    const place = await this.locate(id);
    const discarded = await discard(place, join(snapshotsFolder(place), checkedName(name)));
    if (discarded !== undefined) await dropSubvolume(join(discarded, "data"));
    await clearScratch(place);
  }

  async rollBack(id: string, name: string, hold: Hold = (work) => work()): Promise<void> {
    // A machine's folder must not become a subvolume.
    const type = (await isSubvolume(await this.locate(id))) ? "folder" : "device";
    const snapshot = await this.openSnapshot(id, name);
    try {
      await this.replace(id, 0, type, (stage) => hold((over) => copyTree(snapshot.path, stage.path, over)));
    } finally {
      await snapshot.close();
    }
  }

  async replace(id: string, _sizeBytes: number, type: Disk["type"], fill: (stage: Disk) => Promise<void>): Promise<void> {
    await replaceFolder(await this.locate(id), async (path) => {
      if (type === "folder") await turnIntoSubvolume(path);
      await fill({ type: "folder", path });
    });
  }

  async refuseMounts(id: string): Promise<void> {
    await refuseMounts(await this.locate(id));
  }

  async setAside(id: string, time: string): Promise<void> {
    await setFolderAside(await this.locate(id), time);
  }

  /** A refused deletion deletes nothing, so all folders are checked first. */
  async delete(id: string): Promise<void> {
    const place = await this.locate(id);
    const folders = [...companionsOf(place), place];
    for (const folder of folders) await refuseMounts(folder);
    for (const folder of folders) await removeFolder(folder);
  }
}

/**
 * Invariant: the old data is discarded only when the new is complete and synced under the restored folder's name. That rename is the commit
 * point: a crash before it leaves the volume as it was, and after it `finishRestore` completes the swap.
 */
export async function replaceFolder(place: string, fill: (temporary: string) => Promise<void>): Promise<void> {
  await finishRestore(place);
  await refuseMounts(place);
  // Somebody may mount a share during the long copy, and after the commit the swap could not be refused any more.
  await publish(place, restoredFolder(place), (temporary) => fill(temporary).then(() => refuseMounts(place)));
  await finishRestore(place);
}

/**
 * Sets the volume's folder and its snapshots aside.
 *
 * Invariant: such data is renamed, never deleted. It may hold writes that no copy has, so only an operator removes it.
 */
export async function setFolderAside(place: string, time: string): Promise<void> {
  await finishRestore(place);
  if (!(await isFolder(place))) return;
  await refuseMounts(place);
  const aside = asideFolder(place, time);
  if (await isFolder(snapshotsFolder(place))) await move(snapshotsFolder(place), snapshotsFolder(aside));
  await move(place, aside);
}

/** Puts a committed restore in the volume's place, if there is one. Call it before the volume's folder is used. */
export async function finishRestore(place: string): Promise<void> {
  if (!(await isFolder(restoredFolder(place)))) return;
  const waiting = await findEmptySnapshot(place);
  if (waiting !== undefined && (await isFolder(place))) await move(place, join(waiting, "data"));
  await discard(place, place);
  await move(restoredFolder(place), place);
  await clearScratch(place);
}

export async function findEmptySnapshot(place: string): Promise<string | undefined> {
  const folder = snapshotsFolder(place);
  if (!(await isFolder(folder))) return undefined;
  const name = await runTool("find", [folder, ...childFolders, "-empty", "-printf", "%f", "-quit"]);
  return name === "" ? undefined : join(folder, name);
}

/**
 * Fills a draft, syncs it, and renames it to `path`, so that `path` is never incomplete. The draft has a new name each time: the copier of
 * an agent that died may still run.
 */
async function publish(place: string, path: string, fill: (temporary: string) => Promise<void>): Promise<void> {
  await withScratch(place, async (temporary) => {
    await fill(temporary);
    await runTool("sync", ["--file-system", temporary], slow);
    await move(temporary, path);
  });
}

export async function withScratch(place: string, work: (folder: string) => Promise<void>): Promise<void> {
  const folder = join(scratchFolder(place), randomUUID());
  await clearScratch(place);
  await makeFolder(scratchFolder(place), folder);
  try {
    await work(folder);
  } finally {
    await clearScratch(place);
  }
}

/** Renames the scratch folder before deleting it. On shared storage it may hold another node's draft, which must not be published half deleted. */
export async function clearScratch(place: string): Promise<void> {
  const trash = trashFolder(place);
  await removeFolder(trash);
  const scratch = scratchFolder(place);
  await refuseMounts(scratch);
  if ((await unlessMissing(scratch, () => runTool("mv", ["-T", "--", scratch, trash]))) !== null) await removeFolder(trash);
}

/** Moves the folder into the scratch folder, so that it vanishes in one step. `clearScratch` deletes it later. */
async function discard(place: string, path: string): Promise<string | undefined> {
  if (!(await isFolder(path))) return undefined;
  const discarded = join(scratchFolder(place), `${basename(path)}-${randomUUID()}`);
  await makeFolder(scratchFolder(place));
  await move(path, discarded);
  return discarded;
}

/** With owners, modes, links, holes and extended attributes. Blocks are shared where the file system can. */
export async function copyTree(from: string, to: string, signal?: AbortSignal): Promise<void> {
  await runTool("cp", ["-a", "--reflink=auto", "-T", "--", `${from}/.`, to], { ...slow, ...(signal && { signal }) });
}

export const makeFolder = (...paths: readonly string[]) => runTool("mkdir", ["-p", "-m", "700", "--", ...paths]);

/** Rejects when it cannot tell, as when the file server does not answer. */
export const isFolder = async (path: string): Promise<boolean> => (await readFileType(path)) === "directory";
export const isFile = async (path: string): Promise<boolean> => (await readFileType(path))?.startsWith("regular") === true;

const readFileType = (path: string): Promise<string | null> =>
  unlessMissing(path, () => runTool("stat", ["-L", "-c", "%F", "--", path], { timeout: 30_000 }));
