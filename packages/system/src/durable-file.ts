/** Files that are either wholly the old text or wholly the new one, also after a crash or a power cut. */
import { randomBytes } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";
import { mkdir, open, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

interface WriteOptions {
  /** Written first, on the same file system. Default: `PATH.new`. With a fixed name only one may write at a time. */
  readonly draft?: string;
  /** Holds from the first byte on, so that a secret is never readable to others, not even briefly. */
  readonly mode?: number;
  readonly flag?: "w" | "wx";
  /** Syncs the bytes before the rename. Without it readers never see a part, but a power cut may leave one. */
  readonly flush?: boolean;
}

/** Writes a draft and renames it over `path`. The new name survives a power cut only after {@link syncFolder}. */
export async function writeAtomically(path: string, content: string | Uint8Array, options: WriteOptions = {}): Promise<void> {
  const { draft = `${path}.new`, ...how } = options;
  await writeFile(draft, content, how);
  await rename(draft, path);
}

export function writeAtomicallySync(path: string, content: string, { draft = `${path}.new`, ...how }: WriteOptions = {}): void {
  writeFileSync(draft, content, how);
  renameSync(draft, path);
}

/** For a file that several processes may write. Durable when it resolves. Makes the folder, for the owner only, if it is missing. */
export async function writeDurably(path: string, text: string, mode = 0o644): Promise<void> {
  const folder = dirname(path);
  await makeFolder(folder, 0o700);
  const draft = join(folder, `.${basename(path)}.${process.pid}.${randomBytes(4).toString("hex")}`);
  await writeAtomically(path, text, { draft, mode, flag: "wx", flush: true }).catch(async (error: unknown) => {
    await rm(draft, { force: true }).catch(() => undefined);
    // An error on an open file, such as ENOSPC, names no path, so the path is added.
    throw error instanceof Error ? Object.assign(error, { path }) : error;
  });
  await syncFolder(folder);
}

/** As {@link writeDurably}, for a private file with one writer: the draft has a fixed name, so crashes leave one at most. */
export async function writePrivateFile(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeAtomically(path, text, { draft: `${path}.tmp`, mode: 0o600, flush: true });
  await syncFolder(dirname(path));
}

/**
 * Makes a folder and those above it; one that is there is left as it is. Node's own `recursive` never returns where a file system says that
 * a folder that exists does not (/proc, an automounter): here that is an error like any other.
 */
export async function makeFolder(path: string, mode: number): Promise<void> {
  const make = (): Promise<void> =>
    mkdir(path, { mode }).catch(async (error: unknown) => {
      if (errnoOf(error) !== "EEXIST" || !(await isFolder(path))) throw error;
    });
  await make().catch(async (error: unknown) => {
    if (errnoOf(error) !== "ENOENT" || dirname(path) === path) throw error;
    await makeFolder(dirname(path), mode);
    await make();
  });
}

const isFolder = (path: string): Promise<boolean> =>
  stat(path).then(
    (found) => found.isDirectory(),
    () => false,
  );

/** Makes renames, links and removals in a folder survive a power cut. */
export const syncFolder = (folder: string): Promise<void> => syncFile(folder);

/** Makes a file's bytes durable. */
export async function syncFile(path: string | Buffer): Promise<void> {
  const handle = await open(path, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** The file's text, or null when there is no such file. Any other failure throws. */
export const readIfThere = (path: string): Promise<string | null> => readFile(path, "utf8").catch(ifMissing(null));

/** The names in a folder, or none when there is no such folder. */
export const listFolder = (path: string): Promise<readonly string[]> => readdir(path).catch(ifMissing([]));

/** For `catch`: `value` stands for a file that is not there. */
export const ifMissing =
  <const T>(value: T) =>
  (error: unknown): T => {
    if (errnoOf(error) === "ENOENT") return value;
    throw error;
  };

/** The errno name of a Node.js error ("ENOENT"), or undefined. */
export function errnoOf(error: unknown): string | undefined {
  if (typeof error !== "object" || error === null || !("code" in error)) return undefined;
  return typeof error.code === "string" ? error.code : undefined;
}
