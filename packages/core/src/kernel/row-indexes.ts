/** The indexes and due times of a set of rows. Every world keeps them with this class; they are derived, and never stored. */
import { byText } from "./sort-steps.ts";
import { SortedSet } from "./sorted-set.ts";
import { addSums, type Due, type Stored, type Sums, type Table } from "./world.ts";

interface Index {
  readonly keysOf: (row: unknown, id: string) => readonly string[];
  /** The ids under each key. A key whose set becomes empty is removed. */
  readonly ids: Map<string, SortedSet<string>>;
  readonly sumsOf: ((row: unknown) => Sums) | undefined;
  readonly sums: Map<string, Sums>;
}

interface Indexed {
  readonly indexes: ReadonlyMap<string, Index>;
  readonly due: Table["due"];
}

const isIndexed = (table: Table): boolean => table.indexes !== undefined || table.due !== undefined;

export const compareDue = (a: Due, b: Due): number => a.at - b.at || byText(a.noun, b.noun) || byText(a.id, b.id);

export class RowIndexes {
  readonly #nouns = new Map<string, Indexed>();
  readonly #due = new SortedSet(compareDue);

  constructor(tables: readonly Table[]) {
    for (const { name, indexes = {}, sums, due } of tables.filter(isIndexed)) {
      const named = Object.entries(indexes).map(([index, keysOf]): [string, Index] => [
        index,
        { keysOf, ids: new Map(), sumsOf: sums?.[index], sums: new Map() },
      ]);
      this.#nouns.set(name, { indexes: new Map(named), due });
    }
  }

  /** Whether the noun declares an index or due times. */
  covers(noun: string): boolean {
    return this.#nouns.has(noun);
  }

  /** Records a change of one thing. `before` must be the `after` of the last call for it. Undefined means that the thing is not there. */
  change(noun: string, id: string, before: Stored | undefined, after: Stored | undefined): void {
    const indexed = this.#nouns.get(noun);
    if (indexed === undefined || before === after) return;
    for (const index of indexed.indexes.values()) {
      // `reindex` must come first: `addUp` reads from the ids whether a key still has rows.
      const hasMoved = reindex(index, id, before, after);
      if (index.sumsOf === undefined || (!hasMoved && haveSameSums(index.sumsOf, before, after))) continue;
      addUp(index, id, before, -1);
      addUp(index, id, after, 1);
    }
    const was = dueTime(indexed, before);
    const at = dueTime(indexed, after);
    if (was === at) return;
    if (was !== null) this.#due.delete({ noun, id, at: was });
    if (at !== null) this.#due.add({ noun, id, at });
  }

  /** Ascending. */
  ids(noun: string, index: string, key: string): readonly string[] {
    return this.#index(noun, index).ids.get(key)?.toArray() ?? [];
  }

  count(noun: string, index: string, key: string): number {
    return this.#index(noun, index).ids.get(key)?.size ?? 0;
  }

  sums(noun: string, index: string, key: string): Sums {
    return this.#index(noun, index).sums.get(key) ?? {};
  }

  due(now: number, limit = Number.POSITIVE_INFINITY): readonly Due[] {
    const found: Due[] = [];
    for (const due of this.#due) {
      if (due.at > now || found.length >= limit) break;
      found.push(due);
    }
    return found;
  }

  /** The earliest due time that is later than `after`, or null. */
  nextDue(after = Number.NEGATIVE_INFINITY): number | null {
    return this.#due.first(({ at }) => at > after)?.at ?? null;
  }

  #index(noun: string, name: string): Index {
    const index = this.#nouns.get(noun)?.indexes.get(name);
    if (index === undefined) throw new Error(`noun ${noun} has no index ${name}`);
    return index;
  }
}

/** Returns whether the keys have changed. */
function reindex({ keysOf, ids }: Index, id: string, before: Stored | undefined, after: Stored | undefined): boolean {
  const oldKeys = before === undefined ? noKeys : keysOf(before.row, id);
  const newKeys = after === undefined ? noKeys : keysOf(after.row, id);
  if (areSameKeys(oldKeys, newKeys)) return false;
  for (const key of oldKeys) {
    const found = ids.get(key);
    found?.delete(id);
    if (found?.size === 0) ids.delete(key);
  }
  for (const key of newKeys) {
    let found = ids.get(key);
    if (found === undefined) ids.set(key, (found = new SortedSet(byText)));
    found.add(id);
  }
  return true;
}

const noKeys: readonly string[] = [];

/** It runs for each index at each change of a row, so it makes no closure. */
function areSameKeys(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Most changes of a row are receipts, which keep the very object that holds its numbers. */
const haveSameSums = (sumsOf: (row: unknown) => Sums, before: Stored | undefined, after: Stored | undefined): boolean =>
  before !== undefined && after !== undefined && sumsOf(before.row) === sumsOf(after.row);

/** Adds a row's numbers to the sums of its keys, or subtracts them with `times` = -1. A key without rows loses its sums. */
function addUp({ keysOf, ids, sumsOf, sums }: Index, id: string, stored: Stored | undefined, times: 1 | -1): void {
  if (sumsOf === undefined || stored === undefined) return;
  for (const key of new Set(keysOf(stored.row, id))) {
    if (ids.has(key)) sums.set(key, addSums(sums.get(key) ?? {}, sumsOf(stored.row), times));
    else sums.delete(key);
  }
}

/** A time that is not finite counts as none: NaN has no place in an order, and would hide the times of other rows. */
function dueTime({ due }: Indexed, stored: Stored | undefined): number | null {
  const at = stored === undefined || due === undefined ? null : due(stored.row);
  return Number.isFinite(at) ? at : null;
}
