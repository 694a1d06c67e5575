/** Files that people write, and standard input: read whole, or refused by name and cause. */
import { createReadStream, readFileSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import { plainLines, type DecodedText } from "@aether/core/internal/kernel/text/decode-text";
import { decodeClearText } from "@aether/core/internal/kernel/text/sops-text";
import { errnoOf } from "@aether/system/internal/durable-file";
import { exit, Failure, usage, type ExitCode } from "./failure.ts";
import { faultText, machineFault } from "./machine-fault.ts";

export interface TextFile {
  /** For messages: "the cluster file". */
  readonly what: string;
  /** What to do when it cannot be read, or is none. */
  readonly hint?: string;
  /** The exit code of a failure; by default that of a wrong command line. */
  readonly code?: ExitCode;
  readonly bytesMax?: number;
  /** By default a file that SOPS has encrypted is refused. `decodeText` reads it. */
  readonly decode?: (bytes: Uint8Array) => DecodedText;
}

const bytesMaxDefault = 1024 * 1024;

/**
 * The text of the file at `path`, or of standard input for "-". Line ends are as in the file: see {@link readLines}. Throws a Failure
 * that names the path and what is wrong with it.
 */
export async function readTextFile(path: string, file: TextFile): Promise<string> {
  const text = await readTextIfThere(path, file);
  if (text !== null) return text;
  const where = isAbsolute(path) ? "" : ` in ${process.cwd()}`;
  throw fail(file, `cannot read ${file.what} ${path}: there is no such file${where}`, file.hint);
}

/** The same, and null where there is no such file. */
export async function readTextIfThere(path: string, file: TextFile): Promise<string | null> {
  const bytes = await readBytes(path, file);
  return bytes === null ? null : decodeOrFail(bytes, path, file);
}

/** The same with Unix's line ends, for a text in which lines mean something. */
export const readLines = async (path: string, file: TextFile): Promise<string> => plainLines(await readTextFile(path, file));

/** What was read from elsewhere, by the same rules. */
export function decodeOrFail(bytes: Uint8Array, path: string, file: Pick<TextFile, "what" | "code" | "decode">): string {
  const decoded = (file.decode ?? decodeClearText)(bytes);
  if ("text" in decoded) return decoded.text;
  const { line, column, message, remedy } = decoded.fault;
  throw fail(file, `cannot read ${file.what} ${displayName(path)}:${line}:${column}: ${message}`, remedy);
}

const displayName = (path: string): string => (path === "-" ? "standard input" : path);
const fail = ({ code = exit.usage }: Pick<TextFile, "code">, message: string, hint = "name a file that can be read"): Failure =>
  new Failure(code, message, hint);

/** Null where there is no such file. */
export async function readBytes(path: string, file: TextFile): Promise<Uint8Array | null> {
  const { what, hint, bytesMax = bytesMaxDefault } = file;
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const chunk of chunksOf(path, bytesMax)) {
      length += chunk.length;
      if (length > bytesMax) throw fail(file, `${what} ${displayName(path)} is longer than ${bytesMax} bytes`, hint);
      chunks.push(chunk);
    }
  } catch (error) {
    if (error instanceof Failure) throw error;
    if (errnoOf(error) === "ENOENT") return null;
    throw fail(file, unreadable(`${what} ${displayName(path)}`, error).message, machineFault(error)?.hint ?? hint);
  }
  return Buffer.concat(chunks);
}

/** A stream costs far more than reading a small file at once, and a plan may read a thousand. */
function chunksOf(path: string, bytesMax: number): Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
  if (path === "-") return process.stdin;
  const found = statSync(path);
  // The files of /proc claim to be empty, and some have no end.
  return found.isFile() && found.size > 0 && found.size <= bytesMax ? [readFileSync(path)] : createReadStream(path);
}

/** "cannot read …", in words for the usual faults of a file. */
export const unreadable = (what: string, error: unknown): Failure =>
  fail({ code: exit.failed }, `cannot read ${what}: ${faultText(error)}`);

/** `~` and `~/…` as the home folder, for what no shell has expanded: `--config=~/x`, a variable, a value in a file. */
export function homePath(path: string): string {
  if (/^~[A-Za-z_][\w-]*\//.test(path)) {
    throw usage(
      `${path}: the home of somebody else is not looked up`,
      `write the whole path, or ./${path} for a folder of that name`,
    );
  }
  return path === "~" || path.startsWith("~/") ? join(homedir(), path.slice(2)) : path;
}
