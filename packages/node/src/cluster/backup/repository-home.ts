/**
 * A member's own copy of the backups' git repository: its folder, its listing for other members, and a lock for writers. It is created at
 * first use, so that a disk which cannot hold it breaks only the member's backups.
 */
import { existsSync } from "node:fs";
import { chmod, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type * as shapes from "@aether/core/internal/cluster/backup-job/shapes";
import { fileFolder, wholeFile, type FileFolder } from "@aether/store/internal/file-folder";
import { outgoing } from "@aether/store/internal/git/outgoing";
import { Repository } from "@aether/store/internal/git/repository";
import { orMissing } from "@aether/store/internal/log/folder";
import { makeFolder } from "@aether/system/internal/durable-file";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";

export type RepositoryListing = typeof shapes.RepositoryListing.Type;

/** `behind`: all its backups are older than the oldest that the leader keeps. */
export type AsideCause = "diverged" | "behind" | "damaged";

export const packsFolder = "objects/pack";
/** Nothing else of a repository is served or fetched. */
export const packName = /^pack-[0-9a-f]{40}\.(?:pack|idx)$/;
/** The bits of a mode for users that are neither the owner nor in the group. */
const allOthers = 0o007;
/** How many repositories are kept of those that were moved aside for one cause. A diverged one may hold the only copy of its backups. */
const asideMax: Readonly<Record<AsideCause, number>> = { diverged: Infinity, behind: 2, damaged: 2 };

export class RepositoryHome {
  readonly dir: string;
  #opened: Promise<Repository> | null = null;
  #isOpen = false;
  #losses = 0;
  readonly #queue = new OneAtATime();

  constructor(dir: string) {
    this.dir = dir;
  }

  get root(): FileFolder {
    return fileFolder(this.dir);
  }

  get packs(): FileFolder {
    return fileFolder(join(this.dir, packsFolder));
  }

  /** How often the open repository has vanished. A person moves a damaged one away while the member runs. */
  get losses(): number {
    this.#forgetIfGone();
    return this.#losses;
  }

  #forgetIfGone(): void {
    if (this.#opened === null || !this.#isOpen || existsSync(this.dir)) return;
    this.#opened = null;
    this.#losses += 1;
  }

  /** Opens the repository, and makes it if there is none. Rejects when the disk cannot; the next call tries again. */
  repository(): Promise<Repository> {
    this.#forgetIfGone();
    this.#opened ??= this.#open().catch((error: unknown) => {
      this.#opened = null;
      throw error;
    });
    return this.#opened;
  }

  async #open(): Promise<Repository> {
    this.#isOpen = false;
    await makeFolder(this.dir, 0o700);
    // The repository holds all settings, so it is closed to other users. A mode that grants access only to a group is kept, and so is that
    // of a folder with another owner.
    if (((await stat(this.dir)).mode & allOthers) !== 0) await chmod(this.dir, 0o700).catch(() => undefined);
    for (const name of await readdir(this.dir)) {
      // Left by a process that was killed during a push.
      if (name.startsWith(outgoing)) await rm(join(this.dir, name), { recursive: true, force: true });
    }
    const repository = await Repository.create(this.dir);
    this.#isOpen = true;
    return repository;
  }

  async head(): Promise<string | null> {
    return (await this.repository()).head();
  }

  /** Runs `work` after all earlier calls have settled. Writing, mirroring and pruning the repository happen in here. */
  exclusive<T>(work: () => Promise<T>): Promise<T> {
    return this.#queue.run(work);
  }

  /** The head is read first, so the listed packs contain it. */
  async listing(writes: boolean): Promise<RepositoryListing> {
    const head = await this.head();
    const shallow = (await wholeFile(this.root, "shallow").catch(orMissing))?.toString() ?? "";
    let files = await listPackFiles(this.packs);
    // A merge publishes its pack before it removes the old ones. So once a file has vanished, a second list has the merged pack.
    if (files.some(({ bytes }) => bytes === null)) files = await listPackFiles(this.packs);
    return { head, shallow, files: files.flatMap(({ name, bytes }) => (bytes === null ? [] : [{ name, bytes }])), writes };
  }

  /**
   * Renames the repository and returns the new path, so that the next use begins an empty one. A diverged one becomes NAME.aside-N, any other
   * NAME.aside-CAUSE-N. The oldest of the same cause are removed. Call it in {@link exclusive}.
   */
  async moveAside(cause: AsideCause): Promise<string> {
    const folder = dirname(this.dir);
    const prefix = `${basename(this.dir)}.aside-${cause === "diverged" ? "" : `${cause}-`}`;
    const suffixes = (await readdir(folder)).filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length));
    const numbers = suffixes.filter((suffix) => /^\d+$/.test(suffix)).map(Number);
    const kept = numbers.toSorted((a, b) => b - a);
    for (const old of kept.slice(asideMax[cause] - 1))
      await rm(join(folder, `${prefix}${old}`), { recursive: true, force: true });
    const to = join(folder, `${prefix}${(kept[0] ?? 0) + 1}`);
    this.#opened = null;
    await rename(this.dir, to);
    return to;
  }
}

async function listPackFiles(packs: FileFolder): Promise<readonly { name: string; bytes: number | null }[]> {
  const names = (await packs.list()).filter((name) => packName.test(name)).toSorted();
  return Promise.all(names.map(async (name) => ({ name, bytes: await readFileSize(packs, name) })));
}

/** Null when the file is gone because packs were merged meanwhile. */
async function readFileSize(folder: FileFolder, name: string): Promise<number | null> {
  const file = await folder.open(name, "read").catch(orMissing);
  if (file === undefined) return null;
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}
