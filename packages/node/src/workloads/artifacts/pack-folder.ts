/**
 * A folder as one file. The same paths, contents and executable bits give the same bytes on every computer.
 *
 * The folder is read synchronously, because a round trip to a thread costs more than a small file. A member packs only what it has just
 * written, which is in memory, and its event loop gets a turn after `namesPerTurn` names and after each MiB.
 */
import { closeSync, createReadStream, lstatSync, openSync, readdirSync, readlinkSync, readSync, type Stats } from "node:fs";
import { mkdtempDisposable, readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { decodeText, plainLines } from "@aether/core/internal/kernel/text/decode-text";
import { partBytes } from "@aether/core/internal/workloads/artifact/names";
import { ignoreFile, leftOutByDefault, packedFolderEnding } from "@aether/core/internal/workloads/spec/archives";
import {
  endOfArchive,
  packedHeaders,
  paddingAfter,
  type PackedHeader,
} from "@aether/core/internal/workloads/spec/packed-headers";
import ignore, { type Ignore } from "ignore";
import { EntryGuard, UnfitArchive, type ArchiveEntry, type Entry } from "../../agent/workloads/archive/entries.ts";
import { inParts } from "../../agent/workloads/artifacts/folder.ts";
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
  /** What the guard has admitted so far. */
  readonly entries: ArchiveEntry[];
  visitedNames: number;
}

/** Gets the path of a temporary tar file, and its entries, so that nobody has to read it to learn them. */
export type UsePacked<T> = (file: string, entries: readonly ArchiveEntry[]) => Promise<T>;

const namesPerTurn = 256;

/** The tar file is not compressed, since zlib's output differs by version and processor. */
export async function packFolder<T>(folder: string, use: UsePacked<T>, options: PackOptions): Promise<T> {
  const { explain, shown = folder, within = tmpdir(), only } = options;
  const refuse = (error: unknown): never => {
    if (error instanceof InputFault) throw error;
    const why = error instanceof UnfitArchive ? `it ${error.message}` : explain(error);
    throw new InputFault(`cannot pack ${shown}: ${why}`, `name what the workload does not need in ${join(shown, ignoreFile)}`);
  };
  const rules = { prefix: "", patterns: newPatterns().add(leftOutByDefault) };
  const entries: ArchiveEntry[] = [];
  const top = join(folder, ".");
  await addEntries({ folder: top, only, guard: new EntryGuard(), entries, visitedNames: 0 }, "", [rules]).catch(refuse);
  if (!entries.some(({ type }) => type === "file"))
    throw new InputFault(`cannot pack ${shown}: it has no files`, `check the step that fills it, and its ${ignoreFile}`);
  await using scratch = await mkdtempDisposable(join(within, "aether-pack-"));
  const file = join(scratch.path, basename(resolve(folder)) + packedFolderEnding);
  await writeFile(file, inParts(tarPieces(top, entries))).catch(refuse);
  return await use(file, entries);
}

/** Walks a folder in sorted order. `above` holds the ignore rules, nearest first; as in git, the nearest that matches a path decides. */
async function addEntries(walk: Walk, prefix: string, above: readonly Rules[]): Promise<void> {
  const { folder: top, only, guard, entries } = walk;
  const names = readdirSync(join(top, prefix))
    .filter((name) => only?.has(prefix + name) !== false)
    .toSorted();
  const rules = names.includes(ignoreFile)
    ? [{ prefix, patterns: await patternsIn(join(top, prefix, ignoreFile)) }, ...above]
    : above;
  for (const name of names) {
    if (++walk.visitedNames % namesPerTurn === 0) await nextTurn();
    const path = prefix + name;
    const place = `${top}/${path}`;
    const found = lstatSync(place);
    const type = entryTypeOf(found);
    const verdicts = rules.map((each) => each.patterns.test(path.slice(each.prefix.length) + (type === "folder" ? "/" : "")));
    if (verdicts.find(({ ignored, unignored }) => ignored || unignored)?.ignored === true) continue;
    const mode = type !== "file" || (found.mode & 0o100) !== 0 ? 0o755 : 0o644;
    const bytes = type === "file" ? found.size : 0;
    const target = type === "link" ? readlinkSync(place) : "";
    const entry = { path, type, mode, bytes, target, content: async () => createReadStream(place) };
    guard.admit(entry);
    entries.push(entry);
    if (type !== "folder") continue;
    // The library hides all below a folder that its own patterns ignore, also when nearer ones have brought that folder back.
    await addEntries(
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

/** Each piece is valid until the next is asked for. */
function* tarPieces(folder: string, entries: readonly Entry[]): Generator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(partBytes);
  for (const { path, type, mode, bytes, target } of entries) {
    yield* packedHeaders({ path, type: type as PackedHeader["type"], mode, bytes, target });
    if (type !== "file") continue;
    const file = openSync(`${folder}/${path}`, "r");
    let leftBytes = bytes;
    try {
      for (let read = readSync(file, buffer); read > 0 && leftBytes >= 0; read = readSync(file, buffer)) {
        leftBytes -= read;
        yield buffer.subarray(0, read);
      }
    } finally {
      closeSync(file);
    }
    if (leftBytes !== 0) throw new UnfitArchive(`has the file ${JSON.stringify(path)}, whose size has changed meanwhile`);
    yield paddingAfter(bytes);
  }
  yield endOfArchive;
}

function entryTypeOf(stats: Stats): "folder" | "file" | "link" | "special file" {
  if (stats.isDirectory()) return "folder";
  if (stats.isFile()) return "file";
  return stats.isSymbolicLink() ? "link" : "special file";
}
