/** Unpacks an artifact that is an archive. */
import { chmod, link, mkdir, statfs, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { UnfitArchive } from "./entries.ts";
import { readArchive, type ArchiveEntry } from "./read.ts";

/** The room that is left free, as in artifacts/folder.ts: a member on the same disk needs it for its log. */
const reserveBytesMax = 2 * 2 ** 30;
/**
 * Files up to `bytes` are read into memory, and `count` of them are written at once. A file takes four round trips to a thread, and on a
 * busy machine these, one after the other, take far longer than the work.
 */
const smallFiles = { bytes: 512 * 1024, count: 32 };

/**
 * Into an empty folder that nobody else can reach. Owners and set-id bits are not restored. Nor are times: a packed folder has the same
 * ones in each release, and web servers and Python tell a changed file by them.
 */
export async function unpack(file: string, folder: string, signal?: AbortSignal, bytesMax = Infinity): Promise<void> {
  let allowed = bytesMax;
  const { bavail, blocks, bsize } = await statfs(folder);
  let room = bavail * bsize - Math.min(reserveBytesMax, (blocks * bsize) / 10);
  const made = new Set(["."]);
  // `chmod` sets the mode, so that the agent's umask cannot make folders unreadable.
  const makeFolder = async (path: string): Promise<void> => {
    if (made.has(path)) return;
    await makeFolder(dirname(path));
    await mkdir(join(folder, path));
    await chmod(join(folder, path), 0o755);
    made.add(path);
  };
  const writes = new PendingWrites();
  const take = async ({ path, type, mode, bytes, target, content }: ArchiveEntry): Promise<void> => {
    signal?.throwIfAborted();
    if ((room -= bytes + bsize) < 0) throw new UnfitArchive("does not fit on the node's disk");
    if ((allowed -= bytes) < 0) throw new UnfitArchive("is compressed, and so takes more room than was reserved");
    await makeFolder(type === "folder" ? path : dirname(path));
    const place = join(folder, path);
    if (type === "link") await symlink(target, place);
    // An entry may replace an earlier file, or link to it.
    if (type === "hard link" || writes.has(path) || writes.size >= smallFiles.count) await writes.finish();
    if (type === "hard link") await link(join(folder, target), place);
    if (type !== "file") return;
    const write = async (data: Buffer | AsyncIterable<Buffer>): Promise<void> => {
      await writeFile(place, data, { signal });
      await chmod(place, (mode & 0o755) | 0o600);
    };
    if (bytes > smallFiles.bytes) return write(await content());
    const chunks: Buffer[] = [];
    for await (const chunk of await content()) chunks.push(chunk);
    writes.add(path, write(Buffer.concat(chunks)));
  };
  try {
    await readArchive(file, take);
  } finally {
    await writes.finish();
  }
}

/** The files that are being written, by their paths. */
class PendingWrites {
  readonly #writes = new Map<string, Promise<void>>();

  get size(): number {
    return this.#writes.size;
  }

  has = (path: string): boolean => this.#writes.has(path);

  add(path: string, write: Promise<void>): void {
    // `finish` throws its failure. Until then that must not count as unhandled.
    write.catch(() => undefined);
    this.#writes.set(path, write);
  }

  /** Waits for all, also after a failure, so that nothing is written into a folder that the caller removes. */
  async finish(): Promise<void> {
    const writes = [...this.#writes.values()];
    this.#writes.clear();
    await Promise.allSettled(writes);
    await Promise.all(writes);
  }
}
