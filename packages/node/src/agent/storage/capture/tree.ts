/**
 * Lists and reads a tree of files that a workload may be changing. Child processes do the work, because a file server can hang whoever asks it.
 * Paths are bytes in a latin1 string, without a slash at either end. The top is "".
 */
import { spawn } from "node:child_process";
import { addAbortListener, once } from "node:events";
import { createInterface } from "node:readline";
import { addAbortSignal } from "node:stream";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { sendSignal } from "../../workloads/runtime/processes.ts";
import { lastWords, toolEnvironment } from "../../workloads/runtime/tool.ts";

export interface Tree {
  readonly path: string;
  /** `inFolder` or `inFolderWithoutLinks`. */
  readonly enter: string;
  /** The folders that listings leave out, as text. */
  readonly exclude: readonly string[];
  readonly signal: AbortSignal;
  /** Names may vanish or change their type while a program runs. Otherwise that is an error. */
  readonly isLive: boolean;
}

/** What every copy of a tree can tell of a name. The times are in milliseconds. */
export interface Item {
  readonly path: string;
  readonly type: "file" | "folder" | "link" | "other";
  readonly bytes: number;
  readonly modifiedAt: number;
  /** The original's ctime. */
  readonly changedAt?: number;
}

export interface Inode extends Item {
  readonly changedAt: number;
  /** Its device and number. */
  readonly inode: string;
  readonly hasOtherNames: boolean;
  /** Without its holes. */
  readonly usedBytes: number;
}

/** Shell scripts that run a command in a folder. $0 is the folder, and "$@" the command. */
export const inFolder = 'cd -- "$0" && exec "$@"';
const withoutLinks = embed(import.meta.url, "./in-folder-without-links.sh");
export const inFolderWithoutLinks = `exec unshare --mount --propagation slave sh -c ${quoted(withoutLinks)} "$0" "$@"`;

export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf("/")));

/** The path, and each folder above it. */
export const lineageOf = (path: string): readonly string[] => (path === "" ? [""] : [path, ...lineageOf(parentOf(path))]);

export function listFoldersAbove(paths: Iterable<string>): readonly string[] {
  const parents = new Set(Array.from(paths, parentOf));
  return [...new Set([...parents].flatMap(lineageOf))];
}

/** For find and for restic, in whose patterns a backslash makes the next character plain. */
export const literalPattern = (path: string): string => path.replaceAll(/[\\*?[\]]/g, "\\$&");

const types: Readonly<Record<string, Item["type"]>> = { f: "file", d: "folder", l: "link" };
const inodeFormat = String.raw`%y %D:%i %n %s %b %T@ %C@ %p\0`;

interface Search {
  /** Where it begins. Default: the top. */
  readonly from?: readonly string[];
  /** It enters no folder below those. */
  readonly isFlat?: boolean;
  /** Tests of find(1). */
  readonly tests?: readonly string[];
}

/** Sockets are left out, because no backup holds them. */
export async function* listInodes(tree: Tree, { tests = [], ...search }: Search = {}): AsyncGenerator<Inode> {
  for await (const record of find(tree, { ...search, tests: ["!", "-type", "s", ...tests] }, inodeFormat)) {
    const [type = "", inode = "", links, size, blocks, modified = "", changed = ""] = record.split(" ", 7);
    yield {
      path: record.slice(record.indexOf(" .") + " ./".length),
      type: types[type] ?? "other",
      bytes: Number(size),
      modifiedAt: parseTime(modified),
      changedAt: parseTime(changed),
      inode,
      hasOtherNames: type !== "d" && links !== "1",
      usedBytes: Number(blocks) * 512,
    };
  }
}

/** Writes the paths of all that these folders hold into a file, as `listWrittenPaths` reads them. It reads no inode. */
export async function writePaths(tree: Tree, folders: readonly string[], file: string): Promise<void> {
  const script = `exec xargs -0 -r sh -c 'exec find "$@" -mindepth 1 -maxdepth 1 -print0' sh >"$0"`;
  await runIn(tree, ["sh", "-c", script, file], folders);
}

export async function* listWrittenPaths(tree: Tree, file: string): AsyncGenerator<string> {
  for await (const record of readRecords(tree, ["cat", "--", file], [])) yield record.slice("./".length);
}

/** The command gets the paths on its standard input, each with "./" before it and a NUL after it. */
export async function runIn(tree: Tree, command: readonly string[], paths: readonly string[] = []): Promise<void> {
  await Array.fromAsync(readRecords(tree, command, paths));
}

function find(tree: Tree, { from = [""], isFlat = false, tests = [] }: Search, format: string): AsyncGenerator<string> {
  const pruning = tree.exclude.flatMap((folder) => ["-path", `./${literalPattern(folder)}`, "-prune", "-o"]);
  const expression = [...(isFlat ? ["-maxdepth", "1"] : []), ...pruning, ...tests, "-printf", format];
  // find takes its starting points before the expression, and xargs puts them last.
  const script = `exec find "$@" ${expression.map((word) => quoted(word)).join(" ")}`;
  return readRecords(tree, ["xargs", "-0", "-r", "sh", "-c", script, "sh"], from);
}

/** "1798761600.1234567890" as whole milliseconds. A number with all those digits would be rounded. */
function parseTime(text: string): number {
  const [seconds, fraction = ""] = text.split(".");
  return Math.max(0, Number(seconds) * 1_000 + Number(fraction.slice(0, 3)));
}

/** How find, cp and tar end a complaint about a name that has vanished, moved or changed its type. Their exit codes do not tell. */
const races = [
  /: (?:No such file or directory|Not a directory|Is a directory|Too many levels of symbolic links|Stale file handle)$/,
  /(?:read symbolic link|Cannot readlink).*: Invalid argument$/,
  /^cp: (?:skipping file .* replaced while being copied|will not create hard link .* to directory .*)$/,
  /^tar: Exiting with failure status due to previous errors$/,
];

/** The exit code of xargs when a signal has ended its command. */
const xargsKilledCode = 125;

/** find gives up the rest of a tree with these words, whatever the cause. */
const isRace = (line: string): boolean => races.some((race) => race.test(line)) && !line.includes("failed to read file names");

/** What the command prints, split at each NUL. Any complaint but that of a race in a live tree is an error. */
async function* readRecords(tree: Tree, command: readonly string[], paths: readonly string[]): AsyncGenerator<string> {
  const { enter, path, signal, isLive } = tree;
  signal.throwIfAborted();
  // A process group of its own lets one signal end the whole pipe.
  const child = spawn("sh", ["-c", enter, path, ...command], { env: toolEnvironment(), detached: true });
  const kill = (): void => void (child.pid !== undefined && child.exitCode === null && sendSignal(-child.pid, "SIGKILL"));
  const listener = addAbortListener(signal, kill);
  const closed = once(child, "close", { signal });
  closed.catch(() => undefined);
  let fault: string | undefined;
  let hasRaced = false;
  createInterface({ input: child.stderr }).on("line", (line) => {
    if (isLive && isRace(line)) hasRaced = true;
    else fault ??= line;
  });
  child.stdin.on("error", () => undefined);
  child.stdin.end(paths.map((each) => (each === "" ? ".\0" : `./${each}\0`)).join(""), "latin1");
  try {
    let rest = "";
    for await (const chunk of addAbortSignal(signal, child.stdout.setEncoding("latin1"))) {
      const records = (rest + String(chunk)).split("\0");
      rest = records.pop() ?? "";
      yield* records;
    }
    const [code] = (await closed) as [number | null];
    if (fault !== undefined) throw new Error(`the volume's files cannot be copied: ${lastWords(fault)}`);
    const wasKilled = code === null || code === xargsKilledCode;
    if (code !== 0 && (wasKilled || !hasRaced))
      throw new Error(`a program that reads the volume has ended with ${code ?? "a signal"}`);
  } finally {
    listener[Symbol.dispose]();
    kill();
  }
}
