/**
 * The list of packs on disk. A pack is one database value with a run of answers, history or chain digests (state-db.ts), and is listed by
 * its first seq or index and its CRC. Each ends where the next begins, so the list alone tells which can be deleted.
 */
import { invariant } from "@aether/raft/internal/errors";
import { ThingFilter } from "./thing-filter.ts";

export interface Packed {
  readonly first: number;
  readonly crc: number;
}

/** Consecutive packs, at least one. */
export interface PackRun {
  readonly packs: readonly Packed[];
  /** Where the next run begins. Undefined for the newest. */
  readonly end: number | undefined;
}

export const packsPerRun = 1_024;

export class PackList {
  /** How many packs were taken away. Runs count from the first pack ever, so that their bounds do not move. */
  private taken = 0;
  /** By the number of the run. */
  private readonly filters = new Map<number, ThingFilter>();
  private firsts: number[] = [];
  private crcs: number[] = [];

  get size(): number {
    return this.firsts.length;
  }

  add(first: number, crc: number): void {
    invariant(first > (this.firsts.at(-1) ?? -1), "packs of a kind come in order");
    this.firsts.push(first);
    this.crcs.push(crc);
  }

  /** Notes the things of the pack of history that was added last. */
  noteThings(pack: Uint8Array): void {
    const number = Math.floor((this.taken + this.size - 1) / packsPerRun);
    const filter = this.filters.get(number) ?? new ThingFilter();
    this.filters.set(number, filter);
    filter.addPack(pack);
  }

  /** All of them, or those between two positions, lowest first. */
  all(from = 0, to = this.size): readonly Packed[] {
    return this.firsts.slice(from, to).map((first, i) => ({ first, crc: this.crcs[from + i] as number }));
  }

  /** The packs from the one that holds `at` on, without the finished runs that are known to lack the thing. */
  runsWith(thing: Uint8Array, at: number): readonly PackRun[] {
    const runs: PackRun[] = [];
    for (let from = Math.max(0, this.countUpTo(at) - 1); from < this.size;) {
      const number = Math.floor((this.taken + from) / packsPerRun);
      const to = (number + 1) * packsPerRun - this.taken;
      const end = this.firsts[to];
      if (end === undefined || this.filters.get(number)?.mayHave(thing) !== false) runs.push({ packs: this.all(from, to), end });
      from = to;
    }
    return runs;
  }

  /** The newest pack that begins at or below `at`. */
  holding(at: number): Packed | undefined {
    const count = this.countUpTo(at);
    return count === 0 ? undefined : this.all(count - 1, count)[0];
  }

  private countUpTo(at: number): number {
    let low = 0;
    let high = this.firsts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.firsts[middle] as number) <= at) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Takes away at most `max` packs that hold nothing at or above `floor`, lowest first. The newest one stays. */
  takeBelow(floor: number, max: number): readonly Packed[] {
    let count = 0;
    while (count < max && (this.firsts[count + 1] ?? Number.POSITIVE_INFINITY) <= floor) count++;
    if (count === 0) return [];
    const gone = this.all(0, count);
    this.taken += count;
    for (const number of this.filters.keys()) if ((number + 1) * packsPerRun <= this.taken) this.filters.delete(number);
    this.firsts = this.firsts.slice(count);
    this.crcs = this.crcs.slice(count);
    return gone;
  }
}

/** By the letter of their keys: `s` has answers by seq, `h` history by index, `c` chain digests by index. */
export interface Packs {
  readonly s: PackList;
  readonly h: PackList;
  readonly c: PackList;
}

export const noPacks = (): Packs => ({ s: new PackList(), h: new PackList(), c: new PackList() });
