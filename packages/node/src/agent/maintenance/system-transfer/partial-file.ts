/** A file that is put together from blocks in any order. A block is written only where the index has its hash, so its origin needs no trust. */
import type { FileHandle } from "node:fs/promises";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { blockBytes, hashBytes } from "@aether/core/internal/metal/system-artifact/manifest";
import { hashBlock, readPieces, writeAt, zeroBlock, zeroHash } from "../../../host/system-artifact/blocks.ts";
import { FinalFault } from "./sources.ts";

/** Bytes of a piece that go to adjacent blocks of the file. */
interface Run {
  readonly from: number;
  readonly to: number;
  bytes: number;
}

export class PartialFile {
  /** How many blocks it lacks. */
  missing = 0;
  readonly #file: FileHandle;
  readonly #path: string;
  readonly #index: Buffer;
  /** By hash, one missing block that has it. */
  readonly #wanted = new Map<string, number>();
  /** By block, another missing block with the same hash, or -1. */
  readonly #twins: Int32Array;

  constructor(file: FileHandle, path: string, index: Buffer) {
    this.#file = file;
    this.#path = path;
    this.#index = index;
    this.#twins = new Int32Array(index.length / hashBytes);
  }

  /** Finds out what is missing. Nothing but the file is kept between attempts, so a power cut cannot leave a false record. Zeros stay holes. */
  async inspect(signal: AbortSignal): Promise<void> {
    let block = 0;
    for await (const piece of readPieces(this.#file, 0, this.#twins.length * blockBytes)) {
      signal.throwIfAborted();
      for (let at = 0; at < piece.length; at += blockBytes, block++) {
        const expected = this.#hashOf(block);
        if (hashBlock(piece, at) === expected) continue;
        if (expected === zeroHash) await this.#write(zeroBlock, block * blockBytes);
        else this.#want(block, expected);
      }
    }
    for (; block < this.#twins.length; block++) this.#want(block, this.#hashOf(block));
  }

  /** Writes those of the piece's whole blocks that are missing, wherever they belong. */
  async offer(piece: Buffer): Promise<void> {
    const runs: Run[] = [];
    let last: Run | undefined;
    for (let from = 0; from + blockBytes <= piece.length; from += blockBytes) {
      const hash = hashBlock(piece, from);
      for (let block = this.#wanted.get(hash) ?? -1; block !== -1; block = this.#twins[block] ?? -1) {
        const to = block * blockBytes;
        if (last !== undefined && last.from + last.bytes === from && last.to + last.bytes === to) last.bytes += blockBytes;
        else runs.push((last = { from, to, bytes: blockBytes }));
        this.missing -= 1;
      }
      this.#wanted.delete(hash);
    }
    for (const { from, to, bytes } of runs) await this.#write(piece.subarray(from, from + bytes), to);
  }

  /** A bit for each block, set for one block of each missing hash. */
  wantedBits(): Uint8Array {
    const bits = new Uint8Array(Math.ceil(this.#twins.length / 8));
    for (const block of this.#wanted.values()) bits[block >> 3] = (bits[block >> 3] ?? 0) | (1 << (block & 7));
    return bits;
  }

  #want(block: number, hash: string): void {
    if (hash === zeroHash) return;
    this.#twins[block] = this.#wanted.get(hash) ?? -1;
    this.#wanted.set(hash, block);
    this.missing += 1;
  }

  #hashOf = (block: number): string => this.#index.toString("latin1", block * hashBytes, (block + 1) * hashBytes);

  #write = (bytes: Buffer, position: number): Promise<void> =>
    writeAt(this.#file, bytes, position).catch((cause: unknown) => {
      throw new FinalFault(`cannot write ${this.#path}: ${errorText(cause)}`, { cause });
    });
}
