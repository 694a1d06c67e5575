/**
 * The applied rows: a table per noun, what changed since the last flush, and an order-independent sum of the rows' hashes
 * that is brought up to date only when someone asks. A changed row is *dirty* until a flush takes it, and *stale* until it is *settled*:
 * until it is encoded, and its new hash has replaced its old one in the sum.
 */
import { hash } from "node:crypto";
import type { DomainEvent, EventContext } from "@aether/core/internal/kernel/event";
import { IndexedWorld } from "@aether/core/internal/kernel/indexed-world";
import type { Noun } from "@aether/core/internal/kernel/noun";
import { RowIndexes } from "@aether/core/internal/kernel/row-indexes";
import { tableName, type Stored, type Table } from "@aether/core/internal/kernel/world";
import { Broken, invariant } from "@aether/raft/internal/errors";
import type { PinnedWorld } from "../types.ts";
import { Overlay } from "./overlay.ts";
import { RowCells } from "./row-cells.ts";
import { RowListings } from "./row-listings.ts";
import { Flag, RowTable } from "./row-table.ts";

/** A changed row as a flush takes it; it may change again while the flush is written. */
export interface TakenRow {
  readonly noun: string;
  readonly id: string;
  /** False if the thing is removed. */
  readonly isLive: boolean;
  /** Its number in the noun's table. */
  readonly row: number;
}

/** Count and two sums modulo 2^48 over the rows' hashes. */
export interface RowSums {
  readonly count: number;
  readonly a: number;
  readonly b: number;
}

export const emptySums: RowSums = { count: 0, a: 0, b: 0 };

const modulus = 2 ** 48;

export class Rows extends IndexedWorld {
  private readonly tables = new Map<string, RowTable>();
  /** Only of nouns that were listed. */
  private readonly listed = new Map<RowTable, RowListings>();
  private readonly pins = new Set<Overlay>();
  private readonly cells = new RowCells();
  private sums: RowSums;

  /** `sums` are those of the rows that will be put by {@link load}; null computes them from the rows. */
  constructor(nouns: readonly (Table | string)[], sums: RowSums | null) {
    super(new RowIndexes(nouns.filter((noun) => typeof noun !== "string")));
    for (const noun of nouns.map(tableName)) this.tables.set(noun, new RowTable(noun, this.cells, this.indexes.covers(noun)));
    this.sums = sums ?? emptySums;
  }

  get<R = unknown>(noun: Table<R> | string, id: string): Stored<R> | undefined {
    const table = this.tables.get(tableName(noun));
    // A plan asks for each instance's fence, class and more, and most clusters have no such rows.
    if (table === undefined || table.live === 0) return undefined;
    const row = table.find(id);
    return row < 0 ? undefined : (table.read(row, id) as Stored<R> | undefined);
  }

  *all<R = unknown>(noun: Table<R> | string): Iterable<Stored<R>> {
    yield* (this.tables.get(tableName(noun))?.all() ?? []) as Iterable<Stored<R>>;
  }

  count(noun: Table<never> | string): number {
    return this.tables.get(tableName(noun))?.live ?? 0;
  }

  storedBytes(noun: Table<never> | string): number {
    return this.tables.get(tableName(noun))?.storedBytes ?? 0;
  }

  listings(noun: string): RowListings {
    const table = this.table(noun);
    const listings = this.listed.get(table) ?? new RowListings(table);
    this.listed.set(table, listings);
    return listings;
  }

  pin(tables: readonly Table[]): PinnedWorld {
    const world = new Overlay(this, tables);
    this.pins.add(world);
    return { world, [Symbol.dispose]: () => void this.pins.delete(world) };
  }

  get size(): number {
    return this.sum((table) => table.live);
  }

  /** Bytes set aside for rows that are not objects. */
  get bytes(): number {
    return this.cells.bytes;
  }

  /** Rows changed since the last flush. */
  get dirtyCount(): number {
    return this.sum((table) => table.dirty.length);
  }

  /** Applies one event and returns the thing it changed, as "noun/id". */
  evolve(noun: Noun, event: DomainEvent, context: EventContext): string {
    const table = this.table(noun.name);
    let row = table.find(event.id);
    if (row < 0) row = table.add(event.id);
    const before = table.stored(row, event.id);
    return this.change(table, row, event.id, before, nextStored(noun, before, event, context));
  }

  /** Puts another record in the place of one that exists, and returns the thing as "noun/id". */
  replace(noun: string, after: Stored): string {
    const table = this.table(noun);
    const row = table.find(after.id);
    return this.change(table, row, after.id, table.stored(row, after.id), after);
  }

  private change(table: RowTable, row: number, id: string, before: Stored | undefined, after: Stored | undefined): string {
    table.change(row, after);
    if (table.indexed) this.indexes.change(table.noun, id, before, after);
    this.listed.get(table)?.changed(id, before, after);
    for (const pin of this.pins) pin.keep(table.noun, id, before);
    if (!table.has(row, Flag.dirty)) table.dirty.push(row);
    if (!table.has(row, Flag.stale)) table.stale.push(row);
    table.set(row, Flag.dirty | Flag.stale);
    return `${table.noun}/${id}`;
  }

  /** Puts a row as it was on disk. `summed` false leaves it to be counted into the sums at the next {@link settle}. */
  load(noun: string, id: string, bytes: Uint8Array, diskCrc: number, summed: boolean): void {
    const table = this.table(noun);
    const row = table.add(id, bytes);
    table.crcs[row] = diskCrc;
    table.live++;
    table.set(row, Flag.live | Flag.onDisk | (summed ? Flag.summed : Flag.stale));
    if (!summed) table.stale.push(row);
    if (table.indexed) this.indexes.change(noun, id, undefined, table.stored(row, id));
  }

  /** The sums over the rows as they are now. Costs one hash per row changed since the last call. */
  settle(): RowSums {
    this.settleSome(Number.POSITIVE_INFINITY);
    return this.sums;
  }

  /** Rows changed since they were hashed last. */
  get staleCount(): number {
    return this.sum((table) => table.stale.length);
  }

  /** Hashes at most `max` stale rows into the sums, and stops early after `bytesMax` bytes. Returns how many it has hashed. */
  settleSome(max: number, bytesMax = Number.POSITIVE_INFINITY): number {
    let left = max;
    let bytesLeft = bytesMax;
    for (const table of this.tables.values()) {
      if (left <= 0 || bytesLeft <= 0) break;
      if (table.stale.length === 0) continue;
      const { sums, rows, bytes } = settleRows(table, left, bytesLeft, this.sums);
      this.sums = sums;
      left -= rows;
      bytesLeft -= bytes;
    }
    return max - left;
  }

  /**
   * The rows changed since the last call, each once, for the flush. Call {@link settle} first, because the flush copies the bytes that
   * settling has made. Ask for {@link takenBytes} of each row that is live.
   */
  takeDirty(): readonly TakenRow[] {
    invariant(this.staleCount === 0, "a flush takes rows that are encoded");
    const taken: TakenRow[] = [];
    for (const table of this.tables.values()) {
      for (const row of table.dirty) {
        table.unset(row, Flag.dirty);
        const isLive = table.has(row, Flag.live);
        if (isLive) table.set(row, Flag.taken);
        taken.push({ noun: table.noun, id: table.idOf(row), isLive, row });
      }
      table.dirty.length = 0;
    }
    return taken;
  }

  /** CRC of the value that is on disk, null when there is none. */
  diskCrc({ noun, row }: TakenRow): number | null {
    const table = this.table(noun);
    return table.has(row, Flag.onDisk) ? (table.crcs[row] as number) : null;
  }

  /** The encoded row as it was taken, however it has changed since. A view, valid until the next {@link settle}. */
  takenBytes({ noun, row }: TakenRow): Uint8Array {
    return this.table(noun).takenBytes(row);
  }

  /** The flush puts its value, which has this CRC. */
  written({ noun, row }: TakenRow, diskCrc: number): void {
    const table = this.table(noun);
    table.crcs[row] = diskCrc;
    table.set(row, Flag.onDisk);
  }

  /** The flush deletes its value. */
  erased({ noun, row }: TakenRow): void {
    this.table(noun).unset(row, Flag.onDisk);
  }

  /** The removals among `flushed` are on disk: nothing is kept of them, unless the thing came back since. */
  dropRemoved(flushed: readonly TakenRow[]): void {
    for (const { noun, row, isLive } of flushed) {
      if (isLive) continue;
      const table = this.table(noun);
      if (!table.has(row, Flag.live | Flag.dirty | Flag.stale)) table.drop(row);
    }
  }

  private sum(of: (table: RowTable) => number): number {
    let sum = 0;
    for (const table of this.tables.values()) sum += of(table);
    return sum;
  }

  private table(noun: string): RowTable {
    const table = this.tables.get(noun);
    if (table === undefined) throw new Broken(`noun ${noun} is registered`);
    return table;
  }
}

interface Settled {
  readonly sums: RowSums;
  /** Taken from those that are stale, and their bytes. */
  readonly rows: number;
  readonly bytes: number;
}

/**
 * Settles stale rows of one table: takes each one's old hash out of the sums, encodes the row, and adds its new hash. It stops after
 * `rowsMax` rows, or once it has hashed `bytesMax` bytes.
 */
function settleRows(table: RowTable, rowsMax: number, bytesMax: number, { count, a, b }: RowSums): Settled {
  const sums = { count, a, b };
  let rows = 0;
  let bytesSum = 0;
  for (; rows < rowsMax && bytesSum < bytesMax && table.stale.length > 0; rows++) {
    const row = table.stale.pop() as number;
    table.unset(row, Flag.stale);
    if (table.has(row, Flag.summed)) {
      if (!table.has(row, Flag.hashed)) {
        const before = table.bytesOf(row);
        bytesSum += before.length;
        hashRow(table, row, before);
      }
      sums.a = (sums.a - (table.hashesA[row] as number) + modulus) % modulus;
      sums.b = (sums.b - (table.hashesB[row] as number) + modulus) % modulus;
      sums.count--;
    }
    table.unset(row, Flag.summed | Flag.hashed);
    const bytes = table.encode(row);
    if (bytes === undefined) continue;
    bytesSum += bytes.length;
    hashRow(table, row, bytes);
    table.set(row, Flag.summed);
    sums.a = (sums.a + (table.hashesA[row] as number)) % modulus;
    sums.b = (sums.b + (table.hashesB[row] as number)) % modulus;
    sums.count++;
  }
  return { sums, rows, bytes: bytesSum };
}

/** The record after one event. Versions start at 1, also for a thing that was removed and made again. */
export function nextStored(
  noun: Noun,
  before: Stored | undefined,
  event: DomainEvent,
  context: EventContext,
): Stored | undefined {
  const row = noun.evolve(before?.row, event, context);
  if (row === undefined) return undefined;
  return {
    id: event.id,
    version: (before?.version ?? 0) + 1,
    index: context.index,
    at: context.at,
    row,
  };
}

const scratch = Buffer.allocUnsafe(16 * 1024);

/** 96 bits of SHA-256 over the thing's name and its encoded record, into the table's columns. */
function hashRow(table: RowTable, row: number, bytes: Uint8Array): void {
  const name = `${table.noun}\0${table.idOf(row)}\0`;
  // in UTF-8 a name has at most three bytes for each UTF-16 unit
  const fits = name.length * 3 + bytes.length <= scratch.length;
  const digest = hash("sha256", fits ? joined(name, bytes) : Buffer.concat([Buffer.from(name), bytes]), "binary");
  table.hashesA[row] = wordAt(digest, 0);
  table.hashesB[row] = wordAt(digest, 6);
  table.set(row, Flag.hashed);
}

/** In the scratch buffer, without a buffer of its own: valid until the next call. */
function joined(name: string, bytes: Uint8Array): Buffer {
  const length = scratch.write(name, 0);
  scratch.set(bytes, length);
  return scratch.subarray(0, length + bytes.length);
}

/** Six characters of one byte each as a big-endian number. */
const wordAt = (text: string, at: number): number => {
  let word = 0;
  for (let i = at; i < at + 6; i++) word = word * 256 + text.charCodeAt(i);
  return word;
};
