/**
 * The measures of all nodes for a few steps of time, in memory and as a file (docs/internals/monitoring.md). A code is one measure
 * as a 16-bit number (see history.ts). A row is one node's codes for all steps. The file groups rows into buckets by a hash of the node's
 * name, so that one node can be read without the rest.
 */
import { open } from "node:fs/promises";
import { crc32 } from "node:zlib";
import { keptMeasureNames } from "@aether/core/internal/monitoring/telemetry/measures";

/** The number of codes in one step of a node. */
export const width = keptMeasureNames.length;
export const nodesMax = 20_000;

const magic = "AETM0001";
const bucketCount = 256;
/** Magic; for each bucket where it ends, the bytes of its names, and its CRC; the header's own CRC. */
const headerBytes = magic.length + 12 * bucketCount + 4;

/** A bucket's names as they stand in the file, and their rows. */
interface Bucket {
  readonly text: Buffer;
  readonly rows: readonly number[];
}

/** Rows lie in one array in the order of their first sample. Rounds keep that order, so they pass through memory from front to back. */
export class Block {
  /** The node of each row. */
  readonly names: string[] = [];
  codes = new Uint16Array(0);
  readonly #rows = new Map<string, number>();
  readonly #rowWidth: number;
  /** By row: the step that it was given codes for last, or -1, and how many times. */
  readonly #steps: number[] = [];
  readonly #counts: number[] = [];
  #lastRow = -1;
  /** A cache for `encode`. It is null when a name was added since. */
  #buckets: readonly Bucket[] | null = null;
  #file = Buffer.alloc(0);

  constructor(steps: number) {
    this.#rowWidth = steps * width;
  }

  /** Counts codes into the mean of their step. A code of 0 is unknown. A new node is left out of a full block. */
  add(name: string, step: number, added: Uint16Array): void {
    // Samples mostly come in the order of the rows, which spares the lookup.
    const row = this.names[this.#lastRow + 1] === name ? this.#lastRow + 1 : this.#rowOf(name);
    if (row === undefined) return;
    const { codes } = this;
    const offset = row * this.#rowWidth + step * width;
    // A step that was read from its file counts as one sample.
    const countFromFile = codes[offset] === 0 ? 0 : 1;
    const count = (this.#steps[row] === step ? (this.#counts[row] ?? 0) : countFromFile) + 1;
    this.#lastRow = row;
    this.#steps[row] = step;
    this.#counts[row] = count;
    if (count === 1) for (let at = 0; at < width; at++) codes[offset + at] = added[at] ?? 0;
    else blend(codes, offset, added, 1 / count);
  }

  codesOf(name: string): Uint16Array | null {
    const row = this.#rows.get(name);
    return row === undefined ? null : this.codes.slice(row * this.#rowWidth, (row + 1) * this.#rowWidth);
  }

  /**
   * An empty block for the time after this one. This block is cleared and reused, unless one of its nodes had no sample: a new block then
   * drops that node's row.
   */
  next(): Block {
    if (this.#steps.includes(-1)) return new Block(this.#rowWidth / width);
    this.#steps.fill(-1);
    this.codes.fill(0);
    return this;
  }

  /** `label` is the file's name. The header's CRC covers it, so a file is of no use under another. The next call overwrites the result. */
  encode(label: string): Buffer {
    const buckets = (this.#buckets ??= groupIntoBuckets(this.names));
    const rowBytes = 2 * this.#rowWidth;
    const bytes = buckets.reduce((sum, { text }) => sum + text.length, headerBytes + this.names.length * rowBytes);
    const file = this.#file.length === bytes ? this.#file : (this.#file = Buffer.alloc(bytes));
    const from = new Int32Array(this.codes.buffer);
    const to = new DataView(file.buffer);
    let end = headerBytes;
    file.write(magic);
    for (const [at, { text, rows }] of buckets.entries()) {
      const start = end;
      file.set(text, start);
      end = copyRows(from, rows, rowBytes / 4, to, start + text.length);
      to.setUint32(magic.length + 12 * at, end, true);
      to.setUint32(magic.length + 12 * at + 4, text.length, true);
      to.setUint32(magic.length + 12 * at + 8, end === start ? 0 : crc32(file.subarray(start, end)), true);
    }
    file.writeUInt32LE(headerCrc(file, label), headerBytes - 4);
    return file;
  }

  /** Reads the intact buckets of a file. Damaged ones are left out. */
  static decode(bytes: Buffer, label: string, steps: number): Block {
    const block = new Block(steps);
    for (let at = 0; isHeader(bytes, label) && at < bucketCount; at++) {
      const place = locateBucket(bytes, at);
      for (const [name, codes] of rowsIn(bytes.subarray(place.start, place.end), place, steps)) {
        const row = block.#rowOf(name);
        if (row !== undefined) block.codes.set(codes, row * block.#rowWidth);
      }
    }
    return block;
  }

  /** The node's row, which is added if it is new. Undefined when the block is full. */
  #rowOf(name: string): number | undefined {
    const known = this.#rows.get(name);
    const row = this.names.length;
    if (known !== undefined || row >= nodesMax) return known;
    if (row * this.#rowWidth === this.codes.length) {
      const codes = new Uint16Array(Math.ceil(1.25 * row + 1) * this.#rowWidth);
      codes.set(this.codes);
      this.codes = codes;
    }
    this.names.push(name);
    this.#rows.set(name, row);
    this.#steps.push(-1);
    this.#counts.push(0);
    this.#buckets = null;
    return row;
  }
}

/** Moves each running mean towards the added code by `weight`. The array cuts off fractions, so adding 0.5 rounds. */
function blend(means: Uint16Array, offset: number, added: Uint16Array, weight: number): void {
  for (let at = 0; at < width; at++) {
    const mean = means[offset + at] ?? 0;
    const code = added[at] ?? 0;
    if (code !== 0) means[offset + at] = mean === 0 ? code : mean + (code - mean) * weight + 0.5;
  }
}

function groupIntoBuckets(names: readonly string[]): readonly Bucket[] {
  const rowsOf = Map.groupBy(names.keys(), (row) => bucketOf(names[row] ?? ""));
  return Array.from({ length: bucketCount }, (_, at) => {
    const rows = rowsOf.get(at) ?? [];
    return { rows, text: Buffer.from(rows.map((row) => names[row]).join("\n")) };
  });
}

/** Returns the offset in `to` after the last row. */
function copyRows(from: Int32Array, rows: readonly number[], rowWords: number, to: DataView, start: number): number {
  let end = start;
  for (const row of rows)
    for (let word = row * rowWords; word < (row + 1) * rowWords; word++, end += 4) to.setInt32(end, from[word] ?? 0, true);
  return end;
}

/** One node's codes, with two reads. Null when the file does not have them whole. Rejects when it cannot be read. */
export async function readCodes(path: string, label: string, steps: number, name: string): Promise<Uint16Array | null> {
  const file = await open(path, "r");
  const read = async (start: number, end: number): Promise<Buffer> => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(end - start), 0, end - start, start);
    return buffer.subarray(0, bytesRead);
  };
  try {
    const header = await read(0, headerBytes);
    if (!isHeader(header, label)) return null;
    const place = locateBucket(header, bucketOf(name));
    return new Map(rowsIn(await read(place.start, place.end), place, steps)).get(name) ?? null;
  } finally {
    await file.close();
  }
}

const bucketOf = (name: string): number => crc32(name) % bucketCount;
const headerCrc = (header: Buffer, label: string): number => crc32(header.subarray(0, headerBytes - 4), crc32(label));

const isHeader = (bytes: Buffer, label: string): boolean =>
  bytes.length >= headerBytes &&
  bytes.toString("latin1", 0, magic.length) === magic &&
  bytes.readUInt32LE(headerBytes - 4) === headerCrc(bytes, label);

/** A bucket starts where the one before it ends, which is `field(-3)`: the first of that bucket's three fields. */
function locateBucket(header: Buffer, bucket: number) {
  const field = (at: number): number => header.readUInt32LE(magic.length + 12 * bucket + 4 * at);
  return { start: bucket === 0 ? headerBytes : field(-3), end: field(0), textBytes: field(1), crc: field(2) };
}

function* rowsIn(
  bytes: Buffer,
  { textBytes, crc }: ReturnType<typeof locateBucket>,
  steps: number,
): Generator<readonly [string, Uint16Array]> {
  if (bytes.length === 0 || crc32(bytes) !== crc) return;
  // Copied, because the codes may begin at an odd offset, where no Uint16Array can.
  const codes = new Uint16Array(new Uint8Array(bytes.subarray(textBytes)).buffer);
  for (const [at, name] of bytes.toString("utf8", 0, textBytes).split("\n").entries())
    yield [name, codes.subarray(at * steps * width, (at + 1) * steps * width)];
}
