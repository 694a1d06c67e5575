/**
 * The folder that restic is given. Only new files have their content there. A file that the parent snapshot has is a placeholder: a hole
 * with the same name, size and time. restic takes such a file for unchanged, and copies its list of blobs from the parent.
 */
import { closeSync, ftruncateSync, futimesSync, mkdirSync, openSync } from "node:fs";
import { mkdir, rm, utimes, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setImmediate as yieldToOthers } from "node:timers/promises";
import { slow } from "../../drivers/content.ts";
import { runTool } from "../../../workloads/runtime/tool.ts";
import { artifactPath, chunkPath, hashChunk, indexFile, parseChunkPath } from "./format.ts";

/** Of every file that is named by its content, in seconds. */
const fileTime = Date.UTC(2020, 0, 1) / 1_000;
const placeholdersPerTurn = 256;

export class BackupTree {
  readonly folder: string;
  /** The sizes of the files that are named by their content, by path. */
  readonly #sizes = new Map<string, number>();
  /** The paths of the chunks, by disk and offset. */
  readonly #chunks = new Map<string, Map<number, string>>();
  /** The files that have their content in the folder. */
  readonly #staged = new Set<string>();
  readonly #placeholders = new Set<string>();
  #stagedBytes = 0;

  /** `inherited`: the parent's files that are named by their content, with their sizes. */
  constructor(folder: string, inherited: Iterable<readonly [string, number]>) {
    this.folder = folder;
    for (const [path, bytes] of inherited) {
      const chunk = parseChunkPath(path);
      this.#sizes.set(path, bytes);
      if (chunk !== undefined) this.#chunksOf(chunk.disk).set(chunk.offset, path);
    }
  }

  get stagedBytes(): number {
    return this.#stagedBytes;
  }

  get hasPlaceholders(): boolean {
    return this.#sizes.size > this.#staged.size;
  }

  isStaged = (path: string): boolean => this.#staged.has(path);
  hasArtifact = (digest: string): boolean => this.#sizes.has(artifactPath(digest));
  countChunks = (disk: string): number => this.#chunksOf(disk).size;

  /** Leaves out what the parent has of other disks and artifacts, and beyond the disks' ends. Call it before all else. */
  keepOnly(diskBytes: ReadonlyMap<string, number>, digests: readonly string[]): void {
    const artifacts = digests.map(artifactPath);
    for (const path of this.#sizes.keys()) {
      const chunk = parseChunkPath(path);
      if (chunk === undefined ? artifacts.includes(path) : chunk.offset < (diskBytes.get(chunk.disk) ?? 0)) continue;
      this.#sizes.delete(path);
      if (chunk !== undefined) this.#chunksOf(chunk.disk).delete(chunk.offset);
    }
  }

  /** `content` has no zeros at its end, and is empty for a chunk of zeros. */
  async setChunk(disk: string, offset: number, content: Buffer): Promise<void> {
    const chunks = this.#chunksOf(disk);
    const former = chunks.get(offset);
    const path = content.length === 0 ? undefined : chunkPath(disk, offset, await hashChunk(content));
    if (path === former) return;
    if (former !== undefined) {
      chunks.delete(offset);
      this.#sizes.delete(former);
      if (this.#placeholders.delete(former)) await rm(join(this.folder, former));
    }
    if (path === undefined) return;
    chunks.set(offset, path);
    await this.#stage(path, content.length, (file) => writeFile(file, content, { mode: 0o600 }));
  }

  async addArtifact(digest: string, source: string, bytes: number): Promise<void> {
    const copy = (file: string) => runTool("cp", ["--reflink=auto", "--no-preserve=mode", "--", source, file], slow);
    await this.#stage(artifactPath(digest), bytes, copy);
  }

  /** Makes the folder ready for restic. Calls that do not leave the thread are several times faster, so a few hundred are made in a row. */
  async complete(): Promise<void> {
    let folder = "";
    for (const [path, bytes] of this.#sizes) {
      if (this.#staged.has(path) || this.#placeholders.has(path)) continue;
      const file = join(this.folder, path);
      if (dirname(file) !== folder) mkdirSync((folder = dirname(file)), { recursive: true });
      makePlaceholder(file, bytes);
      this.#placeholders.add(path);
      if (this.#placeholders.size % placeholdersPerTurn === 0) await yieldToOthers();
    }
    await writeFile(join(this.folder, indexFile), this.#listLines());
  }

  /** A snapshot has all files now, and is the parent of the next. */
  async releaseStaged(): Promise<void> {
    for (const path of this.#staged) await rm(join(this.folder, path));
    this.#staged.clear();
    this.#stagedBytes = 0;
  }

  *#listLines(): Iterable<string> {
    let lines = "";
    for (const [path, bytes] of this.#sizes) {
      lines += `${path} ${bytes}\n`;
      if (lines.length < 2 ** 16) continue;
      yield lines;
      lines = "";
    }
    yield lines;
  }

  async #stage(path: string, bytes: number, write: (file: string) => Promise<unknown>): Promise<void> {
    const file = join(this.folder, path);
    await mkdir(dirname(file), { recursive: true });
    await write(file);
    await utimes(file, fileTime, fileTime);
    this.#sizes.set(path, bytes);
    this.#staged.add(path);
    this.#stagedBytes += bytes;
  }

  #chunksOf(disk: string): Map<number, string> {
    return this.#chunks.getOrInsertComputed(disk, () => new Map<number, string>());
  }
}

function makePlaceholder(file: string, bytes: number): void {
  const descriptor = openSync(file, "w", 0o600);
  try {
    ftruncateSync(descriptor, bytes);
    futimesSync(descriptor, fileTime, fileTime);
  } finally {
    closeSync(descriptor);
  }
}
