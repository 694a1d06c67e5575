/**
 * One pass over a volume that its workload may be changing. It lists all files, with the digest of each chunk of their content. Names are
 * opened through their folder's descriptor, so no link is followed.
 * `path` is an entry's path within the volume, and `place` the path by which this process opens it. A stamp is a file's inode number, size
 * and times.
 */
import { randomUUID } from "node:crypto";
import { constants, type Stats } from "node:fs";
import { lstat, open, readdir, readlink } from "node:fs/promises";
import { mayBeInMemory } from "../drivers/in-memory.ts";
import { readAttributes } from "./attributes.ts";
import { listChangedPaths, type Moment } from "./changed-paths.ts";
import type { Chunks } from "./disk-chunks.ts";
import {
  bytesOf,
  changedAtOf,
  chunkBytes,
  digestOfChunk,
  entriesMax,
  hole,
  pathBytesMax,
  segmented,
  settledMs,
} from "./listing.ts";
import type { Entry, FileEntry, Listing } from "./listing.ts";
import type { SegmentSender } from "./segments.ts";

export interface PassOptions {
  /** The listing of an earlier pass. Files that have not changed since then are not read. */
  readonly before: Listing;
  /** Called for each chunk that is read and is not all zeros. The bytes are valid until it resolves. `settled`: see `settledMs`. */
  readonly onChunk: (digest: string, bytes: Buffer, settled: boolean) => Promise<void>;
  /** It gets the chunks of large files in place of `onChunk`. */
  readonly segments?: SegmentSender;
  /** The task is paused, so the pass syncs no file: that would lengthen the pause. */
  readonly isPaused: boolean;
  readonly signal: AbortSignal;
  /** When a pass began that has looked at every entry, and that `before` comes from. This pass then looks only at what has changed since. */
  readonly changedSince?: Moment | undefined;
  /** The entries get their extended attributes. */
  readonly withAttributes?: boolean;
  /** A path that is left out. */
  readonly except?: string;
}

const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
/** The stamp of an entry whose attributes could not be read begins so. */
export const unreadStamp = "unread";
const statsAtOnce = 64;
const tooManyEntries =
  `it has more than ${entriesMax} files and folders, the most that a folder's replica holds; ` +
  "delete some, spread them over several volumes, or use the driver zfs or drbd";

export async function pass(folder: string, options: PassOptions): Promise<Listing> {
  // Where times tell nothing, every file is read again. The walk itself reports a folder that cannot be read.
  const trustsTimes = options.before.size > 0 && !(await mayBeInMemory(folder).catch(() => true));
  const { changedSince, signal } = options;
  const changed = trustsTimes && changedSince !== undefined ? await listChangedPaths(folder, changedSince, signal) : undefined;
  const walk = new Walk(trustsTimes ? options : { ...options, before: new Map() });
  // The slash follows a link that an operator has put in the volume's place.
  await walk.folder(Buffer.from(`${folder}/`), "/", changed);
  if (options.withAttributes === true) await addAttributes(folder, walk.listing, options);
  return walk.listing;
}

/** A change of an attribute changes the stamp, so only the entries with a new or recent stamp are read. */
async function addAttributes(folder: string, listing: Map<string, Entry>, { before, signal }: PassOptions): Promise<void> {
  const settledBefore = Date.now() - settledMs;
  const unread: Entry[] = [];
  for (const entry of listing.values()) {
    if (entry.hasSettledAttributes === true || (entry.type !== "file" && entry.type !== "folder")) continue;
    const { stamp, attributes, hasSettledAttributes } = before.get(entry.path) ?? {};
    if (hasSettledAttributes !== true || stamp !== entry.stamp) unread.push(entry);
    else listing.set(entry.path, { ...entry, hasSettledAttributes, ...(attributes && { attributes }) });
  }
  const found = await readAttributes(folder, unread, signal);
  for (const entry of unread) {
    const attributes = found.get(entry.path);
    const { attributes: _earlier, ...bare } = entry;
    // It has changed meanwhile. With a stamp of its own this pass agrees with no other, and the next reads the entry again.
    if (attributes === undefined) listing.set(entry.path, { ...bare, stamp: `${unreadStamp} ${randomUUID()}` });
    else
      listing.set(entry.path, {
        ...bare,
        ...(Object.keys(attributes).length > 0 && { attributes }),
        ...(changedAtOf(entry) < settledBefore && { hasSettledAttributes: true }),
      });
  }
}

class Walk {
  readonly listing = new Map<string, Entry>();
  readonly #options: PassOptions;
  /** By inode, the first path of a file that has several. */
  readonly #linked = new Map<string, string>();
  readonly #buffer = Buffer.allocUnsafe(chunkBytes);
  /** By their folder's path. Made on first use. */
  #earlierChildren: ReadonlyMap<string, readonly Entry[]> | undefined;

  constructor(options: PassOptions) {
    this.#options = options;
  }

  /** A path below this folder that is not among the `changed` ones is taken over from the earlier listing, with all below it. */
  async folder(place: Buffer, path: string, changed?: ReadonlySet<string>): Promise<void> {
    const handle = await open(place, flags | constants.O_DIRECTORY);
    try {
      const stats = await handle.stat();
      this.#add({ type: "folder", ...inodeOf(path, stats) });
      // A folder that was moved here brings files with old times, which the earlier listing knows by other paths.
      const isSameFolder = this.#options.before.get(path)?.stamp.startsWith(`${stats.ino} `) === true;
      const changedBelow = isSameFolder ? changed : undefined;
      const placeOf = (name: string): Buffer => bytesOf(`/proc/self/fd/${handle.fd}/${name}`);
      const children = (await readdir(placeOf(""), "latin1")).toSorted().map((name) => {
        const child = `${path === "/" ? "" : path}/${name}`;
        return { name, child, known: changedBelow?.has(child) === false ? this.#options.before.get(child) : undefined };
      });
      for (let at = 0; at < children.length; at += statsAtOnce) {
        const batch = children.slice(at, at + statsAtOnce);
        const all = await Promise.all(
          batch.map(async ({ name, child, known }) => (known ? null : lstat(placeOf(name)).catch(unlessReplaced(child)))),
        );
        for (const [index, { name, child, known }] of batch.entries()) {
          const ofChild = all[index];
          if (known !== undefined) this.#takeOver(known);
          else if (ofChild != null && child !== this.#options.except)
            await this.#child(placeOf(name), child, ofChild, changedBelow).catch(unlessReplaced(child));
        }
      }
    } finally {
      await handle.close();
    }
  }

  #takeOver(entry: Entry): void {
    this.#add(entry);
    if (entry.type !== "folder") return;
    this.#earlierChildren ??= Map.groupBy(this.#options.before.values(), ({ path }) => path.slice(0, path.lastIndexOf("/")));
    for (const child of this.#earlierChildren.get(entry.path) ?? []) this.#takeOver(child);
  }

  async #child(place: Buffer, path: string, stats: Stats, changed?: ReadonlySet<string>): Promise<void> {
    if (stats.isDirectory()) return this.folder(place, path, changed);
    const inode = inodeOf(path, stats);
    if (stats.isSymbolicLink()) return this.#add({ type: "symlink", ...inode, target: await readlink(place, "latin1") });
    if (!stats.isFile()) return;
    // Inode numbers can exceed what a number holds exactly.
    const key = stats.nlink > 1 ? await lstat(place, { bigint: true }).then(({ dev, ino }) => `${dev} ${ino}`) : "";
    const target = this.#linked.get(key);
    const known = this.#options.before.get(path);
    if (target !== undefined) return this.#add({ type: "hardlink", ...inode, target });
    const isUnchanged = known?.type === "file" && known.settled && known.stamp === inode.stamp;
    const entry = isUnchanged ? known : await this.#read(place, path);
    if (entry === null) return;
    this.#add(entry);
    if (key !== "") this.#linked.set(key, path);
  }

  async #read(place: Buffer, path: string): Promise<FileEntry | null> {
    const handle = await open(place, flags);
    try {
      const now = Date.now();
      const stats = await handle.stat();
      if (!stats.isFile()) return null;
      const settled = !this.#options.isPaused && now - stats.ctimeMs > settledMs;
      // Flush first: a write to a mapped page that is already dirty does not change the file's times.
      if (settled) await handle.datasync();
      const buffer = this.#buffer;
      const { signal } = this.#options;
      let size = 0;
      async function* read(): Chunks {
        // A short read ends the loop, because only the last chunk may be smaller than the others.
        for (let index = 0; size < stats.size && size === index * chunkBytes; index++) {
          signal.throwIfAborted();
          const { bytesRead } = await handle.read(buffer, 0, Math.min(chunkBytes, stats.size - size), size);
          size += bytesRead;
          yield [index, buffer.subarray(0, bytesRead)];
        }
      }
      const content = this.#options.segments?.takes(stats.size)
        ? { chunks: [segmented], segments: await this.#options.segments.send(path, stats.size, [], read()) }
        : { chunks: await this.#listChunks(read(), settled) };
      const inode = inodeOf(path, stats);
      // A file that has shrunk meanwhile has a new stamp. One that ends early with the same stamp points to a fault of the disk.
      if (size < stats.size && inodeOf(path, await handle.stat()).stamp === inode.stamp)
        throw new Error(`${shown(path)} cannot be read to its end; check this disk`);
      return { type: "file", ...inode, size, ...content, settled };
    } finally {
      await handle.close();
    }
  }

  async #listChunks(chunks: Chunks, settled: boolean): Promise<readonly string[]> {
    const digests: string[] = [];
    for await (const [, bytes] of chunks) {
      const digest = digestOfChunk(bytes);
      if (digest !== hole) await this.#options.onChunk(digest, bytes, settled);
      digests.push(digest);
    }
    return digests;
  }

  #add(entry: Entry): void {
    this.#options.signal.throwIfAborted();
    if (this.listing.size >= entriesMax) throw new Error(tooManyEntries);
    if (entry.path.length > pathBytesMax) throw new Error(`a path has more than ${pathBytesMax} bytes: ${shown(entry.path)}`);
    this.listing.set(entry.path, entry);
  }
}

const shown = (path: string): string => JSON.stringify(bytesOf(path).toString());

const inodeOf = (path: string, { mode, uid, gid, mtimeMs, ctimeMs, ino, size }: Stats) => ({
  path,
  mode: mode & 0o7777,
  uid,
  gid,
  mtimeMs,
  stamp: [ino, size, mtimeMs, ctimeMs].join(" "),
});

/** Ignores a name that has vanished or changed its type. That has changed its folder too, which the next pass sees. */
const unlessReplaced =
  (path: string) =>
  (error: NodeJS.ErrnoException): null => {
    const { code = "", syscall } = error;
    if (["ENOENT", "ENOTDIR", "ELOOP"].includes(code) || (code === "EINVAL" && syscall === "readlink")) return null;
    throw syscall === undefined ? error : new Error(`cannot read ${shown(path)}: ${code}`);
  };
