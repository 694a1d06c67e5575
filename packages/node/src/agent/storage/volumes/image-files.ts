/** Whether a volume holds only what its image has put there. The note `image-files` has a digest of the listing after the fill. */
import { hash } from "node:crypto";
import { lstat, opendir } from "node:fs/promises";
import { join, relative } from "node:path";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { isImageVolume } from "@aether/core/internal/workloads/names/image-volume";
import { volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import type { View } from "../../ports.ts";
import type { DiskDriver, Task } from "../../workloads/runtime/runtime.ts";
import { DataNotes } from "../drivers/data-notes.ts";
import { ownThreads } from "../drivers/epoch-mark.ts";

/** The listing is made every few seconds. A volume with more entries counts as one with data. */
const entriesMax = 1_000;

const notesOf = (place: string): DataNotes => new DataNotes({ place, files: ownThreads });
const digestOf = (lines: readonly string[]): string => hash("sha256", lines.toSorted().join("\0"));

export const listWatchedVolumes = (view: View, { workload, slot, template, volumes }: Task) =>
  template.volumes.flatMap((entry) => {
    const volume = volumeIdOf(workload, slot, entry);
    const place = volumes[entry.name]?.path;
    // Other storage can block a call for ever.
    if (place === undefined || !isImageVolume(entry) || volumesInView.get(view, volume)?.isWatched !== true) return [];
    return { volume, holdsOnlyImageFiles: () => holdsOnlyImageFiles(place) };
  });

/** For a node that is not the volume's any more, while no task has it. What the image can give again is not worth setting aside. */
export async function deleteIfOnlyImageFiles(disks: DiskDriver, id: string, place: string): Promise<void> {
  if ((await notesOf(place).values("image-files")).length === 0 || !(await disks.has(id))) return;
  if ((await disks.listSnapshots(id)).length > 0) return;
  const { path } = await disks.attachReader(id);
  if (path === place && (await holdsOnlyImageFiles(place))) await disks.delete(id);
}

/** Call it when the volume is filled, before any container has it. */
export async function noteImageFiles(place: string): Promise<void> {
  await notesOf(place).set("image-files", await digestListing(place));
}

/** False if the volume cannot be read. */
export async function holdsOnlyImageFiles(place: string): Promise<boolean> {
  try {
    const digest = await digestListing(place);
    return digest === digestOf([]) || (await notesOf(place).values("image-files")).includes(digest ?? "");
  } catch {
    return false;
  }
}

/** Owners and modes are left out, because many entrypoints set them at each start. Null if the folder has too many entries. */
async function digestListing(folder: string): Promise<string | null> {
  const lines: string[] = [];
  for await (const entry of await opendir(folder, { recursive: true })) {
    if (lines.length === entriesMax) return null;
    const path = join(entry.parentPath, entry.name);
    const { ino, size, mtimeNs } = await lstat(path, { bigint: true });
    const content = entry.isDirectory() ? "folder" : `${ino} ${size} ${mtimeNs}`;
    lines.push(`${content} ${relative(folder, path)}`);
  }
  return digestOf(lines);
}
