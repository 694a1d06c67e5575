/** Reads the marks of one log file, in the order of their offsets. A file may have none. */
import { constants, open, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { ifMissing } from "@aether/system/internal/durable-file";
import { decodeMark, markBytes, marksPrefix, type Mark } from "../runtime/log-format.ts";
import { read, type LogFile } from "../streams/log-reader.ts";

/** A run of bytes with one time and stream. Without a mark the stream is null, and the bytes came between `earliestMs` and `atMs`. */
export interface Piece extends Pick<Mark, "end" | "atMs" | "stream"> {
  readonly earliestMs: number;
}

const marksPerRead = 4_096;
/** File times come from a coarser clock than marks do. */
export const fileTimeSlackMs = 2_000;

export class Marks {
  readonly #file: LogFile;
  readonly #handle: FileHandle | undefined;
  readonly #count: number;
  /** Those that have been read, and have not been passed. */
  #ahead: Mark[] = [];
  #nextIndex = 0;
  #passed: Mark | undefined;

  /** Open the log file first. Each of its bytes that will ever have a mark has it then. */
  static async open(folder: string, file: LogFile): Promise<Marks> {
    const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
    const handle = await open(join(folder, `${marksPrefix}${file.inode}`), flags).catch(ifMissing(undefined));
    const stat = await handle?.stat();
    // After a rollback, an older shim may have made this file with the inode of one that had marks.
    const isOwn = stat !== undefined && stat.mtimeMs >= file.bornAtMs;
    return new Marks(file, handle, isOwn ? Math.floor(stat.size / markBytes) : 0);
  }

  private constructor(file: LogFile, handle: FileHandle | undefined, count: number) {
    this.#file = file;
    this.#handle = handle;
    this.#count = count;
  }

  /** Goes to the last mark of which `isBefore` holds, and resolves with its offset, or with 0. */
  async seek(isBefore: (mark: Mark) => boolean): Promise<number> {
    let low = 0;
    let offset = 0;
    for (let high = this.#count; low < high;) {
      const middle = (low + high) >>> 1;
      const [mark] = await this.#read(middle, 1);
      if (mark !== undefined && mark.atMs > 0 && isBefore(mark)) {
        low = middle + 1;
        offset = mark.offset;
      } else high = middle;
    }
    this.#nextIndex = Math.max(0, low - 1);
    this.#ahead = [];
    this.#passed = undefined;
    return offset;
  }

  /** Covers the bytes from `start` to `end` without a gap. Each call begins where the one before has ended. */
  async piecesOf(start: number, end: number): Promise<Piece[]> {
    while (this.#nextIndex < this.#count && (this.#ahead.at(-1)?.offset ?? 0) < end) {
      this.#ahead.push(...(await this.#read(this.#nextIndex, marksPerRead)).filter(({ stream }) => stream !== null));
      this.#nextIndex += marksPerRead;
    }
    const pieces: Piece[] = [];
    let next = 0;
    for (let offset = start; offset < end; offset = pieces.at(-1)?.end ?? end) {
      while ((this.#ahead[next]?.offset ?? Infinity) <= offset) this.#passed = this.#ahead[next++];
      pieces.push(this.#pieceAt(offset, end, this.#ahead[next]));
    }
    this.#ahead.splice(0, next);
    return pieces;
  }

  async close(): Promise<void> {
    await this.#handle?.close();
  }

  #pieceAt(offset: number, endMax: number, following: Mark | undefined): Piece {
    const end = Math.min(endMax, following?.offset ?? endMax);
    const mark = this.#passed;
    if (mark !== undefined && offset < mark.end)
      return { end: Math.min(end, mark.end), atMs: mark.atMs, earliestMs: mark.atMs, stream: mark.stream };
    const { bornAtMs, changedAtMs } = this.#file;
    return { end, atMs: following?.atMs ?? changedAtMs, earliestMs: mark?.atMs ?? bornAtMs, stream: null };
  }

  async #read(index: number, count: number): Promise<Mark[]> {
    if (this.#handle === undefined) return [];
    const bytes = await read(this.#handle, index * markBytes, Math.min(this.#count, index + count) * markBytes);
    return Array.from({ length: Math.floor(bytes.length / markBytes) }, (_, at) => decodeMark(bytes, at * markBytes));
  }
}
