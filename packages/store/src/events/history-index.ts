/**
 * An index from each thing ("noun/id") to the log entries that changed it. Memory holds only what is not flushed. On disk one value, a
 * pack, covers many entries. So applying and flushing cost a few bytes per event, and a query for a thing's history scans the packs.
 */
import { ByteReader, ByteWriter } from "./varint.ts";

/** A run of `(thing, index)`, in the order of the indexes; a thing is "noun/id". */
interface Changes {
  readonly things: string[];
  readonly indexes: number[];
}

/** What {@link packHistory} made of consecutive entries, `first` the lowest index in it. */
export interface HistoryPack {
  readonly first: number;
  readonly bytes: Buffer;
  /** Another pack follows. */
  readonly more: boolean;
}

export class HistoryIndex {
  private pending: Changes = { things: [], indexes: [] };
  /** What a flush is writing right now; readers still need it from here. */
  private writing: Changes = { things: [], indexes: [] };

  add(thing: string, index: number): void {
    this.pending.things.push(thing);
    this.pending.indexes.push(index);
  }

  /** Indexes that are not surely on disk, ascending, each once. */
  recent(thing: string): readonly number[] {
    const found: number[] = [];
    for (const { things, indexes } of [this.writing, this.pending]) {
      for (let i = 0; i < things.length; i++) {
        const index = indexes[i] as number;
        if (things[i] === thing && found.at(-1) !== index) found.push(index);
      }
    }
    return found;
  }

  /**
   * Hands everything to a flush as lazily encoded packs. A null marks a point inside a large pack at which the flush can yield to the event
   * loop. The flush calls {@link flushed} once the packs are durable.
   */
  take(): Iterable<HistoryPack | null> {
    this.writing = this.pending;
    this.pending = { things: [], indexes: [] };
    return encodePacks(this.writing);
  }

  flushed(): void {
    this.writing = { things: [], indexes: [] };
  }
}

function* encodePacks(changes: Changes): Generator<HistoryPack | null, void, undefined> {
  const { indexes } = changes;
  const writer = new ByteWriter();
  for (let from = 0; from < indexes.length;) {
    let to = Math.min(indexes.length, from + packEvents);
    // an entry's events stay together, so that no index is in two packs
    while (indexes[to] !== undefined && indexes[to] === indexes[to - 1]) to++;
    const numbers = new Map<string, number>();
    writer.clear();
    for (let at = from; at < to; at += packEvents) {
      if (at > from) yield null;
      packHistory(changes, { from, at, to: Math.min(to, at + packEvents) }, numbers, writer);
    }
    yield { first: indexes[from] as number, bytes: writer.copy(), more: to < indexes.length };
    from = to;
  }
}

/** A pack holds this many events, plus the rest of the last event's entry. */
const packEvents = 4_096;

/**
 * Encodes the events from position `at` up to `to`, as part of the pack that begins at position `from`. Each event is two varints. The
 * first is its thing's number in the pack; a new thing gets the next free number, followed by the length and UTF-8 of "noun/id". The second
 * is the distance of its entry's index from the one before, which is 0 for the pack's first event.
 */
function packHistory(
  { things, indexes }: Changes,
  { from, at, to }: { readonly from: number; readonly at: number; readonly to: number },
  numbers: Map<string, number>,
  writer: ByteWriter,
): void {
  let previous = indexes[Math.max(from, at - 1)] as number;
  for (let i = at; i < to; i++) {
    const thing = things[i] as string;
    const index = indexes[i] as number;
    const known = numbers.get(thing);
    writer.number(known ?? numbers.size);
    if (known === undefined) {
      numbers.set(thing, numbers.size);
      writer.text(thing);
    }
    writer.number(index - previous);
    previous = index;
  }
}

/** The indexes of the entries about `thing` (UTF-8 of "noun/id") in a pack, ascending, each once. Throws RangeError on a cut pack. */
export function indexesIn(first: number, bytes: Uint8Array, thing: Uint8Array): number[] {
  const reader = new ByteReader(bytes);
  const found: number[] = [];
  /** Packs of earlier builds have more than one number for a thing that was removed and made again between two flushes. */
  const wanted = new Set<number>();
  let things = 0;
  let index = first;
  while (!reader.done) {
    const number = reader.number();
    if (number === things) {
      const length = reader.number();
      const at = reader.skipTo(reader.at + length);
      if (sameBytes(bytes, at, length, thing)) wanted.add(number);
      things++;
    }
    index += reader.number();
    if (wanted.has(number) && found.at(-1) !== index) found.push(index);
  }
  return found;
}

/** Visits each thing of a pack, with the place of its UTF-8 "noun/id". Throws RangeError on a cut pack. */
export function walkThings(bytes: Uint8Array, visit: (start: number, end: number) => void): void {
  const reader = new ByteReader(bytes);
  let things = 0;
  while (!reader.done) {
    if (reader.number() === things) {
      const length = reader.number();
      const start = reader.skipTo(reader.at + length);
      visit(start, start + length);
      things++;
    }
    // The distance of the event's index.
    reader.number();
  }
}

function sameBytes(bytes: Uint8Array, at: number, length: number, other: Uint8Array): boolean {
  if (length !== other.length) return false;
  for (let i = length - 1; i >= 0; i--) if (bytes[at + i] !== other[i]) return false;
  return true;
}
