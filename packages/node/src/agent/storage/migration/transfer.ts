/**
 * Copies one volume over one connection, after the request and its answer (receiver.ts). The source calls `sendContent`, and the target
 * `receiveContent`. Only what the target's copy lacks is sent, so each pass also resumes one that was cut off.
 *
 * - A disk: the target sends a checksum for each block of its copy, and the source answers with the blocks that differ.
 *   The workers of workers.program.ts read and write both streams.
 * - A tree: the target runs rsync's client, which sends one line with the command that it wants as its server. The source starts a server,
 *   and the rest is rsync's protocol.
 *
 * The other end may be an agent of the previous release, so the bytes on the connection and rsync's flags must not change.
 */
import type { Duplex } from "node:stream";
import { finished } from "node:stream/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { refuseMountsInside } from "@aether/system/internal/mounts";
import { batchBytesMax, carry } from "../../workloads/migration/carry.ts";
import { runTool, ToolError } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";
import { readLine } from "./links.ts";
import { startProgram, startWorker, type Program } from "./programs.ts";
import type { Content, Site } from "./site.ts";

export interface Sending {
  readonly connection: Duplex;
  /** Null for no limit. */
  readonly bytesPerSecond: number | null;
  /** `sentBytes` have gone over the connection. A disk also tells the offset that it has reached. */
  readonly onProgress: (sentBytes: number, offset?: number) => void;
  readonly signal: AbortSignal;
}

/** Recurse, and keep links, hard links, owners, devices, times, modes, ACLs, extended attributes and holes. For client and server alike. */
const rsyncFlags = "-lHogDtpAXrS";
/**
 * rsync's client runs this in place of ssh, with the server's command as arguments. It writes them as one line to descriptor 3, which the
 * agent joins to the connection. Then it passes bytes both ways between rsync and that descriptor, until the descriptor's input ends.
 */
const remoteShell = `sh -c 'echo "$*" >&3; exec 4<&0; cat <&4 >&3 & exec cat <&3' sh`;
const backdateScript = embed(import.meta.url, "./backdate.sh");

/** Resolves when the target has ended the connection. Only a later request tells whether the target has written everything. */
export function sendContent(content: Content, sending: Sending): Promise<void> {
  return content.shape === "disk" ? sendDisk(content, sending) : sendTree(content.path, sending);
}

/** `unsettledSince` is the source's time, in Unix milliseconds, from which a file may change again and keep its modification time. */
export function receiveContent(
  site: Site,
  content: Content,
  unsettledSince: number,
  connection: Duplex,
  signal: AbortSignal,
): Promise<void> {
  if (content.shape === "disk") return receiveDisk(content, connection, signal);
  return receiveTree(site, content.path, unsettledSince, connection, signal);
}

/** The bytes in a tree's files, or only in those that have changed since that time. */
export async function measureTree(path: string, changedSince: number | undefined, signal: AbortSignal): Promise<number> {
  const filter = changedSince === undefined ? [] : ["-newerct", `@${Math.floor(changedSince / 1_000)}`];
  const sumSizes = `find "$0" -type f "$@" -printf '%s\\n' 2>/dev/null | awk '{ sum += $1 } END { printf "%.0f", sum }'`;
  return Number(await runTool("sh", ["-c", sumSizes, `${path}/`, ...filter], { ...slow, signal }));
}

async function sendDisk({ path, bytes }: Content, sending: Sending): Promise<void> {
  let sentBytes = 0;
  let offset: number | undefined;
  const worker = startWorker("diskCopier", { task: "send", path, bytes }, sending.signal, (reached) => {
    offset = reached;
    sending.onProgress(sentBytes, offset);
  });
  await connectSender(worker, sending, (total) => {
    sentBytes = total;
    sending.onProgress(sentBytes, offset);
  });
}

async function sendTree(path: string, sending: Sending): Promise<void> {
  // The copy would hold a share's files in place of the share, and this node could not delete its own data afterwards.
  await refuseMountsInside(path);
  const requestedCommand = await readLine(sending.connection, sending.signal);
  const server = startProgram("rsync", buildServerCommand(requestedCommand, path), sending.signal);
  await connectSender(server, sending, sending.onProgress);
}

/** The source takes only two things from the requested command, because other options could make it read outside the volume. */
function buildServerCommand(requested: string, path: string): readonly string[] {
  // The client appends what its version can do to the flags, as in "-lHogDtpAXrSe.iLsfxCIvu".
  const [, capabilities = ""] = / -[A-Za-z]+(e\d*\.\d*[A-Za-z]*)(?: |$)/.exec(requested) ?? [];
  const inPlace = requested.includes(" --inplace") ? ["--inplace"] : [];
  return ["rsync", "--server", "--sender", rsyncFlags + capabilities, "--numeric-ids", ...inPlace, ".", `${path}/`];
}

/** Joins the program's input and output to the connection, until both have ended. `onSent` gets the bytes that were sent so far. */
async function connectSender(program: Program, sending: Sending, onSent: (sentBytes: number) => void): Promise<void> {
  const { connection, signal } = sending;
  carry(program.stdout, connection, limitRate(sending.bytesPerSecond ?? Infinity, onSent));
  connection.pipe(program.stdin);
  // A connection ends only when all of it was read, so what arrives after the program's end is discarded.
  program.stdin.once("close", () => connection.unpipe().resume());
  await Promise.all([program.ended.catch(ignoreVanishedFiles), finished(connection, { writable: false, signal })]);
}

/** The pacing for `carry`. A batch holds a tenth of a second's bytes at most, and so does the burst after a pause in the stream. */
function limitRate(bytesPerSecond: number, onSent: (sentBytes: number) => void) {
  const burstMs = 100;
  let sentBytes = 0;
  let batchDueAt = 0;
  return {
    batchBytes: Math.min(batchBytesMax, Math.ceil(bytesPerSecond / (1_000 / burstMs))),
    onBatch(bytes: number): number {
      sentBytes += bytes;
      onSent(sentBytes);
      const batchMs = (1_000 * bytes) / bytesPerSecond;
      batchDueAt = Math.max(batchDueAt, performance.now() - burstMs) + batchMs;
      return batchDueAt - performance.now();
    },
  };
}

async function receiveDisk({ path, bytes }: Content, connection: Duplex, signal: AbortSignal): Promise<void> {
  const checksums = startWorker("diskCopier", { task: "list", path, bytes }, signal);
  const writer = startWorker("diskCopier", { task: "write", path, bytes }, signal);
  checksums.stdout.pipe(connection, { end: false });
  carry(connection, writer.stdin);
  // The source sends no more blocks when the checksums stop, so the writer would wait for ever.
  checksums.ended.catch(() => writer.stdin.destroy());
  await writer.ended;
  await checksums.ended;
}

async function receiveTree(site: Site, path: string, unsettledSince: number, connection: Duplex, signal: AbortSignal) {
  // rsync deletes what the source lacks, and would do so in a mounted share too.
  await refuseMountsInside(path);
  // The files of the previous pass are backdated before its note is replaced, so that a crash in between cannot skip them.
  for (const seconds of await site.notes.values("copied")) await backdateFilesNewerThan(seconds, path, signal);
  await site.notes.set("copied", String(Math.floor(unsettledSince / 1_000)));

  const writeMode = (await canWriteInPlace(path, signal)) ? "--inplace" : "--partial";
  const options = ["--blocking-io", rsyncFlags, "--numeric-ids", "--delete", writeMode, "--rsh", remoteShell];
  const client = startProgram("rsync", ["rsync", ...options, "source:./", `${path}/`], signal);
  client.extra.pipe(connection, { end: false });
  carry(connection, client.extra);
  await client.ended.catch(ignoreVanishedFiles);
}

/**
 * rsync skips a file whose size and modification time agree on both nodes. A write through a memory mapping, or a second write in the same
 * second, changes neither. So the copies of files that were that new in the previous pass get an old time, and rsync compares their content.
 */
async function backdateFilesNewerThan(unixSeconds: string, path: string, signal: AbortSignal): Promise<void> {
  await findFiles(path, ["-newermt", `@${unixSeconds}`, "-exec", "sh", "-c", backdateScript, "sh", "{}", "+"], signal);
}

async function canWriteInPlace(path: string, signal: AbortSignal): Promise<boolean> {
  // Only root can write into a read-only file.
  if (process.getuid?.() !== 0) return false;
  // A write into a file changes all its hard links, which may have become separate files on the source.
  const hasHardLinks = (await findFiles(path, ["-links", "+1", "-printf", "x", "-quit"], signal)) !== "";
  return !hasHardLinks;
}

const findFiles = (path: string, expression: readonly string[], signal: AbortSignal): Promise<string> =>
  runTool("find", [`${path}/`, "-type", "f", ...expression], { ...slow, signal });

/** rsync(1): exit code 24 means that files have vanished, as they do in a tree that is in use. */
function ignoreVanishedFiles(error: unknown): void {
  if (!(error instanceof ToolError) || error.exitCode !== 24) throw error;
}
