/**
 * The in-memory index and cache of the Raft log's blocks (block.ts). The floor is the last entry that was compacted away. The chain is a
 * running CRC over all entries: a block's `seed` is its value before the block, and `chain` its value after.
 */
import type { Entry, EntryId, Index, LogView, Term } from "@aether/raft/internal/types";
import { type Block, chainWithin, decodeEntries, encodeBlock, readHead, walkEntries } from "./block.ts";
import { BlockList, type Known } from "./block-list.ts";
import { LogDamaged } from "./errors.ts";
import { blockKey, type Floor } from "./keys.ts";
import type { KeyValue } from "./ports.ts";
import { TermTable } from "./terms.ts";

/**
 * The log as memory knows it: terms, the first index of every block, and the newest blocks themselves. Entries handed
 * out are views of the log's own copy of their bytes; older ones are read back and verified each time (invariant A13 of packages/raft/README.md).
 */
export class Blocks implements LogView {
  readonly #keyValue: KeyValue;
  readonly #cacheBytes: number;
  readonly #onDamage: (e: LogDamaged) => void;
  readonly #terms = new TermTable();
  readonly #known = new BlockList();
  #floor: Floor;
  #last: EntryId;
  #chain: number;
  #bytes = 0;
  /** The newest blocks of `#known`, by their first index; together they have `#heldBytes`. */
  readonly #held = new Map<Index, Block>();
  #heldBytes = 0;
  /**
   * The last block that was read, so that a reader going forward in small steps decodes it once. Other blocks are held as bytes only:
   * an object for each of their entries would outlive V8's young generation.
   */
  #recent: { readonly first: Index; readonly entries: readonly Entry[] } | null = null;

  constructor(keyValue: KeyValue, floor: Floor, cacheBytes: number, onDamage: (e: LogDamaged) => void) {
    this.#keyValue = keyValue;
    this.#cacheBytes = cacheBytes;
    this.#onDamage = onDamage;
    this.#floor = floor;
    this.#last = floor.id;
    this.#chain = floor.chain;
    this.#terms.extend(floor.id.index, floor.id.term);
  }

  first(): Index {
    return this.#floor.id.index + 1;
  }

  last(): EntryId {
    return this.#last;
  }

  get floor(): Floor {
    return this.#floor;
  }

  /** The running CRC at the last entry. */
  get chain(): number {
    return this.#chain;
  }

  /** Bytes of all stored blocks. */
  get bytes(): number {
    return this.#bytes;
  }

  firstWithin(bytes: number): Index {
    let first = this.first();
    let left = this.#bytes;
    for (let at = 0; left > bytes; at++) {
      const known = this.#known.get(at);
      left -= known.bytes;
      first = known.last + 1;
    }
    return first;
  }

  term(i: Index): Term | "compacted" | "beyond" {
    if (i > this.#last.index) return "beyond";
    return i < this.#floor.id.index ? "compacted" : this.#terms.at(i);
  }

  /** As LogView says; `hi` past the end means up to the end. Throws {@link LogDamaged}. */
  read(lo: Index, hi: Index, maxBytes: number): readonly Entry[] | "compacted" {
    if (lo < this.first()) return "compacted";
    const end = Math.min(hi, this.#last.index + 1);
    const found: Entry[] = [];
    let bytes = 0;
    for (let at = this.#known.find(lo), index = lo; index < end; at++) {
      const known = this.#known.get(at);
      const entries = this.#entriesOf(known);
      for (let i = index - known.first; i < entries.length && index < end; i++, index++) {
        const entry = entries[i] as Entry;
        bytes += entry.data.length;
        if (bytes > maxBytes && found.length > 0) return found;
        found.push(entry);
      }
    }
    return found;
  }

  /** The running CRC at an index of the log, from the floor to the last entry. */
  chainAt(index: Index): number {
    if (index === this.#last.index) return this.#chain;
    if (index === this.#floor.id.index) return this.#floor.chain;
    const known = this.#known.get(this.#known.find(index));
    return index === known.last ? known.chain : chainWithin(this.#load(known), index - known.first + 1);
  }

  /** Adds a block that is on disk and follows the last entry (or, the very first, one that reaches past the floor). */
  add(block: Block): void {
    this.#noteTerms(block);
    this.#put(block);
  }

  /**
   * The same for the blocks that a start finds, before any {@link add}. Their bytes are not held: the whole log would pass through the
   * cache, and so into V8's old generation. Throws RangeError on entries that this program cannot read.
   */
  addFound(block: Block): void {
    this.#noteTerms(block);
    this.#list(block);
  }

  #noteTerms(block: Block): void {
    walkEntries(block, (index, term) => {
      if (index > this.#floor.id.index) this.#terms.extend(index, term);
    });
  }

  #list({ head, value }: Block): void {
    const last = head.first + head.count - 1;
    this.#known.push({ first: head.first, last, seed: head.seed, chain: head.chain, bytes: value.length });
    this.#last = { term: head.lastTerm, index: last };
    this.#chain = head.chain;
    this.#bytes += value.length;
  }

  /** Adds the block as the newest, and holds it in memory. The caller sees to it that `#terms` has the terms of its entries. */
  #put(block: Block): void {
    this.#list(block);
    this.#held.set(block.head.first, block);
    this.#heldBytes += block.value.length;
    while (this.#heldBytes > this.#cacheBytes && this.#held.size > 1)
      this.#evict(this.#known.get(this.#known.length - this.#held.size));
  }

  /**
   * Forgets everything above `keep` and gives the database changes that make it so: the keys to delete and, when `keep`
   * lies inside a block, that block cut short. The cut block is held, so nothing here reads what is about to change.
   */
  cutAfter(keep: Index): { readonly deleted: Buffer[]; readonly cut: Block | null } {
    const deleted: Buffer[] = [];
    let cut: Block | null = null;
    if (keep >= this.#last.index) return { deleted, cut };
    const chain = this.chainAt(keep);
    for (let known = this.#known.newest(); known !== undefined && known.last > keep; known = this.#known.newest()) {
      const block = known.first <= keep ? this.#shorten(known, keep) : null;
      this.#known.dropNewest();
      this.#forget(known);
      if (block === null) deleted.push(blockKey(known.first));
      else {
        this.#put(block);
        cut = block;
      }
    }
    this.#last = { term: this.#terms.at(keep), index: keep };
    this.#chain = chain;
    this.#terms.cutAfter(keep);
    return { deleted, cut };
  }

  /** Moves the floor up to an entry of the log and forgets the blocks wholly at or below it; gives their keys, oldest first. */
  raiseFloor(index: Index): Buffer[] {
    const floor: Floor = { id: { index, term: this.#terms.at(index) }, chain: this.chainAt(index) };
    const gone = this.#known.takeOldest(this.#known.find(index + 1));
    for (const known of gone) this.#forget(known);
    this.#terms.cutBefore(index);
    this.#floor = floor;
    return gone.map((known) => blockKey(known.first));
  }

  /** Forgets the whole log: it is empty after `id`. Gives the keys of all blocks, oldest first. */
  startAfter(id: EntryId): Buffer[] {
    const gone = this.#known.takeOldest(this.#known.length);
    for (const known of gone) this.#forget(known);
    this.#terms.reset(id.index, id.term);
    this.#floor = { id, chain: 0 };
    this.#last = id;
    this.#chain = 0;
    return gone.map((known) => blockKey(known.first));
  }

  #shorten(known: Known, keep: Index): Block {
    const whole = this.#load(known);
    const entries = decodeEntries(whole).slice(0, keep - known.first + 1);
    const prev = { term: whole.head.prevTerm, index: known.first - 1 };
    return encodeBlock(entries, 0, entries.length, prev, known.seed);
  }

  /** For a block that has left the list. Another one may come to begin at the same index. */
  #forget(known: Known): void {
    this.#bytes -= known.bytes;
    this.#evict(known);
    if (this.#recent?.first === known.first) this.#recent = null;
  }

  /** Lets go of the block's bytes; it stays readable from disk. */
  #evict({ first, bytes }: Known): void {
    if (this.#held.delete(first)) this.#heldBytes -= bytes;
  }

  #entriesOf(known: Known): readonly Entry[] {
    if (this.#recent?.first === known.first) return this.#recent.entries;
    const entries = decodeEntries(this.#load(known));
    this.#recent = { first: known.first, entries };
    return entries;
  }

  /** The block from memory, or else from disk. One that is not as it was written is reported to `onDamage`, and throws {@link LogDamaged}. */
  #load(known: Known): Block {
    const held = this.#held.get(known.first);
    if (held !== undefined) return held;
    const stored = this.#stored(known.first);
    const block = stored === undefined ? { detail: "it is gone" } : readHead(stored);
    if ("detail" in block) return this.#damaged(known, block.detail);
    const { head } = block;
    const same = head.first === known.first && head.seed === known.seed && head.chain === known.chain;
    return same && head.first + head.count - 1 === known.last
      ? block
      : this.#damaged(known, "it is another block than the one written");
  }

  #stored(first: Index): Uint8Array | undefined {
    try {
      return this.#keyValue.getSync(blockKey(first));
    } catch (cause) {
      throw this.#damage(`block ${first} of the log cannot be read`, cause);
    }
  }

  #damaged(known: Known, detail: string): never {
    throw this.#damage(
      `block ${known.first} of the log (entries ${known.first} to ${known.last}) no longer reads back: ${detail}`,
    );
  }

  #damage(message: string, cause?: unknown): LogDamaged {
    const damage = new LogDamaged(message, { cause });
    this.#onDamage(damage);
    return damage;
  }
}
