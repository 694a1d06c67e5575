/** Makes a volume's folder from its replica. */
import { existsSync } from "node:fs";
import { chmod, lchown, link, lutimes, mkdir, open, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncFile } from "@aether/system/internal/durable-file";
import { setVolumeAside, type Fill } from "../drivers/limited-folder.ts";
import { applyAttributes } from "./attributes.ts";
import { bytesOf, chunkBytes, type Entry, type FileEntry } from "./listing.ts";
import { readContent } from "./segment-store.ts";
import { ReplicaStore } from "./store.ts";
import { timeText } from "../drivers/content.ts";

/** Gives the volume the content that `fill` writes into an empty folder, wholly or not at all. */
export type Replace = (fill: Fill) => Promise<void>;

/**
 * Builds the volume from the replica, which stays as it is. `index` identifies the order to promote: a finished one is not done again.
 *
 * Invariant: the volume's name never leads to a partial tree. The tree is built in a stage, what was there is set aside, and `replace` swaps
 * the stage in. After a crash at any step the order is repeated from the replica.
 */
export async function unpack(place: string, index: number, signal: AbortSignal, replace: Replace): Promise<void> {
  const store = new ReplicaStore(place);
  const done = join(store.path, `promoted-${index}`);
  if (existsSync(done) && existsSync(place)) return;
  const entries = [...(await store.listing()).values()];
  await replace(async (tree) => {
    const inTree = (path: string): Buffer => Buffer.concat([Buffer.from(tree), bytesOf(path)]);
    for (const entry of entries) {
      signal.throwIfAborted();
      const path = inTree(entry.path);
      // The first entry is the top folder, which the stage is already.
      if (entry.type === "folder") await mkdir(path, { mode: 0o700, recursive: entry === entries[0] });
      else if (entry.type === "file") await writeContent(store, entry, path, signal);
      else if (entry.type === "hardlink") await link(inTree(entry.target), path);
      else await symlink(bytesOf(entry.target), path);
    }
    const inodes = entries.filter(({ type }) => type !== "hardlink");
    // A new owner takes a file's capabilities and set-id bits away, so the owners come first.
    if (process.getuid?.() === 0) for (const { path, uid, gid } of inodes) await lchown(inTree(path), uid, gid);
    await applyAttributes(tree, inodes, store.path, signal);
    for (const entry of inodes.toReversed()) await finish(entry, inTree(entry.path));
    await setVolumeAside(place, timeText());
  });
  await writeFile(done, "");
}

async function writeContent(store: ReplicaStore, entry: FileEntry, path: Buffer, signal: AbortSignal): Promise<void> {
  const file = await open(path, "wx", 0o600);
  try {
    for await (const [at, bytes] of readContent(store, entry)) {
      signal.throwIfAborted();
      await store.expectRoom(bytes.length);
      const { bytesWritten } = await file.write(bytes, 0, bytes.length, at * chunkBytes);
      if (bytesWritten < bytes.length) throw new Error(`there is no room for ${store.path}`);
    }
    await file.truncate(entry.size);
  } finally {
    await file.close();
  }
}

async function finish({ type, mode, mtimeMs }: Entry, path: Buffer): Promise<void> {
  await lutimes(path, new Date(mtimeMs), new Date(mtimeMs));
  if (type === "symlink") return;
  await chmod(path, mode);
  await syncFile(path);
}
