/**
 * A replica on disk. Files are cut into chunks, which are stored under their SHA-256. The folder has:
 * - `listing`: the entries of the newest complete copy, one JSON line each, and last the SHA-256 of those lines.
 * - `listing.staged`: the listing of a copy that is committed together with those of a machine's other disks: see `commitTogether`.
 * - `chunks/`: the synced chunks that the listing needs.
 * - `new/`: the chunks of a copy that is under way. They are not synced, and no listing counts on them.
 * - `unpacked-bytes`: the room that a promotion needs (promotion-room.ts).
 * - `segments/`: the chunks of large files (segment-store.ts).
 */
import { createHash, hash, randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, open, readFile, rename, rm, statfs, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncFile, listFolder, syncFolder } from "@aether/system/internal/durable-file";
import { replicaFolder } from "../drivers/folder.ts";
import type { Together } from "./copy-set.ts";
import { addEntry, chunksOf, type Entry, type Listing } from "./listing.ts";

const reserveBytesMax = 2 * 2 ** 30;

/** A tenth of the disk stays free, at most 2 GiB: a member's log may be on it. */
export async function hasRoom(folder: string, bytes: number): Promise<boolean> {
  const { bavail, blocks, bsize } = await statfs(folder);
  return bavail * bsize - bytes >= Math.min(reserveBytesMax, (blocks * bsize) / 10);
}

export const drawSample = (): string => randomBytes(1).toString("hex");

export class ChunkStore {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** Null if it is missing or damaged. */
  async chunk(digest: string, folder = "chunks"): Promise<Buffer | null> {
    const bytes = await readFile(join(this.path, folder, digest)).catch(() => null);
    return bytes !== null && hash("sha256", bytes) === digest ? bytes : null;
  }

  /**
   * Returns the chunks that need not be sent. It verifies all in `new`, which a crash may have torn, and of the others those whose digest
   * begins with `sample`, by default 1 in 256. A damaged chunk is left out, so that it is sent again.
   */
  async inventory(sample = drawSample()): Promise<readonly string[]> {
    const intact: string[] = [];
    for (const folder of ["chunks", "new"]) {
      await mkdir(join(this.path, folder), { recursive: true, mode: 0o700 });
      for (const digest of await this.#names(folder)) {
        const isTrusted = folder === "chunks" && !digest.startsWith(sample);
        if (isTrusted || (await this.chunk(digest, folder)) !== null) intact.push(digest);
        else if (folder === "new") await rm(join(this.path, folder, digest));
      }
    }
    return intact;
  }

  async add(bytes: Buffer): Promise<void> {
    await this.expectRoom(bytes.length);
    await writeFile(join(this.path, "new", hash("sha256", bytes)), bytes, { mode: 0o600 });
  }

  async expectRoom(bytes: number): Promise<void> {
    if (!(await hasRoom(this.path, bytes))) throw new Error(`there is no room for ${this.path}`);
  }

  /** Makes the new chunks among these durable, and deletes the other new ones. Throws if one is missing. */
  async accept(needed: ReadonlySet<string>): Promise<void> {
    await this.keepOnly("new", needed);
    for (const digest of await this.#names("new")) {
      await syncFile(join(this.path, "new", digest));
      await rename(join(this.path, "new", digest), join(this.path, "chunks", digest));
    }
    const stored = new Set(await this.#names("chunks"));
    if ([...needed].some((digest) => !stored.has(digest))) throw new Error("the copy is not complete");
    await syncFolder(join(this.path, "chunks"));
  }

  async keepOnly(folder: string, needed: ReadonlySet<string>): Promise<void> {
    for (const digest of await this.#names(folder)) if (!needed.has(digest)) await rm(join(this.path, folder, digest));
  }

  #names = (folder: string): Promise<readonly string[]> => listFolder(join(this.path, folder));
}

export class ReplicaStore extends ChunkStore {
  constructor(place: string) {
    super(replicaFolder(place));
  }

  /** It first ends a commit that a crash has cut short. */
  async listing(): Promise<Listing> {
    await this.#finishCommit();
    const listing = new Map<string, Entry>();
    const sum = createHash("sha256");
    const file = await open(join(this.path, "listing"));
    try {
      for await (const line of file.readLines()) {
        if (line.startsWith("{")) addEntry(listing, line);
        else if (line === sum.copy().digest("hex")) return listing;
        sum.update(`${line}\n`);
      }
      throw new Error("the replica's listing is damaged");
    } finally {
      await file.close();
    }
  }

  /** Deletes the uncommitted chunks that `listing` does not need, so that those of failed copies do not pile up. */
  dropNewBesides(listing: Listing): Promise<void> {
    return this.keepOnly("new", chunksOf(listing));
  }

  /**
   * Invariant: `listing` always names one complete copy. New chunks are durable before the rename of the listing, and the old copy's chunks
   * are deleted only after it, so a crash leaves the old copy or the new one.
   */
  async commit(listing: Listing): Promise<void> {
    await this.#writeListing(listing, "listing.new");
    await this.#publish("listing.new");
    await this.keepOnly("chunks", chunksOf(listing));
  }

  /**
   * Invariant: the replicas of a machine's disks all have the old copy, or all the new one. Each stages its listing, with a link to the set's
   * `marker`. That file is made when all have done so, and is the commit. After a crash `#finishCommit` goes by it.
   */
  async commitTogether(listing: Listing, marker: string, together: Together): Promise<void> {
    await symlink(marker, join(this.path, "marker"));
    await this.#writeListing(listing, "listing.staged");
    for (const folder of [this.path, dirname(this.path)]) await syncFolder(folder);
    await together("commit", this, async (stores) => {
      await mkdir(dirname(marker), { recursive: true, mode: 0o700 });
      await writeFile(marker, "", { flush: true });
      for (const folder of [dirname(marker), dirname(dirname(marker))]) await syncFolder(folder);
      for (const store of stores) await store.#finishCommit();
      await rm(marker);
    });
    await this.keepOnly("chunks", chunksOf(listing));
  }

  /** A staged listing counts if its set was committed, and is dropped otherwise. */
  async #finishCommit(): Promise<void> {
    const link = join(this.path, "marker");
    const staged = join(this.path, "listing.staged");
    // `existsSync` follows the link.
    if (existsSync(link) && existsSync(staged)) await this.#publish("listing.staged");
    for (const path of [staged, link]) await rm(path, { force: true });
  }

  async #writeListing(listing: Listing, name: string): Promise<void> {
    if (listing.size === 0) throw new Error("the copy is not complete");
    await this.accept(chunksOf(listing));
    await writeFile(join(this.path, name), serialiseListing(listing), { mode: 0o600, flush: true });
  }

  async #publish(name: string): Promise<void> {
    await rename(join(this.path, name), join(this.path, "listing"));
    for (const folder of [this.path, dirname(this.path)]) await syncFolder(folder);
  }
}

function* serialiseListing(listing: Listing): Iterable<string> {
  const sum = createHash("sha256");
  let text = "";
  for (const entry of listing.values()) {
    text += `${JSON.stringify(entry)}\n`;
    if (text.length < 65_536) continue;
    sum.update(text);
    yield text;
    text = "";
  }
  yield `${text}${sum.update(text).digest("hex")}\n`;
}
