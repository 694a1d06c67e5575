/**
 * An LRU cache of blocks of pack files. Objects have a few hundred bytes, and are read in the order of their paths, not of the pack.
 * Opening the file for each would cost more than all other work on them.
 */
import { type FileFolder, withFile } from "../file-folder.ts";

const blockBytes = 64 * 1024;
const heldMax = 64 * 1024 * 1024;

export class PackBlocks {
  /** The one used last comes last. */
  private readonly blocks = new Map<string, Buffer>();
  private held = 0;

  /** Bytes from `from` to `end` of the file, fewer where it ends before. A view on what is held: not to be changed. */
  async read(folder: FileFolder, name: string, from: number, end: number): Promise<Buffer> {
    const first = Math.floor(from / blockBytes);
    const last = Math.floor((end - 1) / blockBytes);
    const parts: Buffer[] = [];
    for (let at = first; at <= last; at++) parts.push(await this.block(folder, name, at));
    const bytes = parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
    return bytes.subarray(from - first * blockBytes, end - first * blockBytes);
  }

  /** What is asked for next is read from disk. */
  forget(): void {
    this.blocks.clear();
    this.held = 0;
  }

  private async block(folder: FileFolder, name: string, at: number): Promise<Buffer> {
    const key = `${name}/${at}`;
    const there = this.blocks.get(key);
    if (there !== undefined) {
      this.blocks.delete(key);
      this.blocks.set(key, there);
      return there;
    }
    const read = await withFile(folder, name, "read", (file) => file.read(at * blockBytes, blockBytes));
    const block = Buffer.from(read.buffer, read.byteOffset, read.byteLength);
    this.blocks.set(key, block);
    this.held += block.length;
    for (const [oldest, bytes] of this.blocks) {
      if (this.held <= heldMax) break;
      this.blocks.delete(oldest);
      this.held -= bytes.length;
    }
    return block;
  }
}
