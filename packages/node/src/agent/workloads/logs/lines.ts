/** Reads a task's log as lines with their times and streams, from a cursor that stays valid as long as the node keeps those lines. */
import { access } from "node:fs/promises";
import { join } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { logName, type LogStream } from "../runtime/log-format.ts";
import type { LogPosition } from "../streams/hop.ts";
import { prepend, read, type LogFile } from "../streams/log-reader.ts";
import { fileTimeSlackMs, Marks, type Piece } from "./marks.ts";

export interface LogLine {
  /** When its first byte came, in Unix milliseconds with a fraction, by the node's clock. */
  readonly atMs: number;
  /** Null: it was stored without a mark. It then came between `earliestMs` and `atMs`. */
  readonly stream: LogStream | null;
  readonly earliestMs: number;
  /** Without its line break. Bytes that are not UTF-8 have become U+FFFD. */
  readonly text: string;
  /** Where the next line begins. It is JSON, and outlasts rotation, restarts of agent and node, and the removal of the instance. */
  readonly cursor: LogPosition;
}

export interface LineBatch {
  /** At least one, from about 64 KiB of the log. */
  readonly lines: readonly LogLine[];
  /** The file of the cursor has been rotated away, so lines before these may be lost. */
  readonly followsGap: boolean;
}

export interface LineOptions {
  /** Default: the oldest line that is kept. */
  readonly from?: LogPosition | undefined;
  /** Skips most of what is older, without reading it. */
  readonly sinceMs?: number | undefined;
  /** A last line without a line break is given once the log has not grown for so long. Default: 5 s. */
  readonly unfinishedMs?: number;
}

const chunkBytes = 64 * 1024;
/** A longer line is given in parts. */
export const lineBytesMax = 64 * 1024;

/** Ends at the present end of the log. To follow it, call again with the cursor of the last line. */
export async function* readLines(folder: string, options: LineOptions = {}): AsyncGenerator<LineBatch> {
  const { from, sinceMs = 0, unfinishedMs = 5_000 } = options;
  const files: LogFile[] = [];
  try {
    for (const name of [logName, `${logName}.1`]) await prepend(files, join(folder, name));
    // A removal may have moved the folder before the older file was open. Newer lines would then take the cursor past that file.
    if (files.length === 1 && !(await succeeds(access(folder)))) return;
    const first = files.findIndex(({ id }) => id === from?.file);
    let followsGap = from !== undefined && first < 0;
    for (const file of files.slice(Math.max(first, 0))) {
      const start = file.id === from?.file && from.offset <= file.size ? from.offset : 0;
      if (start === file.size || file.changedAtMs + fileTimeSlackMs < sinceMs) continue;
      const isComplete = file !== files.at(-1) || unfinishedMs === 0 || Date.now() - file.changedAtMs >= unfinishedMs;
      for await (const lines of readFile(folder, file, { start, sinceMs, isComplete })) {
        if (lines.length === 0) continue;
        yield { lines, followsGap };
        followsGap = false;
      }
    }
  } finally {
    await Promise.all(files.map(({ handle }) => handle.close()));
  }
}

async function* readFile(
  folder: string,
  file: LogFile,
  { start, sinceMs, isComplete }: { readonly start: number; readonly sinceMs: number; readonly isComplete: boolean },
): AsyncGenerator<LogLine[]> {
  const marks = await Marks.open(folder, file);
  try {
    // The line at that mark may have begun earlier. Its rest gets the time of that mark, and so is too old as well.
    let offset = Math.max(start, sinceMs > 0 ? await marks.seek(({ atMs }) => atMs < sinceMs) : 0);
    await marks.seek((mark) => mark.offset <= offset);
    const splitter = new LineSplitter(file.id, offset);
    while (offset < file.size) {
      const bytes = await read(file.handle, offset, Math.min(file.size, offset + chunkBytes));
      if (bytes.length === 0) break;
      yield splitter.split(bytes, await marks.piecesOf(offset, offset + bytes.length));
      offset += bytes.length;
    }
    if (isComplete) yield splitter.finish();
  } finally {
    await marks.close();
  }
}

/** A line ends at a line break, where the other stream cuts in, or at its limit. */
class LineSplitter {
  readonly #file: string;
  /** The bytes that no line has taken yet, and their offset in the file. */
  #rest: Buffer = Buffer.alloc(0);
  #offset: number;
  /** The piece in which they begin. */
  #first: Piece | undefined;
  #lines: LogLine[] = [];

  constructor(file: string, offset: number) {
    this.#file = file;
    this.#offset = offset;
  }

  split(chunk: Buffer, pieces: readonly Piece[]): LogLine[] {
    const bytes = Buffer.concat([this.#rest, chunk]);
    const base = this.#offset;
    let pieceStart = base + this.#rest.length;
    let lineBreak = bytes.indexOf(0x0a);
    for (const piece of pieces) {
      if (this.#first !== undefined && this.#first.stream !== piece.stream) this.#take(bytes, base, pieceStart);
      while (this.#offset < piece.end) {
        this.#first ??= piece;
        if (lineBreak >= 0 && base + lineBreak < this.#offset) lineBreak = bytes.indexOf(0x0a, this.#offset - base);
        const limit = this.#offset + lineBytesMax;
        const lineEnd = lineBreak < 0 ? Infinity : base + lineBreak + 1;
        if (lineEnd <= Math.min(piece.end, limit + 1)) this.#take(bytes, base, lineEnd);
        else if (limit < piece.end) this.#take(bytes, base, base + characterStart(bytes, limit - base));
        else break;
      }
      pieceStart = piece.end;
    }
    this.#rest = bytes.subarray(this.#offset - base);
    return this.#lines.splice(0);
  }

  finish(): LogLine[] {
    this.#take(this.#rest, this.#offset, this.#offset + this.#rest.length);
    return this.#lines.splice(0);
  }

  #take(bytes: Buffer, base: number, end: number): void {
    if (this.#first === undefined) return;
    const { atMs, earliestMs, stream } = this.#first;
    const start = this.#offset - base;
    let textEnd = end - base;
    if (bytes[textEnd - 1] === 0x0a) textEnd -= textEnd - 2 >= start && bytes[textEnd - 2] === 0x0d ? 2 : 1;
    const text = bytes.toString("utf8", start, textEnd);
    this.#lines.push({ atMs, stream, earliestMs, text, cursor: { file: this.#file, offset: end } });
    this.#offset = end;
    this.#first = undefined;
  }
}

/** Goes back over the continuation bytes of UTF-8, of which a character has at most three. */
export function characterStart(bytes: Buffer, at: number): number {
  let start = at;
  while (start > at - 3 && ((bytes[start] ?? 0) & 0xc0) === 0x80) start--;
  return start;
}
