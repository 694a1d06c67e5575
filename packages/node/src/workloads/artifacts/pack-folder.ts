/** A folder as one file. The same paths, contents and executable bits give the same bytes on every computer. */
import { createReadStream, createWriteStream, type Stats } from "node:fs";
import { lstat, mkdtemp, readdir, readFile, readlink, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { decodeText, plainLines } from "@aether/core/internal/kernel/text/decode-text";
import { ignoreFile, leftOutByDefault, packedFolderEnding } from "@aether/core/internal/workloads/spec/archives";
import ignore, { type Ignore } from "ignore";
import { pack } from "tar-stream";
import { EntryGuard, UnfitArchive, type Entry } from "../../agent/workloads/archive/entries.ts";
import { InputFault } from "../../base/process/input-fault.ts";

/** The rules of a folder's ignore file. `prefix` is that folder's path, with its slash. */
interface Rules {
  readonly prefix: string;
  readonly patterns: Ignore;
}

interface PackOptions {
  /** Words for an error of the file system. */
  readonly explain: (error: unknown) => string;
  /** What messages call the folder. Default: its path. */
  readonly shown?: string;
  /** Where the tar file is made. Default: the system's temporary folder. */
  readonly within?: string;
  /** The only files and folders to take, by their paths in the folder. Default: all. */
  readonly only?: ReadonlySet<string> | undefined;
}

interface Walk extends Pick<PackOptions, "only"> {
  readonly folder: string;
  readonly guard: EntryGuard;
}

/** `use` gets the path of a temporary tar file. It is not compressed, since zlib's output differs by version and processor. */
export async function packFolder<T>(folder: string, use: (file: string) => Promise<T>, options: PackOptions): Promise<T> {
  const { explain, shown = folder, within = tmpdir(), only } = options;
  const refuse = (error: unknown): never => {
    if (error instanceof InputFault) throw error;
    const why = error instanceof UnfitArchive ? `it ${error.message}` : explain(error);
    throw new InputFault(`cannot pack ${shown}: ${why}`, `name what the workload does not need in ${join(shown, ignoreFile)}`);
  };
  const rules = { prefix: "", patterns: newPatterns().add(leftOutByDefault) };
  const entries: Entry[] = [];
  try {
    for await (const entry of entriesIn({ folder, only, guard: new EntryGuard() }, "", [rules])) entries.push(entry);
  } catch (error) {
    refuse(error);
  }
  if (!entries.some(({ type }) => type === "file"))
    throw new InputFault(`cannot pack ${shown}: it has no files`, `check the step that fills it, and its ${ignoreFile}`);
  const scratch = await mkdtemp(join(within, "aether-pack-"));
  try {
    const file = join(scratch, basename(resolve(folder)) + packedFolderEnding);
    await writeTar(folder, entries, file).catch(refuse);
    return await use(file);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** Walks a folder in sorted order. `above` holds the ignore rules, nearest first; as in git, the nearest that matches a path decides. */
async function* entriesIn(walk: Walk, prefix: string, above: readonly Rules[]): AsyncGenerator<Entry> {
  const { folder: top, only, guard } = walk;
  const names = (await readdir(join(top, prefix))).filter((name) => only?.has(prefix + name) !== false).toSorted();
  const rules = names.includes(ignoreFile)
    ? [{ prefix, patterns: await patternsIn(join(top, prefix, ignoreFile)) }, ...above]
    : above;
  for (const name of names) {
    const path = prefix + name;
    const found = await lstat(join(top, prefix, name));
    const type = entryTypeOf(found);
    const verdicts = rules.map((each) => each.patterns.test(path.slice(each.prefix.length) + (type === "folder" ? "/" : "")));
    if (verdicts.find(({ ignored, unignored }) => ignored || unignored)?.ignored === true) continue;
    const mode = type !== "file" || (found.mode & 0o100) !== 0 ? 0o755 : 0o644;
    const bytes = type === "file" ? found.size : 0;
    const entry: Entry = { path, type, mode, bytes, target: type === "link" ? await readlink(join(top, path)) : "" };
    guard.admit(entry);
    yield entry;
    if (type !== "folder") continue;
    // The library hides all below a folder that its own patterns ignore, also when nearer ones have brought that folder back.
    yield* entriesIn(
      walk,
      `${path}/`,
      rules.map((each, at) => (verdicts[at]?.ignored === true ? withFolder(each, path) : each)),
    );
  }
}

const newPatterns = (): Ignore => ignore({ ignorecase: false, allowRelativePaths: true });

function withFolder({ prefix, patterns }: Rules, path: string): Rules {
  const literal = path.slice(prefix.length).replaceAll(/[\\*?[\] ]/g, "\\$&");
  return { prefix, patterns: newPatterns().add(patterns).add(`!/${literal}/`) };
}

async function patternsIn(file: string): Promise<Ignore> {
  const decoded = decodeText(await readFile(file));
  if ("fault" in decoded) throw new InputFault(`cannot read ${file}: ${decoded.fault.message}`, "save it as UTF-8");
  return newPatterns().add(plainLines(decoded.text));
}

async function writeTar(folder: string, entries: readonly Entry[], file: string): Promise<void> {
  const tar = pack();
  const fill = async (): Promise<void> => {
    for (const { path: name, type, mode, bytes: size, target: linkname } of entries) {
      const header = { name, mode, size, mtime: new Date(0) };
      if (type === "file") await pipeline(createReadStream(join(folder, name)), tar.entry(header) as unknown as Writable);
      else tar.entry(type === "link" ? { ...header, type: "symlink", linkname } : { ...header, type: "directory" });
    }
    tar.finalize();
  };
  await Promise.all([fill(), pipeline(tar as AsyncIterable<Buffer>, createWriteStream(file))]).finally(() => tar.destroy());
}

function entryTypeOf(stats: Stats): "folder" | "file" | "link" | "special file" {
  if (stats.isDirectory()) return "folder";
  if (stats.isFile()) return "file";
  return stats.isSymbolicLink() ? "link" : "special file";
}
