/**
 * Hands a container's own files to its next run (docs/internals/workloads.md).
 *
 * An engine cannot change the variables, ports or addresses of a container, so each run gets a new one. The former container is renamed,
 * its folders are moved into the new one before that starts, and then it is removed. A move is a rename within the engine's store, so it
 * copies nothing, and a crash leaves each folder in one of the two containers.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { listPredecessors, type Place } from "../kept-files.ts";
import { appendNote, logName } from "../log-format.ts";
import { move, removeTree } from "../remove-tree.ts";
import type { Task } from "../runtime.ts";
import { runTool } from "../tool.ts";
import { containerName } from "./podman.ts";

/** An engine's containers that do not run, by name. */
export interface ContainerStore {
  has(name: string): Promise<boolean>;
  /** The folders of the node that hold its own files, by their paths in it: "/" for its writable layer, and its image's volumes. */
  listFolders(name: string): Promise<ReadonlyMap<string, string>>;
  rename(name: string, newName: string): Promise<void>;
  /** With its image's volumes. A container that does not exist is no fault. */
  remove(name: string): Promise<void>;
}

export interface Mount {
  readonly Type: string;
  readonly Source: string;
  readonly Destination: string;
}

/** For `listFolders`. The agent mounts its own volumes as binds, so an engine's volume is always one of the image. */
export const mapFolders = (layer: string | undefined, mounts: readonly Mount[]): ReadonlyMap<string, string> =>
  new Map([
    ...(layer === undefined ? [] : [["/", layer] as const]),
    ...mounts.filter(({ Type }) => Type === "volume").map(({ Destination, Source }) => [Destination, Source] as const),
  ]);

export const keptName = (place: Place): string => `${containerName(place)}-kept`;

/** Frees the name of the task's container, whose files then wait under {@link keptName}. */
export async function setContainerAside(store: ContainerStore, task: Task): Promise<void> {
  if (!(await store.has(containerName(task)))) return;
  // Both containers exist only if a start was interrupted before the move had ended.
  await moveFiles(store, keptName(task), task);
  await store.rename(containerName(task), keptName(task));
}

/** For the task's container, once that is created. The oldest container comes last, because a newer one may never have had the files. */
export async function takeKeptFiles(store: ContainerStore, task: Task): Promise<void> {
  for (const place of [task, ...listPredecessors(task)]) await moveFiles(store, keptName(place), task);
}

async function moveFiles(store: ContainerStore, from: string, task: Task): Promise<void> {
  if (!(await store.has(from))) return;
  const sources = await store.listFolders(from);
  const targets = await store.listFolders(containerName(task));
  if (!targets.has("/"))
    appendNote(join(task.folder, logName), "it starts from its image, because its engine does not show where its files are");
  for (const [path, target] of targets) {
    const source = sources.get(path);
    if (source === undefined || !existsSync(source)) continue;
    await removeTree(target);
    await moveFolder(source, target);
  }
  await store.remove(from);
}

/** The folder of a rootless container may belong to a subordinate user id. */
async function moveFolder(source: string, target: string): Promise<void> {
  await (process.getuid?.() === 0 ? move(source, target) : runTool("podman", ["unshare", "mv", "-T", "--", source, target]));
}
