/** Reads the chunks of an exported disk that have changed, or all if that is not known. It reads no hole. */
import { NbdClient } from "../../../workloads/migration/nbd.ts";
import { chunkBytes } from "../../../workloads/runtime/vm/backup-bitmaps.ts";
import type { DiskExport } from "../../../workloads/runtime/vm/frozen-disks.ts";

interface Range {
  readonly start: number;
  readonly end: number;
}

export interface Chunk {
  readonly offset: number;
  /** Without the zeros at its end. It is valid until the next chunk is asked for. */
  readonly content: Buffer;
  readonly readBytes: number;
}

/** The flags of NBD's metadata contexts. */
const zeroFlag = 2;
const dirtyFlag = 1;
/** So much is mapped at a time, which bounds the list of a fragmented disk. */
const windowBytes = 256 * 2 ** 20;
/** A smaller hole costs less than another request. */
const holeBytesMin = 64 * 1024;
const zeros = Buffer.alloc(4_096);

export class ChunkReader {
  readonly #data: NbdClient;
  readonly #changes: NbdClient | undefined;

  /** The connections close when `signal` aborts. */
  static async open({ socket, name, bitmap }: DiskExport, signal: AbortSignal): Promise<ChunkReader> {
    const data = await NbdClient.open(socket, name, signal, "base:allocation");
    const changes = bitmap === undefined ? undefined : await NbdClient.open(socket, name, signal, `qemu:dirty-bitmap:${bitmap}`);
    return new ChunkReader(data, changes);
  }

  private constructor(data: NbdClient, changes: NbdClient | undefined) {
    this.#data = data;
    this.#changes = changes;
  }

  get sizeBytes(): number {
    return this.#data.sizeBytes;
  }

  async *chunks(): AsyncGenerator<Chunk> {
    const buffer = Buffer.alloc(chunkBytes);
    for (const { start, end } of await this.#listChanged())
      for (let at = start; at < end; at += windowBytes)
        yield* this.#readWindow({ start: at, end: Math.min(end, at + windowBytes) }, buffer);
  }

  /** In whole chunks, which is the bitmap's granularity. */
  async #listChanged(): Promise<readonly Range[]> {
    const all = { start: 0, end: this.sizeBytes };
    if (this.#changes === undefined) return [all];
    const dirty = await listRanges(this.#changes, all, (flags) => (flags & dirtyFlag) !== 0);
    const aligned = dirty.map(({ start, end }) => ({
      start: start - (start % chunkBytes),
      end: Math.min(all.end, Math.ceil(end / chunkBytes) * chunkBytes),
    }));
    return merge(aligned);
  }

  async *#readWindow(window: Range, buffer: Buffer): AsyncGenerator<Chunk> {
    // QEMU asks the overlay and then the disk. A block that the guest discards between the two seems a hole, although the overlay has it by
    // then. That can happen to a block only once, so one of two answers is right.
    const hasData = (flags: number): boolean => (flags & zeroFlag) === 0;
    const data = merge([...(await listRanges(this.#data, window, hasData)), ...(await listRanges(this.#data, window, hasData))]);
    for (let offset = window.start; offset < window.end; offset += chunkBytes) {
      let filled = 0;
      let readBytes = 0;
      for (const range of data) {
        const start = Math.max(range.start - offset, 0);
        const end = Math.min(range.end - offset, chunkBytes);
        if (start >= end) continue;
        buffer.fill(0, filled, start);
        await this.#data.read(buffer.subarray(start, end), offset + start, { isWhole: true });
        filled = end;
        readBytes += end - start;
      }
      yield { offset, content: withoutLastZeros(buffer.subarray(0, filled)), readBytes };
    }
  }
}

async function listRanges(reader: NbdClient, { start, end }: Range, isWanted: (flags: number) => boolean): Promise<Range[]> {
  const ranges: Range[] = [];
  for (let at = start; at < end;)
    for (const { bytes, flags } of await reader.listExtents(at, Math.min(end - at, 2 ** 31))) {
      if (at < end && isWanted(flags)) ranges.push({ start: at, end: Math.min(end, at + bytes) });
      at += bytes;
    }
  return ranges;
}

function merge(ranges: readonly Range[]): readonly Range[] {
  const merged: { start: number; end: number }[] = [];
  for (const { start, end } of ranges.toSorted((a, b) => a.start - b.start)) {
    const last = merged.at(-1);
    if (last !== undefined && start < last.end + holeBytesMin) last.end = Math.max(last.end, end);
    else merged.push({ start, end });
  }
  return merged;
}

function withoutLastZeros(content: Buffer): Buffer {
  let end = content.length;
  while (end >= zeros.length && zeros.compare(content, end - zeros.length, end) === 0) end -= zeros.length;
  while (end > 0 && content[end - 1] === 0) end -= 1;
  return content.subarray(0, end);
}
