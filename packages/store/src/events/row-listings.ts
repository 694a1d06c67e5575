/**
 * Lists the rows of one noun by id, as they were at one index, while entries go on being applied.
 *
 * The table is a hash table. Its ids are sorted when somebody first asks, and all listings share that order until many things have come
 * or gone. A listing copies on write: it keeps the old row of whatever changes ahead of its cursor.
 */
import { byText, sortSteps } from "@aether/core/internal/kernel/sort-steps";
import type { Stored } from "@aether/core/internal/kernel/world";
import type { Turns } from "../turns.ts";
import type { IdRange, Listing } from "../types.ts";
import type { RowTable } from "./row-table.ts";

/** `sorted` and `added` together hold every id that exists, and may hold some that are gone. */
interface Order {
  readonly sorted: Promise<readonly string[]>;
  readonly added: string[];
  /** Things that were made or removed since. */
  changes: number;
  /** Listings that wait for `sorted`. */
  waiting: number;
}

interface Cursor {
  readonly prefix: string;
  after: string;
  /** Rows as they were when the listing began; undefined for a thing that did not exist. */
  readonly before: Map<string, Stored | undefined>;
}

const changesMax = 4_096;
const stepIds = 512;

export class RowListings {
  private readonly table: RowTable;
  private readonly cursors = new Set<Cursor>();
  private order: Order | null = null;

  constructor(table: RowTable) {
    this.table = table;
  }

  /** To be told of every change of a row. */
  changed(id: string, before: Stored | undefined, after: Stored | undefined): void {
    for (const cursor of this.cursors) {
      if (id > cursor.after && id.startsWith(cursor.prefix) && !cursor.before.has(id)) cursor.before.set(id, before);
    }
    const { order } = this;
    if (order === null || (before === undefined) === (after === undefined)) return;
    if (before === undefined) order.added.push(id);
    if (++order.changes > changesMax && order.waiting === 0) this.order = null;
  }

  /** `applied` is called at the moment that the listing shows, and gives its log index. */
  async open({ prefix = "", after = "" }: IdRange, turns: Turns, applied: () => number): Promise<Listing> {
    const order = (this.order ??= { sorted: turns.run(this.sortIds()), added: [], changes: 0, waiting: 0 });
    order.waiting++;
    const sorted = await order.sorted;
    order.waiting--;
    const index = applied();
    const cursor: Cursor = { prefix, after, before: new Map() };
    this.cursors.add(cursor);
    const added = await turns.run(sortSteps([...order.added], byText));
    return { index, rows: this.rows(cursor, sorted, added), close: () => void this.cursors.delete(cursor) };
  }

  private *sortIds(): Generator<void, string[], undefined> {
    const ids: string[] = [];
    for (const id of this.table.ids()) if (ids.push(id) % stepIds === 0) yield;
    return yield* sortSteps(ids, byText);
  }

  private *rows(cursor: Cursor, sorted: readonly string[], added: readonly string[]): Generator<Stored> {
    for (let s = startIn(sorted, cursor), a = startIn(added, cursor); ;) {
      const one = sorted[s];
      const other = added[a];
      const id = other === undefined || (one !== undefined && one <= other) ? sorted[s++] : added[a++];
      if (id?.startsWith(cursor.prefix) !== true) return;
      if (id === cursor.after) continue;
      const stored = cursor.before.has(id) ? cursor.before.get(id) : this.current(id);
      cursor.before.delete(id);
      cursor.after = id;
      if (stored !== undefined) yield stored;
    }
  }

  private current(id: string): Stored | undefined {
    const row = this.table.find(id);
    return row < 0 ? undefined : this.table.stored(row, id);
  }
}

/** The place of the first id that is not before the cursor's range. */
function startIn(ids: readonly string[], { prefix, after }: Cursor): number {
  let low = 0;
  let high = ids.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const id = ids[middle] as string;
    if (id <= after || id < prefix) low = middle + 1;
    else high = middle;
  }
  return low;
}
