/**
 * Writes a git pack, with about forty bytes of memory for each object. Its files are named `making-…`
 * until it is finished. Then they are renamed, the pack before the index.
 */
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { type FileFolder, withFile } from "../file-folder.ts";
import { deflated } from "./compress.ts";
import { type GitObject, hashObject, type Oid } from "./object.ts";
import { OidTable } from "./oid-table.ts";
import { writeIndex } from "./pack-index-writer.ts";
import { distance, kindCodes, objectHead, offsetDelta, packHead, packHeadBytes, type PackMade } from "./pack-format.ts";
import type { Steps } from "./steps.ts";

const sumBytes = 20;
const outBytes = 1024 * 1024;
const countAtFirst = 1_024;
/** 6 is git's default, and no slower than a lower level on objects this small. Trees are mostly hashes, which do not compress. */
const compressionLevels = { blob: 6, commit: 6, tag: 6, tree: 0 } as const;

export class PackBuilder {
  private readonly folder: FileFolder;
  private readonly making: string;
  private readonly names: OidTable;
  /** By number: where it begins, its CRC, how many deltas lead to it. */
  private offsets: Float64Array;
  private crcs: Uint32Array;
  private depths: Uint16Array;
  /** Objects gather here. Its first `held` bytes are not written yet, and `flushed` bytes are in the body file. */
  private out = Buffer.allocUnsafe(outBytes * 2);
  private held = 0;
  private flushed = 0;

  /** `making`: names its files while it is made; one at a time under one such name. `expected`: about so many objects will come. */
  constructor(folder: FileFolder, making: string, expected = 0) {
    this.folder = folder;
    this.making = `making-${making}`;
    this.names = new OidTable(expected);
    const count = Math.max(countAtFirst, expected);
    this.offsets = new Float64Array(count);
    this.crcs = new Uint32Array(count);
    this.depths = new Uint16Array(count);
  }

  get size(): number {
    return this.names.size;
  }

  /** Whether {@link flush} is due. */
  get full(): boolean {
    return this.held >= outBytes;
  }

  /** The object's number in this pack, -1 when it is not there. */
  find(name: Uint8Array): number {
    return this.names.find(name);
  }

  /** How many deltas lead to the object. */
  depthOf(number: number): number {
    return this.depths[number] as number;
  }

  /** Compresses and adds the object, unless it is there. Returns its id, which a caller that knows it may pass. */
  add(object: GitObject, oid: Oid = hashObject(object)): Oid {
    const { kind, bytes } = object;
    const name = Buffer.from(oid, "hex");
    if (this.find(name) < 0) this.put(name, kindCodes[kind], bytes.length, deflated(bytes, compressionLevels[kind]));
    return oid;
  }

  /**
   * Adds a compressed object that is not there yet, and returns its number. `name` is its id, `code` its kind, and `length` its size before
   * compression.
   */
  put(name: Uint8Array, code: number, length: number, compressed: Uint8Array): number {
    return this.append(name, objectHead(code, length), compressed, 0);
  }

  /** Like {@link put}, for a delta against the object with the number `base`. */
  putDelta(name: Uint8Array, base: number, length: number, compressed: Uint8Array): number {
    const back = packHeadBytes + this.flushed + this.held - (this.offsets[base] as number);
    return this.append(
      name,
      Buffer.concat([objectHead(offsetDelta, length), distance(back)]),
      compressed,
      this.depthOf(base) + 1,
    );
  }

  async flush(): Promise<void> {
    const bytes = this.out.subarray(0, this.held);
    await withFile(this.folder, this.body, this.flushed === 0 ? "write" : "append", (file) => file.write(bytes));
    this.flushed += this.held;
    this.held = 0;
  }

  /** The pack is durable, and readers find it, when this resolves. Null when nothing was added. */
  async finish(steps: Steps): Promise<PackMade | null> {
    if (this.size === 0) return null;
    const { pack, sum, bytes } = await this.assemble(steps);
    const index = `${this.making}-index`;
    const objects = {
      size: this.size,
      nameAt: (i: number) => this.names.nameAt(i),
      offsetAt: (i: number) => this.offsets[i] as number,
      crcAt: (i: number) => this.crcs[i] as number,
    };
    const indexBytes = await withFile(this.folder, index, "write", (file) => writeIndex(file, objects, sum, steps));
    const name = `pack-${sum.toString("hex")}`;
    // Readers find a pack by its index, so the index gets its name only when the pack's name is durable.
    await this.folder.rename(pack, `${name}.pack`);
    await this.folder.sync();
    await this.folder.rename(index, `${name}.idx`);
    await this.folder.sync();
    return { name, objects: this.size, bytes: bytes + indexBytes };
  }

  /**
   * Writes the pack as one durable file, still under its temporary name. The body has to be copied for that: the pack's head holds the
   * number of objects, which is known only now, and the checksum covers the head.
   */
  async assemble(steps: Steps): Promise<{ readonly pack: string; readonly sum: Buffer; readonly bytes: number }> {
    await this.flush();
    const hash = createHash("sha1");
    const pack = `${this.making}-pack`;
    const sum = await withFile(this.folder, pack, "write", async (file) => {
      const head = packHead(this.size);
      hash.update(head);
      await file.write(head);
      await withFile(this.folder, this.body, "read", async (body) => {
        for (let at = 0; at < this.flushed;) {
          const part = await body.read(at, Math.min(outBytes, this.flushed - at), this.out.subarray(0, outBytes));
          if (part.length === 0) throw new Error(`${this.body} ends at byte ${at} of ${this.flushed}`);
          hash.update(part);
          await file.write(part);
          at += part.length;
          if (steps.due) await steps.rest();
        }
      });
      const digest = hash.digest();
      await file.write(digest);
      await file.sync();
      return digest;
    });
    await this.folder.remove(this.body);
    return { pack, sum, bytes: packHeadBytes + this.flushed + sumBytes };
  }

  /** Takes away what is left of a pack that is not finished. */
  async discard(): Promise<void> {
    for (const each of ["body", "pack", "index"]) await this.folder.remove(`${this.making}-${each}`);
  }

  private get body(): string {
    return `${this.making}-body`;
  }

  private append(name: Uint8Array, head: Buffer, compressed: Uint8Array, depth: number): number {
    const number = this.names.add(name);
    if (number === this.offsets.length) this.grow();
    this.offsets[number] = packHeadBytes + this.flushed + this.held;
    this.crcs[number] = crc32(compressed, crc32(head));
    this.depths[number] = depth;
    const bytes = head.length + compressed.length;
    if (this.held + bytes > this.out.length) this.out = Buffer.concat([this.out], (this.held + bytes) * 2);
    this.out.set(head, this.held);
    this.out.set(compressed, this.held + head.length);
    this.held += bytes;
    return number;
  }

  private grow(): void {
    const count = this.offsets.length * 2;
    const { offsets, crcs, depths } = this;
    this.offsets = new Float64Array(count);
    this.offsets.set(offsets);
    this.crcs = new Uint32Array(count);
    this.crcs.set(crcs);
    this.depths = new Uint16Array(count);
    this.depths.set(depths);
  }
}
