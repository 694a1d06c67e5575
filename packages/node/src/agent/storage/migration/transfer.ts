/**
 * One volume's bytes over one connection: a tree by rsync, whose client is the target, or a disk by the workers. Both send only what the
 * copy lacks, so each pass also resumes one that was cut off.
 */
import type { Duplex } from "node:stream";
import { finished } from "node:stream/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { batchBytesMax, carry } from "../../workloads/migration/carry.ts";
import { runTool, ToolError } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";
import { readLine } from "./links.ts";
import { startProgram, startWorker } from "./programs.ts";
import type { Content, Site } from "./site.ts";
import { refuseMountsInside } from "@aether/system/internal/mounts";

export interface Sending {
  readonly connection: Duplex;
  readonly bytesPerSecond: number | null;
  /** `sentBytes` have gone over the connection. A disk also tells the offset that it has reached. */
  readonly onProgress: (sentBytes: number, offset?: number) => void;
  readonly signal: AbortSignal;
}

/** Links, hard links, owners, devices, times, modes, ACLs, extended attributes and holes. The server gets the same letters. */
const rsyncLetters = "lHogDtpAXrS";
/** In place of ssh. It tells the server's command line, and then passes bytes between rsync and descriptor 3 until that ends. */
const remoteShell = `sh -c 'echo "$*" >&3; exec 4<&0; cat <&4 >&3 & exec cat <&3' sh`;

const backdateEach = embed(import.meta.url, "./backdate.sh");

/** rsync(1): 24 means that files have vanished, as they do in a tree that is in use. */
function ignoreVanished(error: unknown): void {
  if (!(error instanceof ToolError) || error.exitCode !== 24) throw error;
}

/** Resolves when the target has ended the connection. Whether it has written all, it says when it is asked. */
export async function sendContent({ shape, path, bytes }: Content, sending: Sending): Promise<void> {
  const { connection, signal } = sending;
  // The copy would hold a share's files in place of the share, and this node could not delete its own data afterwards.
  if (shape !== "disk") await refuseMountsInside(path);
  let sentBytes = 0;
  let offset = undefined as number | undefined;
  const program =
    shape === "disk"
      ? startWorker("diskCopier", { task: "send", path, bytes }, signal, (at) => sending.onProgress(sentBytes, (offset = at)))
      : startProgram("rsync", serverCommand(await readLine(connection, signal), path), signal);
  const count = (more: number): void => sending.onProgress((sentBytes += more), offset);
  carry(program.stdout, connection, pace(sending.bytesPerSecond, count));
  connection.pipe(program.stdin);
  program.stdin.once("close", () => connection.unpipe().resume());
  await Promise.all([program.ended.catch(ignoreVanished), finished(connection, { writable: false, signal })]);
}

/** Of the client's command line only its version's abilities count. Its other options could make this node read outside the volume. */
function serverCommand(line: string, folder: string): readonly string[] {
  const [, abilities = ""] = / -[A-Za-z]+(e\d*\.\d*[A-Za-z]*)(?: |$)/.exec(line) ?? [];
  const inPlace = line.includes(" --inplace") ? ["--inplace"] : [];
  return ["rsync", "--server", "--sender", `-${rsyncLetters}${abilities}`, "--numeric-ids", ...inPlace, ".", `${folder}/`];
}

/** A batch takes a tenth of a second at most, and a pause in the stream gives credit for no longer. */
function pace(bytesPerSecond: number | null, onSent: (bytes: number) => void) {
  let freeAt = 0;
  const onBatch = (bytes: number): number => {
    onSent(bytes);
    freeAt = Math.max(freeAt, performance.now() - 100) + (1_000 * bytes) / (bytesPerSecond ?? Infinity);
    return freeAt - performance.now();
  };
  return { batchBytes: Math.min(batchBytesMax, Math.ceil((bytesPerSecond ?? Infinity) / 10)), onBatch };
}

/** `since` is the source's time from which its files may change without getting another time. */
export async function receiveContent(
  site: Site,
  { shape, path, bytes }: Content,
  since: number,
  connection: Duplex,
  signal: AbortSignal,
) {
  if (shape === "disk") {
    const start = (task: "list" | "write") => startWorker("diskCopier", { task, path, bytes }, signal);
    const list = start("list");
    const write = start("write");
    list.stdout.pipe(connection, { end: false });
    carry(connection, write.stdin);
    list.ended.catch(() => write.stdin.destroy());
    return write.ended.then(() => list.ended);
  }
  // rsync deletes what the source lacks.
  await refuseMountsInside(path);
  const find = (...words: readonly string[]) => runTool("find", [`${path}/`, "-type", "f", ...words], { ...slow, signal });
  // rsync skips a file whose size and time agree. A write through a mapping, or in the same second, changes neither.
  for (const earlier of await site.notes.values("copied"))
    await find("-newermt", `@${earlier}`, "-exec", "sh", "-c", backdateEach, "sh", "{}", "+");
  await site.notes.set("copied", String(Math.floor(since / 1_000)));
  // A write in place would reach all names of a file, which the source may have parted. Only root can write to any file.
  const isInPlace = process.getuid?.() === 0 && (await find("-links", "+1", "-printf", "x", "-quit")) === "";
  const options = [`-${rsyncLetters}`, "--numeric-ids", "--delete", isInPlace ? "--inplace" : "--partial", "--rsh", remoteShell];
  const { extra, ended } = startProgram("rsync", ["rsync", "--blocking-io", ...options, "source:./", `${path}/`], signal);
  extra.pipe(connection, { end: false });
  carry(connection, extra);
  await ended.catch(ignoreVanished);
}

/** The bytes in a tree's files, or in those that have changed since that time. */
export async function measureTree(path: string, since: number | undefined, signal: AbortSignal): Promise<number> {
  const newer = since === undefined ? [] : ["-newerct", `@${Math.floor(since / 1_000)}`];
  const script = `find "$0" -type f "$@" -printf '%s\\n' 2>/dev/null | awk '{ sum += $1 } END { printf "%.0f", sum }'`;
  return Number(await runTool("sh", ["-c", script, `${path}/`, ...newer], { ...slow, signal }));
}
