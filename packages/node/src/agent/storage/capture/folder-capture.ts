/**
 * Captures a folder at one moment, with a pause that grows with what has changed (docs/internals/storage.md). The caller:
 *
 * 1. calls `begin`, and then reads the live folder in any way. That is the first pass;
 * 2. calls `catchUp`, which copies aside what has changed since, while the workload runs;
 * 3. pauses the writers, and calls `takeLastChanges`;
 * 4. lets them go on, and calls `finish`.
 *
 * Invariant: the first pass, without the paths in `removed` and with the folder `changes` laid over it, is the folder as it was in the pause.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";
import { Changes, type Difference } from "./changes.ts";
import { findReadFolders, type FirstPass, type Folders } from "./first-pass.ts";
import { changesName, formatRemoved, removedName } from "./parts.ts";
import { listFoldersAbove, listInodes, listWrittenPaths, parentOf, writePaths, type Inode, type Tree } from "./tree.ts";

export interface CaptureSetting {
  readonly source: Omit<Tree, "isLive">;
  /** An empty folder beside the source, whose files get their times from the same clock. */
  readonly scratch: string;
  /** Gives the path of a new folder for the changes. It is called once, with the bytes that have changed during the first pass. */
  readonly chooseFolder: (bytes: number) => Promise<string>;
  /** Runs a copy that may take so many more bytes, or rejects. `largest` is the largest of its files. */
  readonly withRoom: (bytes: number, largest: Inode, copy: (signal: AbortSignal) => Promise<void>) => Promise<void>;
}

export interface Forecast {
  readonly pauseMs: number;
  /** The largest of the files that keep changing, if their copy takes most of the pause. */
  readonly busyFile: Inode | undefined;
}

export interface Captured {
  /** It holds `changes` and `removed`. */
  readonly folder: string;
  /** The content of `removed`. */
  readonly removed: Buffer;
  /** The first pass alone is the folder as it was in the pause. */
  readonly isUnchanged: boolean;
  /** How much larger the files are than in the first pass. It counts only the folders in which names have changed. */
  readonly grownBytes: number;
}

/** A time newer than this proves nothing, because times are coarse, and a write sets them before it copies its bytes. */
const unsettledMs = 2_000;
/** Changes of this size are copied in the pause at once. */
const quickBytes = 16 * 2 ** 20;
/** Making a file takes as long as copying so many bytes. */
const fileCostBytes = 32 * 2 ** 10;

export class FolderCapture {
  readonly #setting: CaptureSetting;
  readonly #live: Tree;
  /** These two are set by the first search after the first pass. */
  #folder = "";
  #changes!: Changes;
  /** When the capture began: by the file system's clock, which may be a file server's, by this host's, and by a clock that never steps. */
  readonly #began: { readonly fileTime: number; readonly hostTime: number; readonly steadyTime: number };
  #foldersBefore: Folders = new Map();
  /** The folders whose unchanged files the first pass has. It is known from the first search after that pass. */
  #readFolders: Folders | undefined;
  #msPerByte = 0;

  static async begin(setting: CaptureSetting): Promise<FolderCapture> {
    const fileTime =
      1_000 * Number(await runTool("sh", ["-c", ': >"$0" && find "$0" -printf %C@', join(setting.scratch, "time")]));
    const capture = new FolderCapture(setting, fileTime);
    const [folders] = await Promise.all([
      Array.fromAsync(listInodes(capture.#live, { tests: ["-type", "d"] })),
      capture.#flush(),
    ]);
    capture.#foldersBefore = new Map(folders.map(({ path, inode }) => [path, inode]));
    return capture;
  }

  private constructor(setting: CaptureSetting, fileTime: number) {
    this.#setting = setting;
    this.#live = { ...setting.source, isLive: true };
    this.#began = { fileTime, hostTime: Date.now(), steadyTime: performance.now() };
  }

  /** Copies changes for as long as each pass halves them. It may be called again, as after a hook. */
  async catchUp(firstPass: FirstPass): Promise<Forecast> {
    for (let costBefore = Infinity; ;) {
      const searchedAt = performance.now();
      const found = await this.#search(this.#live);
      const searchMs = performance.now() - searchedAt;
      this.#readFolders ??= await findReadFolders(this.#live, firstPass, this.#foldersBefore, found.folders, this.#since);
      const difference = await this.#findDifference(this.#live, found);
      if (this.#folder === "") await this.#makeFolder(difference);
      const pending = this.#changes.listPending(difference);
      const cost = costOf(pending);
      if (cost <= quickBytes || cost > costBefore / 2) {
        const copyMs = cost * this.#msPerByte;
        return { pauseMs: searchMs + copyMs, busyFile: copyMs > searchMs ? findLargest(pending) : undefined };
      }
      await this.#settle(pending);
      const copiedAt = performance.now();
      await this.#copy(this.#live, difference);
      this.#msPerByte = (performance.now() - copiedAt) / cost;
      costBefore = cost;
    }
  }

  /** Nothing may write to the folder meanwhile. `finish` takes the result. */
  async takeLastChanges(pauseEnded: AbortSignal): Promise<Difference> {
    const still = { ...this.#live, isLive: false, signal: AbortSignal.any([this.#live.signal, pauseEnded]) };
    const difference = await this.#findDifference(still, await this.#search(still));
    await Promise.all([this.#copy(still, difference), writePaths(still, difference.changedFolders, this.#pathsFile)]);
    const [torn] = this.#changes.listPending(difference);
    if (torn !== undefined) throw new Error("a file has changed in the pause; stop what else writes to the volume");
    await this.#changes.copyFolders(still, difference);
    return difference;
  }

  /** Writes `removed`: what the first pass has and the folder had not, or had in another state. */
  async finish(firstPass: FirstPass, { files, folders, changedFolders }: Difference): Promise<Captured> {
    const listed = new Set(changedFolders);
    const present = new Set<string>();
    for await (const path of listWrittenPaths({ ...this.#live, isLive: false }, this.#pathsFile)) present.add(path);
    const removed = new Set(files.keys());
    let grownBytes = 0;
    for (const { path, type, bytes } of files.values()) if (type === "file" && listed.has(parentOf(path))) grownBytes += bytes;
    for await (const { path, type, bytes } of listed.size === 0 ? [] : firstPass.list(changedFolders, false)) {
      if (path === "" || !listed.has(parentOf(path))) continue;
      if (!present.has(path) || (type !== "folder" && folders.has(path))) removed.add(path);
      if (type === "file" && removed.has(path)) grownBytes -= bytes;
    }
    const list = formatRemoved(removed);
    await runTool("sh", ["-c", 'cat >"$0"', join(this.#folder, removedName)], { input: list });
    return { folder: this.#folder, removed: list, isUnchanged: files.size + listed.size === 0, grownBytes };
  }

  async #makeFolder({ files }: Difference): Promise<void> {
    this.#folder = await this.#setting.chooseFolder([...files.values()].reduce((sum, { usedBytes }) => sum + usedBytes, 0));
    const path = join(this.#folder, changesName);
    await runTool("mkdir", ["-p", "--", path]);
    this.#changes = new Changes(path, this.#live.signal);
  }

  /** All that has changed at or after this time counts as a change. */
  get #since(): number {
    return Math.floor(this.#began.fileTime) - unsettledMs;
  }

  get #pathsFile(): string {
    return join(this.#setting.scratch, "paths");
  }

  /** All folders, and all else that has changed. It is the one step of a pause that takes longer with more files. */
  async #search(tree: Tree) {
    const folders = new Map<string, Inode>();
    const files = new Map<string, Inode>();
    const tests = ["(", "-type", "d", "-o", "-newerct", `@${((this.#since - 1) / 1_000).toFixed(3)}`, ")"];
    for await (const found of listInodes(tree, { tests })) (found.type === "folder" ? folders : files).set(found.path, found);
    const lostMs = performance.now() - this.#began.steadyTime - (Date.now() - this.#began.hostTime);
    if (lostMs > unsettledMs / 2)
      throw new Error("the node's clock was set back, so times do not tell what has changed; try again");
    return { folders, files };
  }

  /** Adds the files of the folders that the first pass lacks, such as a renamed one. */
  async #findDifference(tree: Tree, { folders, files }: { folders: Map<string, Inode>; files: Map<string, Inode> }) {
    const isRead = ({ path, inode }: Inode): boolean => this.#readFolders?.get(path) === inode;
    const unread = [...folders.values()].filter((folder) => !isRead(folder)).map(({ path }) => path);
    const linked = new Set<string>();
    for await (const file of unread.length === 0 ? [] : listInodes(tree, { from: unread, isFlat: true, tests: notFolder })) {
      if (file.hasOtherNames && !files.has(file.path)) linked.add(file.inode);
      files.set(file.path, file);
    }
    for await (const file of linked.size === 0 ? [] : listInodes(tree, { tests: [...notFolder, "-links", "+1"] }))
      if (linked.has(file.inode)) files.set(file.path, file);
    // A live name may have been seen as a link and as a folder. A copy into that folder would then follow the link.
    for (const path of [...folders.keys(), ...listFoldersAbove(files.keys())]) files.delete(path);
    const changed = [...folders.values()].filter((folder) => !isRead(folder) || folder.changedAt >= this.#since);
    return { folders, files, changedFolders: changed.map(({ path }) => path) };
  }

  /** After this, any write to these files gives them another time than the search has seen. */
  async #settle(files: readonly Inode[]): Promise<void> {
    const newestAt = files.reduce((newest, { changedAt }) => Math.max(newest, changedAt), 0);
    const now = this.#began.fileTime + performance.now() - this.#began.steadyTime;
    const waitMs = Math.min(unsettledMs, newestAt + unsettledMs - now);
    if (waitMs > 0) await sleep(waitMs, undefined, { signal: this.#live.signal });
    await this.#flush();
  }

  /** A write to a mapped page that is already dirty changes no time. The first write to a clean page does. */
  async #flush(): Promise<void> {
    await runTool("sync", ["--file-system", this.#live.path], { ...slow, signal: this.#live.signal });
  }

  /** A few changes are copied even on a disk that is nearly full, which needs its backup most. */
  async #copy(source: Tree, difference: Difference): Promise<void> {
    const pending = this.#changes.listPending(difference);
    const largest = findLargest(pending);
    if (largest === undefined || costOf(pending) <= quickBytes) return this.#changes.update(source, difference);
    await this.#setting.withRoom(this.#changes.measureGrowth(difference), largest, (full) =>
      this.#changes.update({ ...source, signal: AbortSignal.any([source.signal, full]) }, difference),
    );
  }
}

const notFolder = ["!", "-type", "d"];

const costOf = (files: readonly Inode[]): number => files.reduce((sum, { usedBytes }) => sum + usedBytes + fileCostBytes, 0);

const findLargest = (files: readonly Inode[]): Inode | undefined => files.toSorted((a, b) => b.usedBytes - a.usedBytes)[0];
