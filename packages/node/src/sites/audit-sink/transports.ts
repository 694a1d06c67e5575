/** Sends lines to a sink. Each function resolves only with the best proof that its protocol has, and rejects with a sentence for people. */
import { constants } from "node:fs";
import { open, type FileHandle } from "node:fs/promises";
import { STATUS_CODES } from "node:http";
import { isIP } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "node:tls";
import { exchange } from "@aether/cloud/internal/http/outbound";
import { trustSystemAuthorities } from "@aether/cloud/internal/http/system-authorities";
import { parseAddress } from "@aether/core/internal/kernel/address";
import type { SinkTarget } from "@aether/core/internal/sites/audit-sink/events";

export interface Sender {
  readonly cluster: string;
  readonly node: string;
  /** The member's certificate and key, as they are now. */
  readonly tls: { readonly certificate: string; readonly key: string };
  readonly lookUp: (reference: string) => Promise<string>;
}

type Of<T extends SinkTarget["type"]> = Extract<SinkTarget, { readonly type: T }>;

const sendMs = 60_000;
const silenceMs = 15_000;

export async function sendLines(
  sender: Sender,
  target: SinkTarget,
  lines: readonly string[],
  stopped: AbortSignal,
): Promise<void> {
  const late = Promise.withResolvers<never>();
  const deadline = new AbortController();
  const signal = AbortSignal.any([stopped, deadline.signal]);
  const timer = setTimeout(
    () => deadline.abort(new Error(`it has not taken a batch within ${sendMs / 1_000} s`)),
    sendMs,
  ).unref();
  const giveUp = (): void => late.reject(signal.reason);
  signal.addEventListener("abort", giveUp);
  try {
    signal.throwIfAborted();
    if (target.type === "file") await Promise.race([appendToFile(sender, target, lines), late.promise]);
    else
      await Promise.race([
        target.type === "syslog" ? toSyslog(sender, target, lines, signal) : post(sender, target, lines, signal),
        late.promise,
      ]);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", giveUp);
  }
}

/** For the whole process, because a write cannot be aborted: on a file system that hangs, each attempt would keep one more thread. */
let isWriting = false;

/**
 * The name is fixed and no link is followed, so that naming a folder gives no way to write into other files of a member. The folder is
 * not created: it may be a mount that is missing. The file is opened for each batch, so it can be rotated by renaming.
 */
async function appendToFile({ cluster, node }: Sender, { folder }: Of<"file">, lines: readonly string[]): Promise<void> {
  // The folder that this one replaces gets its last batch now.
  for (let waits = 0; waits < 50; waits++) if (isWriting) await sleep(100);
  if (isWriting) throw new Error("an earlier write has not ended");
  isWriting = true;
  const { O_RDWR, O_APPEND, O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_DIRECTORY } = constants;
  const path = join(folder, `aether-audit-${cluster}-${node}.jsonl`);
  try {
    const file = await open(path, O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK, 0o600);
    const isNew = await closing(file, appendLines(file, lines));
    if (!isNew) return;
    const parent = await open(folder, O_DIRECTORY);
    await closing(parent, parent.sync());
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    throw new Error(code === "ENOENT" ? `${node} has no folder ${folder}` : `${node} cannot write in ${folder}: ${code}`, {
      cause: error,
    });
  } finally {
    isWriting = false;
  }
}

async function closing<T>(handle: FileHandle, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } finally {
    await handle.close();
  }
}

/** Returns whether the file was empty. */
async function appendLines(file: FileHandle, lines: readonly string[]): Promise<boolean> {
  const found = await file.stat();
  if (!found.isFile()) throw new Error("something that is no file has the name of its file");
  // A crash may have left half a line.
  const isTorn = found.size > 0 && (await file.read(Buffer.alloc(1), 0, 1, found.size - 1)).buffer.toString() !== "\n";
  await file.appendFile(`${isTorn ? "\n" : ""}${lines.join("\n")}\n`);
  await file.sync();
  return found.size === 0;
}

/** Facility 13 (log audit), severity 6 (informational): RFC 5424, 6.2.1. */
const priority = 13 * 8 + 6;

/**
 * Syslog has no acknowledgement. So each batch has a connection of its own, and counts when the server has answered its end with its own
 * (RFC 5425, 4.4): it has then read all that came before.
 */
function toSyslog({ node, tls }: Sender, target: Of<"syslog">, lines: readonly string[], signal: AbortSignal): Promise<void> {
  const { host = "", port = 0 } = parseAddress(target.address) ?? {};
  const header = `<${priority}>1 ${new Date().toISOString()} ${node} aether - audit - `;
  if (target.ca === undefined) trustSystemAuthorities();
  return new Promise((resolve, reject) => {
    const socket = connect({
      host,
      port,
      ...(isIP(host) === 0 && { servername: host }),
      ...(target.ca !== undefined && { ca: target.ca }),
      ...(target.clientCertificate && { cert: tls.certificate, key: tls.key }),
    });
    const fail = (error: NodeJS.ErrnoException): void => {
      socket.destroy();
      reject(new Error(error.code === undefined ? error.message : `the connection failed: ${error.code}`));
    };
    const abort = (): void => void socket.destroy();
    signal.addEventListener("abort", abort);
    const began = performance.now();
    let isSent = false;
    socket.setTimeout(silenceMs, () => fail(new Error(`it was silent for ${silenceMs / 1_000} s`)));
    socket
      .on("error", fail)
      .on("end", () => (isSent ? resolve() : fail(new Error("it closed the connection before the batch's end"))));
    socket.on("close", () => (signal.removeEventListener("abort", abort), reject(new Error("the connection was closed"))));
    socket.resume().once("secureConnect", () => {
      const frames = lines.map((line) => `${header.length + line.length} ${header}${line}`).join("");
      // A server may refuse a client only after the handshake, by closing. That must not be taken for the answer to our end.
      socket.write(frames, () => setTimeout(() => socket.destroyed || socket.end(() => (isSent = true)), refusalMs(began)));
    });
  });
}

/** A connection and its handshake take at least two round trips, so a refusal needs less time than they did. */
const refusalMs = (began: number): number => Math.min(5_000, 250 + performance.now() - began);

/** The fault repeats no text of the server's, which may repeat a header. */
async function post({ lookUp }: Sender, target: Of<"https">, lines: readonly string[], signal: AbortSignal): Promise<void> {
  const headers: Record<string, string> = { "content-type": "application/x-ndjson" };
  for (const { name, value } of target.headers) headers[name] = (await lookUp(value)).trim();
  const limits = { withinMs: sendMs, silenceMs, bytesMax: 1024 * 1024 };
  const { status } = await exchange(target.url, {
    method: "POST",
    headers,
    body: `${lines.join("\n")}\n`,
    ca: target.ca,
    signal,
    ...limits,
  });
  if (status < 200 || status > 299) throw new Error(`it answers ${status} ${STATUS_CODES[status] ?? ""}`.trim());
}
