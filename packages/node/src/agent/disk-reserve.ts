/**
 * Room that the agent keeps for its own files, so that it can follow its view on a full disk (docs/internals/files.md).
 *
 * Deleting a ballast file is not enough, because the program that has filled the disk takes the freed blocks at once. So the reserve consists
 * of spare files. The agent overwrites one in place and renames it over the target, and the replaced file becomes a spare.
 */
import { randomBytes } from "node:crypto";
import { link, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { errnoOf, ifMissing, listFolder, makeFolder, syncFolder } from "@aether/system/internal/durable-file";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";

const blockBytes = 4_096;
/** Spares for the records of tasks, and for the view. The large ones grow with the largest file that the agent has saved. */
const smallSpares = { count: 48, bytes: 16 * 1024 };
const largeSpares = { count: 3, bytesMin: 128 * 1024 };
/** Ballast is deleted to make room for what cannot be written in place: a folder, or any file on a copy-on-write file system. */
const ballast = { prefix: "ballast-", count: 8, bytes: 128 * 1024 };

const usedPrefix = "used-";

export const isOutOfRoom = (error: unknown): boolean => errnoOf(error) === "ENOSPC" || errnoOf(error) === "EDQUOT";

interface Spare {
  readonly path: string;
  readonly bytes: number;
}

export class DiskReserve {
  readonly #path: string;
  #largeBytes = largeSpares.bytesMin;
  #isComplete = false;
  readonly #queue = new OneAtATime();

  constructor(path: string) {
    this.#path = path;
  }

  /** Replaces a text file by `write`, or from the reserve if the disk has no room. The text may then end in blanks. */
  async save(path: string, text: string, write: () => Promise<void>): Promise<void> {
    const content = Buffer.from(text);
    if (content.length > this.#largeBytes / 1.5) this.#growTo(2 * content.length);
    try {
      await write();
    } catch (error) {
      if (!isOutOfRoom(error)) throw error;
      this.#isComplete = false;
      if (!(await succeeds(this.#queue.run(() => this.#swap(path, content))))) await this.withRoom(write);
    }
  }

  /** Runs `act`. If the disk has no room for it, deletes one piece of ballast and runs it again. */
  async withRoom<T>(act: () => Promise<T>): Promise<T> {
    try {
      return await act();
    } catch (error) {
      if (!isOutOfRoom(error)) throw error;
      this.#isComplete = false;
      const piece = (await listFolder(this.#path)).find((name) => name.startsWith(ballast.prefix));
      if (piece === undefined) throw error;
      await rm(join(this.#path, piece), { force: true });
      return act();
    }
  }

  /** Makes the reserve whole, unless it is. What is left of it stays until then, in case the disk fills meanwhile. */
  refill(): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#isComplete) return;
      const largeBytes = this.#largeBytes;
      await makeFolder(this.#path, 0o700);
      await this.#make("large-", largeSpares.count, largeBytes);
      await this.#make("small-", smallSpares.count, smallSpares.bytes);
      await this.#make(ballast.prefix, ballast.count, ballast.bytes);
      const used = (await listFolder(this.#path)).filter((name) => name.startsWith(usedPrefix));
      for (const name of used) await rm(join(this.#path, name), { force: true });
      this.#isComplete = largeBytes === this.#largeBytes;
    });
  }

  remove(): Promise<void> {
    this.#isComplete = false;
    return rm(this.#path, { recursive: true, force: true });
  }

  #growTo(bytes: number): void {
    this.#largeBytes = bytes;
    this.#isComplete = false;
  }

  /** The bytes are random, because a file system that compresses would give zeros no blocks. */
  async #make(prefix: string, count: number, bytes: number): Promise<void> {
    for (let n = 0; n < count; n++) {
      const path = join(this.#path, `${prefix}${n}`);
      const size = (await stat(path).catch(ifMissing(null)))?.size ?? 0;
      if (size < bytes) await writeFile(path, randomBytes(bytes - size), { flag: "a", mode: 0o600 });
    }
  }

  async #swap(path: string, content: Buffer): Promise<void> {
    const spare = (await this.#listSpares()).find(({ bytes }) => bytes >= content.length);
    if (spare === undefined) throw new Error("no spare file is large enough");
    // The padding keeps all blocks with the file, for the time when it is a spare again.
    const padded = Buffer.alloc(spare.bytes, " ");
    content.copy(padded);
    await writeFile(spare.path, padded, { flag: "r+", flush: true });
    await link(path, join(this.#path, `${usedPrefix}${randomBytes(4).toString("hex")}`)).catch(() => undefined);
    await rename(spare.path, path);
    await syncFolder(dirname(path));
  }

  /** The smallest first. */
  async #listSpares(): Promise<readonly Spare[]> {
    const spares: Spare[] = [];
    for (const name of await listFolder(this.#path)) {
      const path = join(this.#path, name);
      const found = await stat(path).catch(ifMissing(null));
      // A crash between the link and the rename leaves a second name of a file that is in use. That file must never be overwritten.
      if (found?.nlink !== 1 || name.startsWith(ballast.prefix)) continue;
      spares.push({ path, bytes: Math.ceil(found.size / blockBytes) * blockBytes });
    }
    return spares.toSorted((a, b) => a.bytes - b.bytes);
  }
}
