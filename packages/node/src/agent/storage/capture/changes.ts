/** The copies of the files that have changed since a first pass began. They lie in one folder, at the paths that they have in the volume. */
import { inFolder, listFoldersAbove, listInodes, runIn, type Inode, type Tree } from "./tree.ts";
import { embed } from "@aether/core/internal/kernel/programs/embed";

/** What differs from the first pass at one time. */
export interface Difference {
  /** All folders of the volume. */
  readonly folders: ReadonlyMap<string, Inode>;
  /** Those that have other names or attributes than in the first pass. */
  readonly changedFolders: readonly string[];
  /** All else that has changed. */
  readonly files: ReadonlyMap<string, Inode>;
}

const byTar = embed(import.meta.url, "./copy-by-tar.sh");
const byCp = embed(import.meta.url, "./copy-by-cp.sh");

/** From this size on, a process for one file costs less than the copy that a reflink may save. */
const largeBytes = 2 ** 20;

export class Changes {
  readonly #copies: Tree;
  /** By path, the original as it was before its copy began. Null if the copy has failed. */
  readonly #files = new Map<string, Inode | null>();
  readonly #folders = new Set<string>();

  /** The folder must exist. */
  constructor(path: string, signal: AbortSignal) {
    this.#copies = { path, enter: inFolder, exclude: [], signal, isLive: false };
  }

  /** The files that have no copy of their present state. The names of one inode are copied together, so that they stay one. */
  listPending({ files }: Difference): readonly Inode[] {
    const all = [...files.values()];
    const inodes = new Set(all.filter((file) => !this.#isCurrent(file)).map(({ inode }) => inode));
    return all.filter(({ inode }) => inodes.has(inode));
  }

  /** How much more room the pending files take than the copies that they replace. */
  measureGrowth(difference: Difference): number {
    const byInode = new Map(this.listPending(difference).map((file) => [file.inode, file]));
    return [...byInode.values()].reduce((sum, file) => sum + file.usedBytes - (this.#files.get(file.path)?.usedBytes ?? 0), 0);
  }

  async update(source: Tree, difference: Difference): Promise<void> {
    const copies = { ...this.#copies, signal: source.signal };
    const pending = this.listPending(difference);
    await this.#removeOutdated(copies, difference, pending);
    if (pending.length === 0) return;
    const parents = listFoldersAbove(pathsOf(pending));
    for (const folder of parents) this.#folders.add(folder);
    for (const { path } of pending) this.#files.set(path, null);

    const { true: large = [], false: others = [] } = Object.groupBy(pending, (file) => String(isClonable(file)));
    if (others.length > 0) await runIn(source, ["sh", "-c", byTar, "sh", copies.path], pathsOf(others));
    if (large.length > 0) {
      await runIn(copies, ["xargs", "-0", "mkdir", "-p", "--"], parents);
      await runIn(source, ["xargs", "-0", "sh", "-c", byCp, "sh", copies.path], pathsOf(large));
    }
    // A folder may have been elsewhere just while its file was to be copied, and the file's times would not show that.
    for await (const copy of listInodes({ ...copies, isLive: true }, { from: pathsOf(pending), isFlat: true })) {
      const original = difference.files.get(copy.path);
      if (original !== undefined && isCopyOf(original, copy)) this.#files.set(copy.path, original);
    }
  }

  /** The last step: a folder's mode may forbid any further copy. */
  async copyFolders(source: Tree, { files, changedFolders }: Difference): Promise<void> {
    const folders = new Set(["", ...changedFolders, ...listFoldersAbove([...changedFolders, ...files.keys()])]);
    await runIn(source, ["sh", "-c", byTar, "sh", this.#copies.path], [...folders].toSorted());
  }

  #isCurrent({ path, inode, bytes, changedAt }: Inode): boolean {
    const copied = this.#files.get(path);
    return copied?.inode === inode && copied.bytes === bytes && copied.changedAt === changedAt;
  }

  /** It comes before the next copy, so that no link is left where the volume has a folder now. */
  async #removeOutdated(copies: Tree, { files }: Difference, pending: readonly Inode[]): Promise<void> {
    const replaced = new Set(pathsOf(pending));
    const outdatedFiles = [...this.#files.keys()].filter((path) => replaced.has(path) || !files.has(path));
    const needed = new Set(listFoldersAbove(files.keys()));
    const outdatedFolders = [...this.#folders].filter((path) => path !== "" && !needed.has(path));
    for (const path of outdatedFiles) this.#files.delete(path);
    for (const path of outdatedFolders) this.#folders.delete(path);
    const outdated = [...outdatedFiles, ...outdatedFolders];
    if (outdated.length > 0) await runIn(copies, ["xargs", "-0", "rm", "-rf", "--"], outdated);
  }
}

const pathsOf = (files: readonly Inode[]): readonly string[] => files.map(({ path }) => path);

const isClonable = ({ type, bytes, hasOtherNames }: Inode): boolean => type === "file" && bytes >= largeBytes && !hasOtherNames;

const isCopyOf = (original: Inode, copy: Inode): boolean =>
  original.type === copy.type && original.bytes === copy.bytes && original.modifiedAt === copy.modifiedAt;
