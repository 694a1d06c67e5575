/**
 * Artifacts on one disk, for agents and members (docs/internals/workloads.md). A file is named by the hex digits of its digest,
 * and has that name only when it is whole, verified and synced. Until then it is HEX.part, whose length is the offset at which a download
 * resumes. A file that gave an I/O error is set aside as HEX.unreadable.
 */
import { createHash } from "node:crypto";
import { appendFile, chmod, mkdir, readdir, rename, rm, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { digestPattern, hexOf, partBytes } from "@aether/core/internal/workloads/artifact/names";
import { syncFile, syncFolder } from "@aether/system/internal/durable-file";
import { readParts } from "@aether/system/internal/read-parts";

/** Where an artifact can be read. `bytes` is the size of the whole, and `body` begins at `offset`. */
export interface ArtifactSource {
  readonly name: string;
  open(offset: number): Promise<{ readonly bytes: number; readonly body: AsyncIterable<Uint8Array> }>;
}

export class NoRoom extends Error {}
export class DigestMismatch extends Error {}

export const verifiedMs = 86_400_000;
const partKeptMs = 86_400_000;
const reserveBytesMax = 2 * 2 ** 30;

/** Call `verify`, `append`, `seal` and `download` inside {@link exclusive}. */
export class ArtifactFolder {
  readonly path: string;
  readonly #now: () => number;
  readonly #queues = new Map<string, Promise<unknown>>();
  /** When each file was last hashed, and its inode, size and modification time then. */
  readonly #verified = new Map<string, { readonly stamp: string; readonly at: number }>();
  readonly #unusedSince = new Map<string, number>();

  constructor(parent: string, now = (): number => performance.now()) {
    this.path = join(parent, "artifacts");
    this.#now = now;
  }

  fileOf(digest: string): string {
    if (!digestPattern.test(digest)) throw new RangeError(`${JSON.stringify(digest)} is no digest`);
    return join(this.path, hexOf(digest));
  }

  /** The digests of the whole files. */
  held = async (): Promise<string[]> => (await this.#list()).filter(({ isPart }) => !isPart).map(({ digest }) => digest);
  sizeOf = async (digest: string): Promise<number | undefined> => (await stat(this.fileOf(digest)).catch(orMissing))?.size;
  received = async (digest: string): Promise<number> => (await stat(this.#partOf(digest)).catch(orMissing))?.size ?? 0;
  isBusy = (digest: string): boolean => this.#queues.has(digest);

  /** One piece of work at a time for a digest. It counts as a use. */
  exclusive<T>(digest: string, work: () => Promise<T>): Promise<T> {
    const done: Promise<T> = (this.#queues.get(digest) ?? Promise.resolve()).then(work, work).finally(() => {
      this.#unusedSince.delete(digest);
      if (this.#queues.get(digest) === done) this.#queues.delete(digest);
    });
    this.#queues.set(digest, done);
    return done;
  }

  /** Hashes the file, unless that was done within `ageMs` and it looks unchanged. A damaged one is deleted, an unreadable one set aside. */
  async verify(digest: string, signal: AbortSignal, ageMs = verifiedMs): Promise<"sound" | "missing" | "damaged"> {
    const file = this.fileOf(digest);
    const stamp = await readFileStamp(file).catch(orMissing);
    if (stamp === undefined) return this.#readAgain(digest, signal);
    const last = this.#verified.get(digest);
    if (last?.stamp === stamp && this.#now() - last.at < ageMs) return "sound";
    return (await this.#keepIfIntact(digest, file, signal)) ? "sound" : "damaged";
  }

  /** Rejects with {@link NoRoom} unless so many more bytes leave the disk's reserve free. */
  async expectRoom(bytes: number, reserves = 1): Promise<void> {
    await mkdir(this.path, { recursive: true });
    const { bavail, blocks, bsize } = await statfs(this.path);
    const reserve = reserves * Math.min(reserveBytesMax, (blocks * bsize) / 10);
    if (bavail * bsize - bytes >= reserve) return;
    throw new NoRoom(
      `no room in ${this.path}: ${mib(bytes)} are needed, ${mib(bavail * bsize)} are free, and ${mib(reserve)} stay in reserve`,
    );
  }

  /**
   * Appends to the partial file. `left` is the number of bytes that the file lacks, these included. After a failure the partial file is
   * deleted, which gives its room back.
   */
  async append(digest: string, part: Uint8Array, left: number): Promise<void> {
    try {
      await this.expectRoom(left);
      await appendFile(this.#partOf(digest), part, { mode: 0o600, flush: true });
    } catch (error) {
      await rm(this.#partOf(digest), { force: true });
      throw ["ENOSPC", "EDQUOT"].includes(codeOf(error)) ? new NoRoom(`no room in ${this.path}: the disk is full`) : error;
    }
  }

  discardPart(digest: string): Promise<void> {
    return this.exclusive(digest, () => rm(this.#partOf(digest), { force: true }));
  }

  /** Verifies the partial download and gives it its final name, or deletes it and rejects with {@link DigestMismatch}. */
  async seal(digest: string, signal: AbortSignal): Promise<void> {
    const part = this.#partOf(digest);
    if (!(await this.#keepIfIntact(digest, part, signal)))
      throw new DigestMismatch("the bytes do not match their SHA-256, and were discarded");
    await chmod(part, 0o555);
    await syncFile(part);
    await rename(part, this.fileOf(digest));
    await syncFolder(this.path);
    await rm(this.#quarantinePath(digest), { force: true });
    await syncFolder(dirname(this.path));
  }

  /** Each source goes on where the last one broke off. Rejects with {@link NoRoom}, or with an AggregateError that names each one's fault. */
  async download(digest: string, sources: readonly ArtifactSource[], signal: AbortSignal): Promise<void> {
    const faults = new Map<string, Error>();
    for (const source of sources) {
      const isResumed = (await this.received(digest)) > 0;
      try {
        return await this.#copy(digest, source, signal).catch((error: unknown) => {
          // The damage may have been in what was there before.
          if (isResumed && error instanceof DigestMismatch) return this.#copy(digest, source, signal);
          throw error;
        });
      } catch (error) {
        if (error instanceof NoRoom || signal.aborted) throw error;
        faults.set(source.name, error as Error);
      }
    }
    const causes = [...faults].map(([name, { message }]) => `${name}: ${message}`);
    throw new AggregateError(faults.values(), causes.join("; ") || "there is no other copy");
  }

  /**
   * Deletes what has been neither wanted nor used since a call at least `graceMs` before `asOf`. A partial file gets a day instead. With a
   * `graceMs` of 0, all that is not wanted or in use goes at once.
   */
  async collect(isWanted: (digest: string) => boolean, graceMs: number, asOf = this.#now()): Promise<void> {
    for (const { digest, isPart } of await this.#list()) {
      const since = this.#unusedSince.get(digest);
      if (isWanted(digest) || this.isBusy(digest)) this.#unusedSince.delete(digest);
      else if (graceMs === 0 || asOf - (since ?? asOf) >= (isPart ? partKeptMs : graceMs)) {
        this.#verified.delete(digest);
        await this.exclusive(digest, () => rm(isPart ? this.#partOf(digest) : this.fileOf(digest), { force: true }));
      } else this.#unusedSince.set(digest, since ?? this.#now());
    }
  }

  async #copy(digest: string, source: ArtifactSource, signal: AbortSignal): Promise<void> {
    let offset = await this.received(digest);
    const { bytes, body } = await source.open(offset);
    for await (const part of inParts(body)) {
      signal.throwIfAborted();
      await this.append(digest, part, Math.max(part.length, bytes - offset));
      offset += part.length;
    }
    if (offset < bytes) throw new Error(`it ended after ${offset} of ${bytes} bytes`);
    await this.seal(digest, signal);
  }

  /** Hashes the file, and returns whether it matches. One that does not is deleted, except that a whole file with an I/O error is set aside. */
  async #keepIfIntact(digest: string, file: string, signal: AbortSignal): Promise<boolean> {
    const stamp = await readFileStamp(file);
    const found = await digestOfFile(file, signal).catch((error: unknown) => {
      if (codeOf(error) !== "EIO") throw error;
    });
    if (found === digest) this.#verified.set(digest, { stamp, at: this.#now() });
    else if (found === undefined && file !== this.#partOf(digest)) await rename(file, this.#quarantinePath(digest));
    else await rm(file, { force: true });
    return found === digest;
  }

  /** Tries again to read a file that was set aside as unreadable. An I/O error may be temporary, and the file may be the only copy. */
  async #readAgain(digest: string, signal: AbortSignal): Promise<"sound" | "missing"> {
    if ((await this.#keepIfIntact(digest, this.#quarantinePath(digest), signal).catch(orMissing)) !== true) return "missing";
    await rename(this.#quarantinePath(digest), this.fileOf(digest));
    return "sound";
  }

  #quarantinePath = (digest: string): string => `${this.fileOf(digest)}.unreadable`;
  #partOf = (digest: string): string => `${this.fileOf(digest)}.part`;

  async #list(): Promise<{ readonly digest: string; readonly isPart: boolean }[]> {
    const names = ((await readdir(this.path).catch(orMissing)) ?? []).filter((name) => /^[0-9a-f]{64}(?:\.part)?$/.test(name));
    return names.map((name) => ({ digest: `sha256:${name.slice(0, 64)}`, isPart: name.endsWith(".part") }));
  }
}

export async function digestOfFile(path: string, signal?: AbortSignal, prefix = ""): Promise<string> {
  const hash = createHash("sha256").update(prefix);
  for await (const part of partsOfFile(path, 0)) {
    signal?.throwIfAborted();
    hash.update(part);
  }
  return `sha256:${hash.digest("hex")}`;
}

/** The digest of the tenant's name followed by the file. It shows that a tenant has the content, and not only its digest. */
export const proofOfFile = (path: string, tenant: string, signal?: AbortSignal): Promise<string> =>
  digestOfFile(path, signal, `${tenant}\n`);

/** Each part is valid until the next is asked for. */
export const partsOfFile = (path: string, offset: number): AsyncGenerator<Uint8Array> => readParts(path, offset, partBytes);

/** Regroups pieces of any size. Each part is valid until the next is asked for. */
export async function* inParts(pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(partBytes);
  let filled = 0;
  for await (let piece of pieces) {
    while (filled + piece.length >= partBytes) {
      buffer.set(piece.subarray(0, partBytes - filled), filled);
      piece = piece.subarray(partBytes - filled);
      filled = 0;
      yield buffer;
    }
    buffer.set(piece, filled);
    filled += piece.length;
  }
  if (filled > 0) yield buffer.subarray(0, filled);
}

const readFileStamp = (file: string): Promise<string> => stat(file).then(({ ino, size, mtimeMs }) => `${ino} ${size} ${mtimeMs}`);
const mib = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`;
const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? "";

function orMissing(error: unknown): undefined {
  if (codeOf(error) !== "ENOENT") throw error;
}
