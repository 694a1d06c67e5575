/**
 * Merges several packs into one. Compressed objects and deltas are copied byte for byte, so a pack of a million objects costs only its I/O.
 * New deltas are made only where the caller asks, of an older version against a newer one.
 *
 * A `position` counts the objects of a source pack, and a `number` those of the new pack. Both start at 0, and -1 means none.
 */
import { deflated, inflated } from "./compress.ts";
import { applyDelta, makeDelta } from "./delta.ts";
import { type GitObject, ObjectDamaged, hashObject, type Oid } from "./object.ts";
import { OidTable } from "./oid-table.ts";
import type { PackBuilder } from "./pack-builder.ts";
import type { PackSource, StoredEntry } from "./pack-source.ts";
import { kindCodes } from "./pack-format.ts";
import type { Repository } from "./repository.ts";
import type { Steps } from "./steps.ts";

/** Git's own limit: a longer chain makes its last object slow to read. */
export const chainMax = 50;
/** Larger objects get no new delta: computing it would block the event loop. */
const deltaBytesMax = 128 * 1024;
/** For the LRU cache of contents: each version is compared with the one before it and the one after it. */
const cacheBytesMax = 24 * 1024 * 1024;
const compressionLevel = 6;
/** Loops over cheap objects ask after this many whether it is time to yield to the event loop. */
const clockCheckEvery = 256;

/** An object's pack, and in `place` its position there. */
export interface Place {
  readonly source: PackSource;
  readonly place: number;
}

export interface RepackParts {
  readonly repository: Repository;
  /** An object that is in several is taken from the first. Put the largest last: the others are indexed in memory. */
  readonly sources: readonly PackSource[];
  readonly builder: PackBuilder;
  readonly steps: Steps;
  /** Filters objects by their binary id. Default: all. */
  readonly wanted?: (name: Uint8Array) => boolean;
}

export class Repack {
  private readonly parts: RepackParts;
  private readonly builder: PackBuilder;
  private readonly steps: Steps;
  /** One index over all sources but the last. The two arrays give each entry's source and position. */
  private readonly index: OidTable;
  private readonly indexedSources: Uint16Array;
  private readonly indexedPositions: Uint32Array;
  private readonly cache = new Map<Oid, GitObject>();
  private cachedBytes = 0;

  private constructor(parts: RepackParts) {
    this.parts = parts;
    this.builder = parts.builder;
    this.steps = parts.steps;
    const count = parts.sources.slice(0, -1).reduce((sum, source) => sum + source.count, 0);
    this.index = new OidTable(count);
    this.indexedSources = new Uint16Array(count);
    this.indexedPositions = new Uint32Array(count);
  }

  /** Makes a repack of these sources, and indexes all but the last. */
  static async over(parts: RepackParts): Promise<Repack> {
    const repack = new Repack(parts);
    const { index, indexedSources, indexedPositions, steps } = repack;
    for (const [i, source] of parts.sources.slice(0, -1).entries()) {
      for (let position = 0; position < source.count; position++) {
        const { size } = index;
        // Only an id that is new to the index gets the entry `size`, so the first source that has an object wins.
        if (index.add(source.nameAt(position)) === size) {
          indexedSources[size] = i;
          indexedPositions[size] = position;
        }
        if (position % clockCheckEvery === 0 && steps.due) await steps.rest();
      }
    }
    return repack;
  }

  /** Null when it is in no source. */
  placeOf(oid: Oid): Place | null {
    const { sources } = this.parts;
    const entry = this.index.findOid(oid);
    const source = entry < 0 ? sources.at(-1) : sources[this.indexedSources[entry] as number];
    const position = entry < 0 ? (source?.placeOf(oid) ?? -1) : (this.indexedPositions[entry] as number);
    return source === undefined || position < 0 ? null : { source, place: position };
  }

  /** Copies the source's wanted objects that the new pack lacks, in the source's order. */
  async copyAll(source: PackSource): Promise<void> {
    const { wanted = () => true } = this.parts;
    for (let position = 0; position < source.count; position++) {
      const id = source.nameAt(position);
      if (this.builder.find(id) < 0 && wanted(id)) {
        // Most objects are in the read-ahead buffer and follow their base. An await for each would cost more than the copy.
        const entry = source.peek(position);
        if (entry === null || !this.copyBuffered(source, position, id, entry)) await this.copy({ source, place: position });
        else if (this.builder.full) await this.builder.flush();
      }
      if (position % clockCheckEvery === 0 && this.steps.due) await this.steps.rest();
    }
  }

  /** Reads an object from a source or else from the repository, and verifies its hash. Rejects with {@link ObjectDamaged}. */
  async content(oid: Oid): Promise<GitObject> {
    const known = this.cache.get(oid);
    if (known !== undefined) {
      // Moves it to the end of the map, which is evicted last.
      this.cache.delete(oid);
      this.cache.set(oid, known);
      return known;
    }
    const at = this.placeOf(oid);
    const object = at === null ? await this.parts.repository.read(oid) : await this.readFromSource(at);
    if (at !== null && hashObject(object) !== oid) throw new ObjectDamaged(`object ${oid} in ${at.source.name} is altered`);
    this.addToCache(oid, object);
    return object;
  }

  /** Copies the object, after the wanted bases of its delta chain. Returns its number. */
  async copy({ source, place: position }: Place): Promise<number> {
    const { wanted = () => true } = this.parts;
    // Walks from the object to its bases, until one is copied already or is not wanted. `number` is then that base's, or -1.
    const chain: number[] = [];
    let number = -1;
    for (let at = position; at >= 0; at = source.baseOf(at)) {
      const id = source.nameAt(at);
      number = this.builder.find(id);
      if (number >= 0 || (at !== position && !wanted(id))) break;
      chain.push(at);
      if (chain.length > source.count) throw new ObjectDamaged(`a chain of deltas in ${source.name} has no end`);
    }
    for (const at of chain.toReversed()) {
      number = await this.copyOne(source, at, number);
      if (this.builder.full) await this.builder.flush();
      if (this.steps.due) await this.steps.rest();
    }
    return number;
  }

  /**
   * Copies the newer object, and writes the older one as a delta of it. Leaves the older one to {@link copy} if either is in no source,
   * if it is a delta already, if a delta would save nothing, or if the chain would grow too long.
   */
  async makeDelta(older: Oid, newer: Oid): Promise<void> {
    const from = this.placeOf(older);
    const base = this.placeOf(newer);
    if (from === null || base === null || from.source.baseOf(from.place) >= 0) return;
    const id = from.source.nameAt(from.place);
    if (this.builder.find(id) >= 0) return;
    const number = await this.copy(base);
    // The older object may be a base of the newer one, and so have been copied with it.
    if (this.builder.find(id) >= 0) return;
    if (this.builder.depthOf(number) + 1 + from.source.heightOf(from.place) > chainMax) return;
    const target = await this.content(older);
    const source = await this.content(newer);
    if (target.kind !== source.kind || Math.max(target.bytes.length, source.bytes.length) > deltaBytesMax) return;
    const delta = makeDelta(source.bytes, target.bytes);
    if (delta.length >= target.bytes.length) return;
    const compressed = deflated(delta, compressionLevel);
    const whole = await from.source.read(from.place);
    if (compressed.length >= whole.compressed.length) return;
    this.builder.putDelta(id, number, delta.length, compressed);
    if (this.builder.full) await this.builder.flush();
    if (this.steps.due) await this.steps.rest();
  }

  /** `base`: the number of its delta base. A delta is written whole if its base is left out or its chain is full. */
  private async copyOne(source: PackSource, position: number, base: number): Promise<number> {
    const id = source.nameAt(position);
    const isDelta = source.baseOf(position) >= 0;
    if (isDelta && (base < 0 || this.builder.depthOf(base) >= chainMax)) {
      const { kind, bytes } = await this.content(id.toString("hex"));
      return this.builder.put(id, kindCodes[kind], bytes.length, deflated(bytes, compressionLevel));
    }
    return this.put(id, base, await source.read(position));
  }

  /** The synchronous fast path. False for a delta whose base is not copied yet, or whose chain is full. */
  private copyBuffered(source: PackSource, position: number, id: Buffer, entry: StoredEntry): boolean {
    const base = source.baseOf(position);
    const number = base < 0 ? -1 : this.builder.find(source.nameAt(base));
    if (base >= 0 && (number < 0 || this.builder.depthOf(number) >= chainMax)) return false;
    this.put(id, number, entry);
    return true;
  }

  private put(id: Buffer, base: number, { head, compressed }: StoredEntry): number {
    if (base < 0) return this.builder.put(id, head.code, head.length, compressed);
    return this.builder.putDelta(id, base, head.length, compressed);
  }

  private async readFromSource({ source, place: position }: Place): Promise<GitObject> {
    if (source.baseOf(position) < 0) return source.whole(position);
    const { head, compressed } = await source.read(position);
    const delta = inflated(compressed, head.length, source.name);
    const base = await this.content(source.nameAt(source.baseOf(position)).toString("hex"));
    return { kind: base.kind, bytes: applyDelta(base.bytes, delta) };
  }

  private addToCache(oid: Oid, object: GitObject): void {
    this.cache.set(oid, object);
    this.cachedBytes += object.bytes.length;
    for (const [oldest, { bytes }] of this.cache) {
      if (this.cachedBytes <= cacheBytesMax) break;
      this.cache.delete(oldest);
      this.cachedBytes -= bytes.length;
    }
  }
}
