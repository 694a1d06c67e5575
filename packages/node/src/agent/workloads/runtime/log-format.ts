/**
 * How a task's log is stored (docs/internals/workloads.md). `output.log` has the program's bytes and nothing else, as in every release.
 * A file of marks beside it says when each piece came, and on which stream.
 */
import { appendFileSync, closeSync, fstatSync, openSync } from "node:fs";
import { dirname, join } from "node:path";

export const logName = "output.log";
/** Followed by the inode of its log file, so that a rotation renames only one file. */
export const marksPrefix = `${logName}.marks-`;
export const labelsName = `${logName}.labels`;
/** In the folder of all tasks: the bytes of a log file and its marks at which the file is rotated. */
export const rotationName = ".log-bytes";
export const logBytesMax = 10 * 1024 * 1024;

/** `aether`: a line that the agent has added, such as the output of a hook. */
export const streams = { 1: "stdout", 2: "stderr", 3: "aether" } as const;
export type LogStream = (typeof streams)[keyof typeof streams];
const agentStream = 3;

/** The bytes from `offset` to `end` came at `atMs`, in Unix milliseconds with a fraction. */
export interface Mark {
  readonly atMs: number;
  readonly offset: number;
  readonly end: number;
  readonly stream: LogStream | null;
}

/** Little-endian: the time as a double, the offset in 32 bits, the length in 24, and the stream in 8. */
export const markBytes = 16;

export function decodeMark(bytes: Buffer, at: number): Mark {
  const offset = bytes.readUInt32LE(at + 8);
  const stream = streams[bytes.readUInt8(at + 15) as keyof typeof streams] ?? null;
  return { atMs: bytes.readDoubleLE(at), offset, end: offset + bytes.readUIntLE(at + 12, 3), stream };
}

/** The mark is written first, so that a reader never finds bytes whose mark is still to come. */
export function appendMarked(logFile: string, bytes: Buffer, stream: keyof typeof streams, atMs: number): void {
  const log = openSync(logFile, "a");
  try {
    const { ino, size } = fstatSync(log);
    const mark = Buffer.alloc(markBytes);
    mark.writeDoubleLE(atMs, 0);
    mark.writeUInt32LE(size, 8);
    mark.writeUIntLE(bytes.length, 12, 3);
    mark.writeUInt8(stream, 15);
    appendFileSync(join(dirname(logFile), `${marksPrefix}${ino}`), mark);
    appendFileSync(log, bytes);
  } finally {
    closeSync(log);
  }
}

/** Adds a line of the agent's own to a log. */
export function appendNote(logFile: string, text: string): void {
  try {
    appendMarked(logFile, Buffer.from(`aether: ${text}\n`), agentStream, Date.now());
  } catch {
    // A full disk loses this line as it loses the program's.
  }
}
