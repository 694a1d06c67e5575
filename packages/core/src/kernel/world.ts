/** The world: all rows at an index. Readers get rows; only the store writes them. */

/** One thing's current state. `version` starts at 1 and grows by one with each event of the thing; `index`/`at` are of the last one. */
export interface Stored<R = unknown> {
  readonly id: string;
  readonly version: number;
  readonly index: number;
  readonly at: number;
  readonly row: R;
}

/**
 * A noun as its readers see it. Its state.ts exports one and its Noun spreads it, so rules need not import the whole noun.
 * Both kinds of function are pure, and accept every row that any release has stored.
 */
export interface Table<R = unknown, I extends string = string> {
  readonly name: string;
  /** For each index, the keys under which a row is found. */
  readonly indexes?: Readonly<Record<I, (row: R, id: string) => readonly string[]>>;
  /** When the row needs attention: cluster time, Unix milliseconds. Null: never. */
  readonly due?: (row: R) => number | null;
}

/** A thing and its due time. */
export interface Due {
  readonly noun: string;
  readonly id: string;
  readonly at: number;
}

/** A noun is given as its table, which types the rows, or by its name. */
export interface World {
  get<R = unknown>(table: Table<R> | string, id: string): Stored<R> | undefined;
  /** In no order that means anything, and not the same on every member: sort before anything that must be equal on every member. */
  all<R = unknown>(table: Table<R> | string): Iterable<Stored<R>>;
  count(table: Table<never> | string): number;
  /** The rows that have this key in the index, ascending by id. Throws on an index that the registered noun does not declare. */
  by<R = unknown, I extends string = string>(table: Table<R, I> | string, index: NoInfer<I>, key: string): readonly Stored<R>[];
  /** How many {@link by} would return, without reading them. */
  countBy<I extends string = string>(table: Table<never, I> | string, index: NoInfer<I>, key: string): number;
  /** The first `limit` things of all nouns that are due at `now` or before, ordered by time, noun and id. */
  due(now: number, limit?: number): readonly Due[];
  /** The earliest due time, or the earliest that is later than `after`; null when there is none. */
  nextDue(after?: number): number | null;
  /** Bytes of the noun's rows at this member's last flush, where the world has a disk. For quotas; never for what is applied. */
  storedBytes?(table: Table<never> | string): number;
}

export const tableName = (table: Table<never> | string): string => (typeof table === "string" ? table : table.name);

/** Reads whichever world is current. A plain object, so it can be spread. */
export const forwardingWorld = (current: () => World): World => ({
  get: (table, id) => current().get(table, id),
  all: (table) => current().all(table),
  count: (table) => current().count(table),
  by: (table, index, key) => current().by(table, index, key),
  countBy: (table, index, key) => current().countBy(table, index, key),
  due: (now, limit) => current().due(now, limit),
  nextDue: (after) => current().nextDue(after),
  storedBytes: (table) => current().storedBytes?.(table) ?? 0,
});
