/**
 * Decides in which folders the first pass holds every unchanged file.
 *
 * The first pass reads by paths, and a folder that is renamed changes no time of what is in it. So times alone cannot tell:
 * 1. A folder that is not at the path which it had before the pass does not count.
 * 2. A folder may have been moved away and back meanwhile. That changes both its own ctime and its parent's. Below such a folder, the first
 *    pass's files are compared with the live ones.
 */
import { lineageOf, listInodes, parentOf, type Inode, type Item, type Tree } from "./tree.ts";

export interface FirstPass {
  /** What it has in these folders. It may list more. */
  readonly list: (folders: readonly string[], isRecursive: boolean) => AsyncIterable<Item>;
  /** It has failed to read something that may still exist. */
  readonly hasGaps: boolean;
}

/** The inode of each folder, by path. */
export type Folders = ReadonlyMap<string, string>;

/** `before`: the folders before the pass. An inode that has changed after `since` is not the first pass's matter. */
export async function findReadFolders(
  tree: Tree,
  firstPass: FirstPass,
  before: Folders,
  present: ReadonlyMap<string, Inode>,
  since: number,
): Promise<Folders> {
  const hasChanged = (path: string): boolean => (present.get(path)?.changedAt ?? Infinity) >= since;
  const stayed = [...present.values()].filter(({ path, inode }) => before.get(path) === inode).map(({ path }) => path);
  const mayHaveMoved = stayed.filter((path) => path !== "" && hasChanged(path) && hasChanged(parentOf(path)));
  const doubtful = new Set(firstPass.hasGaps ? [""] : mayHaveMoved);
  const isInDoubt = (path: string): boolean => lineageOf(path).some((each) => doubtful.has(each));
  const tops = [...doubtful].filter((path) => path === "" || !isInDoubt(parentOf(path)));
  const confirmed = tops.length === 0 ? new Map<string, string>() : await compare(tree, firstPass, tops, since);
  const read = stayed.filter((path) => !isInDoubt(path) || confirmed.get(path) === before.get(path));
  return new Map(read.map((path) => [path, before.get(path) ?? ""]));
}

/** The folders at and below `tops` whose unchanged files the first pass has as they are. */
async function compare(tree: Tree, firstPass: FirstPass, tops: readonly string[], since: number): Promise<Folders> {
  const folders = new Map<string, string>();
  const changed = new Set<string>();
  const unseen = new Map<string, Item>();
  for await (const live of listInodes(tree, { from: tops })) {
    if (live.type === "folder") folders.set(live.path, live.inode);
    if (live.changedAt >= since) changed.add(live.path);
    else if (live.path !== "") unseen.set(live.path, live);
  }
  for await (const item of firstPass.list(tops, true)) {
    const live = unseen.get(item.path);
    if (live !== undefined && isSame(live, item)) unseen.delete(item.path);
    // A name can have left only a folder that has changed.
    const isSurplus = live === undefined && !changed.has(item.path) && !changed.has(parentOf(item.path));
    if (isSurplus && item.path !== "") folders.delete(parentOf(item.path));
  }
  for (const { path, type } of unseen.values()) folders.delete(type === "folder" ? path : parentOf(path));
  return folders;
}

function isSame(live: Item, read: Item): boolean {
  if (live.type !== read.type || live.modifiedAt !== read.modifiedAt) return false;
  if (read.changedAt !== undefined && read.changedAt !== live.changedAt) return false;
  return live.type !== "file" || live.bytes === read.bytes;
}
