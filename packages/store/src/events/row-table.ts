/**
 * The rows of one noun, as a hash table. A row is stored as bytes in a cell (row-cells.ts) and a few numbers in typed arrays (the columns),
 * so it costs the garbage collector nothing. A changed row is an object until it is encoded, which happens once: its hash and its record on
 * disk are both made from the cell. Recently read rows are cached as objects too: the spares.
 *
 * A row's number is its position in the columns, until it is dropped. Its cell holds the id's length (u16), the row's length (u32), the id,
 * and the row as encodeRow made it. Before the first encoding the row's length is 0.
 */
import { randomInt } from "node:crypto";
import type { Stored } from "@aether/core/internal/kernel/world";
import { readPacked } from "./entry-reader.ts";
import { offsetOf, RowCells } from "./row-cells.ts";
import { packView, utf8Slice } from "./value-codec.ts";

/** Bits of {@link RowTable.flags}. */
export const Flag = {
  /** The thing is there. Without it the row waits for its removal to be flushed. */
  live: 1,
  /** Changed since the last flush took it. */
  dirty: 2,
  /** Changed since the sums of all rows' hashes (RowSums of rows.ts) were brought up to date. */
  stale: 4,
  /** It is counted in the sums, with the content that it had then. */
  summed: 8,
  /** `hashesA` and `hashesB` hold the hash that is counted in the sums. Without this flag, it is the hash of the cell's bytes. */
  hashed: 16,
  /** It is on disk, with the checksum in the column. */
  onDisk: 32,
  /** Its object is only a cached copy of the cell, and may be evicted. */
  spare: 64,
  /** A flush has taken the row as its cell holds it, and has not copied those bytes yet. */
  taken: 128,
} as const;

const rowsMin = 16;
const headBytes = 6;
/** Objects kept of rows that were read. */
const sparesMax = 8_192;
const none = -1;
/** Random, so that an attacker cannot choose ids that collide. */
const seed = randomInt(2 ** 31);

export class RowTable {
  readonly noun: string;
  /** The noun has indexes or due times. Controllers read such rows again and again, so each stays an object once it is one. */
  readonly indexed: boolean;
  /** How many rows are live. */
  live = 0;
  /** Of the rows in the cells, as they were encoded last. */
  storedBytes = 0;
  /** The numbers of the rows with the flag `dirty`, and below of those with `stale`. rows.ts keeps both lists. */
  readonly dirty: number[] = [];
  readonly stale: number[] = [];
  flags = new Uint8Array(rowsMin);
  /** The checksum of each row's record on disk. */
  crcs = new Uint32Array(rowsMin);
  /** The two halves of a row's hash, 48 bits each. */
  hashesA = new Float64Array(rowsMin);
  hashesB = new Float64Array(rowsMin);
  private readonly cells: RowCells;
  private cellOf = new Uint32Array(rowsMin);
  /** The hash of each row's id. */
  private keys = new Uint32Array(rowsMin);
  /** The hash table, with linear probing. A slot holds a row's number plus 1, or 0 if it is empty. At most half full. */
  private index = new Uint32Array(rowsMin * 2);
  private readonly objects: (Stored | undefined)[] = [];
  /** The numbers of dropped rows, which new rows use again. */
  private readonly dropped: number[] = [];
  /** Numbers of rows whose objects are spare, the oldest of them at {@link nextSpare} once it is full. */
  private readonly spares: number[] = [];
  private nextSpare = 0;
  /** The bytes that the running flush has taken, of rows whose cells were written again before it came to them. */
  private readonly overwritten = new Map<number, Uint8Array>();

  constructor(noun: string, cells: RowCells, indexed: boolean) {
    this.indexed = indexed;
    this.noun = noun;
    this.cells = cells;
  }

  /** The number of the row with this id, removed or not; -1 when there is none. */
  find(id: string): number {
    const key = hashId(id);
    const { index, keys } = this;
    const mask = index.length - 1;
    for (let at = key & mask; ; at = (at + 1) & mask) {
      const row = (index[at] as number) - 1;
      if (row < 0) return none;
      if (keys[row] === key && this.hasId(row, id)) return row;
    }
  }

  /** Adds a row for an id that has none, without any flag, and returns its number. `payload` is the encoded row, if it is known already. */
  add(id: string, payload?: Uint8Array): number {
    const row = this.dropped.pop() ?? this.objects.length;
    if (row === this.flags.length) this.grow();
    if (row === this.objects.length) this.objects.push(undefined);
    const idBytes = Buffer.byteLength(id);
    const cell = this.cells.take(headBytes + idBytes + (payload?.length ?? 0));
    const page = this.cells.pageOf(cell);
    const at = offsetOf(page, cell);
    page.bytes.writeUInt16LE(idBytes, at);
    page.bytes.writeUInt32LE(payload?.length ?? 0, at + 2);
    page.bytes.write(id, at + headBytes);
    if (payload !== undefined) page.bytes.set(payload, at + headBytes + idBytes);
    this.storedBytes += payload?.length ?? 0;
    this.cellOf[row] = cell;
    this.flags[row] = 0;
    this.keys[row] = hashId(id);
    this.enter(row);
    return row;
  }

  /** Forgets the row: nothing is known of its thing any more, and another may get its number. */
  drop(row: number): void {
    this.storedBytes -= this.bytesOf(row).length;
    this.leave(row);
    this.cells.free(this.cellOf[row] as number);
    this.flags[row] = 0;
    this.objects[row] = undefined;
    this.dropped.push(row);
  }

  has(row: number, flag: number): boolean {
    return ((this.flags[row] as number) & flag) !== 0;
  }

  set(row: number, flags: number): void {
    this.flags[row] = (this.flags[row] as number) | flags;
  }

  unset(row: number, flags: number): void {
    this.flags[row] = (this.flags[row] as number) & ~flags;
  }

  /** The row as an object, undefined for one that is removed; the id, where the caller has it, saves reading it. */
  stored(row: number, id?: string): Stored | undefined {
    if (!this.has(row, Flag.live)) return undefined;
    return this.objects[row] ?? decodeRow(id ?? this.idOf(row), this.bytesOf(row));
  }

  /** The same, kept for whoever asks next. */
  read(row: number, id?: string): Stored | undefined {
    const stored = this.stored(row, id);
    if (stored !== undefined && this.objects[row] === undefined) this.spare(row, stored);
    return stored;
  }

  /** Every live row. The objects are cached as by {@link read}, if the noun is indexed or all of them fit. */
  *all(): Iterable<Stored> {
    const keep = this.keepsObjects;
    for (let row = 0; row < this.objects.length; row++) {
      const stored = keep ? this.read(row) : this.stored(row);
      if (stored !== undefined) yield stored;
    }
  }

  /** Of every thing that is there, without decoding its row. */
  *ids(): Iterable<string> {
    for (let row = 0; row < this.objects.length; row++) if (this.has(row, Flag.live)) yield this.idOf(row);
  }

  /** The row changed to this. It stays an object at least until {@link encode}. */
  change(row: number, stored: Stored | undefined): void {
    const was = this.has(row, Flag.live);
    if (was !== (stored !== undefined)) this.live += was ? -1 : 1;
    this.objects[row] = stored;
    this.unset(row, Flag.spare | Flag.live);
    if (stored !== undefined) this.set(row, Flag.live);
  }

  /** Writes the encoded row into its cell, which is replaced if the size no longer fits. */
  private write(row: number, payload: Uint8Array): void {
    if (this.has(row, Flag.taken)) this.overwritten.set(row, Buffer.from(this.takenBytes(row)));
    let cell = this.cellOf[row] as number;
    let page = this.cells.pageOf(cell);
    let at = offsetOf(page, cell);
    const idBytes = page.bytes.readUInt16LE(at);
    const bytes = headBytes + idBytes + payload.length;
    this.storedBytes += payload.length - page.bytes.readUInt32LE(at + 2);
    if (!this.cells.fits(cell, bytes)) {
      const larger = this.cells.take(bytes);
      const there = this.cells.pageOf(larger);
      page.bytes.copy(there.bytes, offsetOf(there, larger), at, at + headBytes + idBytes);
      this.cells.free(cell);
      this.cellOf[row] = cell = larger;
      page = there;
      at = offsetOf(page, cell);
    }
    page.bytes.writeUInt32LE(payload.length, at + 2);
    page.bytes.set(payload, at + headBytes + idBytes);
  }

  /**
   * Brings the cell up to date, and returns the row's bytes: undefined for a row that is removed, and otherwise a view that is valid until
   * the next encoding. A large table drops the object at once, so that it dies in V8's young generation.
   */
  encode(row: number): Uint8Array | undefined {
    if (!this.has(row, Flag.live)) return undefined;
    const stored = this.objects[row];
    if (stored === undefined) return this.bytesOf(row);
    const bytes = encodeRow(stored);
    this.write(row, bytes);
    if (!this.keepsObjects) this.objects[row] = undefined;
    return bytes;
  }

  /** What the cell held when the row got the flag `taken`. Each taking is answered once, with a view that the next write may change. */
  takenBytes(row: number): Uint8Array {
    this.unset(row, Flag.taken);
    const before = this.overwritten.get(row);
    if (before === undefined) return this.bytesOf(row);
    this.overwritten.delete(row);
    return before;
  }

  /** What the cell holds, as a view that the next write changes. */
  bytesOf(row: number): Uint8Array {
    const cell = this.cellOf[row] as number;
    const page = this.cells.pageOf(cell);
    const at = offsetOf(page, cell);
    const from = at + headBytes + page.bytes.readUInt16LE(at);
    return page.bytes.subarray(from, from + page.bytes.readUInt32LE(at + 2));
  }

  idOf(row: number): string {
    const cell = this.cellOf[row] as number;
    const page = this.cells.pageOf(cell);
    const at = offsetOf(page, cell);
    return utf8Slice.call(page.bytes, at + headBytes, at + headBytes + page.bytes.readUInt16LE(at));
  }

  private get keepsObjects(): boolean {
    return this.indexed || this.live <= sparesMax;
  }

  /** Caches the row's object, and evicts the oldest spare when there are too many. An indexed noun keeps all its objects. */
  private spare(row: number, stored: Stored): void {
    this.objects[row] = stored;
    if (this.indexed) return;
    this.set(row, Flag.spare);
    if (this.spares.length < sparesMax) {
      this.spares.push(row);
      return;
    }
    const oldest = this.spares[this.nextSpare] as number;
    // A row that changed meanwhile has lost the flag, and keeps its object. A row that is listed twice is evicted early.
    if (oldest !== row && this.has(oldest, Flag.spare)) {
      this.objects[oldest] = undefined;
      this.unset(oldest, Flag.spare);
    }
    this.spares[this.nextSpare] = row;
    this.nextSpare = (this.nextSpare + 1) % sparesMax;
  }

  private hasId(row: number, id: string): boolean {
    const cell = this.cellOf[row] as number;
    const page = this.cells.pageOf(cell);
    const { bytes } = page;
    const at = offsetOf(page, cell);
    const length = (bytes[at] as number) + (bytes[at + 1] as number) * 256;
    const from = at + headBytes;
    if (length !== id.length) return length > id.length && utf8Slice.call(bytes, from, from + length) === id;
    // With as many bytes as characters, equal ids are pure ASCII. Compare from the end, where numbered names differ.
    for (let i = length - 1; i >= 0; i--) if (bytes[from + i] !== id.charCodeAt(i)) return false;
    return true;
  }

  private enter(row: number): void {
    const { index } = this;
    const mask = index.length - 1;
    let at = (this.keys[row] as number) & mask;
    while (index[at] !== 0) at = (at + 1) & mask;
    index[at] = row + 1;
  }

  /** Removes the row from the hash table. Later rows of its probe sequence move into the hole, so that lookups still reach them. */
  private leave(row: number): void {
    const { index, keys } = this;
    const mask = index.length - 1;
    let hole = (keys[row] as number) & mask;
    while (index[hole] !== row + 1) hole = (hole + 1) & mask;
    for (let at = (hole + 1) & mask; index[at] !== 0; at = (at + 1) & mask) {
      const wanted = (keys[(index[at] as number) - 1] as number) & mask;
      if (((at - wanted) & mask) < ((at - hole) & mask)) continue;
      index[hole] = index[at] as number;
      hole = at;
    }
    index[hole] = 0;
  }

  private grow(): void {
    const rows = this.flags.length * 2;
    this.flags = widened(this.flags, new Uint8Array(rows));
    this.crcs = widened(this.crcs, new Uint32Array(rows));
    this.hashesA = widened(this.hashesA, new Float64Array(rows));
    this.hashesB = widened(this.hashesB, new Float64Array(rows));
    this.cellOf = widened(this.cellOf, new Uint32Array(rows));
    this.keys = widened(this.keys, new Uint32Array(rows));
    const old = this.index;
    this.index = new Uint32Array(rows * 2);
    for (const place of old) if (place !== 0) this.enter(place - 1);
  }
}

function widened<T extends Uint8Array | Uint32Array | Float64Array>(from: T, to: T): T {
  to.set(from);
  return to;
}

/** 32 bits of the id. */
function hashId(id: string): number {
  let h = seed;
  for (let i = 0; i < id.length; i++) h = Math.imul(h ^ id.charCodeAt(i), 0x01000193);
  h = Math.imul(h ^ (h >>> 15), 0x2c1b3c6d);
  h = Math.imul(h ^ (h >>> 12), 0x297a2d39);
  return (h ^ (h >>> 15)) >>> 0;
}

/** A view that the next encoding writes over. */
export const encodeRow = (s: Stored): Uint8Array => packView([s.version, s.index, s.at, s.row]);

export function decodeRow(id: string, bytes: Uint8Array): Stored {
  const [version, index, at, row] = readPacked(bytes) as [number, number, number, unknown];
  return { id, version, index, at, row };
}
