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
 * Its functions are pure, and accept every row that any release has stored.
 */
export interface Table<R = unknown, I extends string = string> {
  readonly name: string;
  /** For each index, the keys under which a row is found. */
  readonly indexes?: Readonly<Record<I, (row: R, id: string) => readonly string[]>>;
  /** For some of the indexes, whole numbers that are added up over the rows of each key. */
  readonly sums?: Readonly<Partial<Record<I, (row: R) => Sums>>>;
  /** When the row needs attention: cluster time, Unix milliseconds. Null: never. */
  readonly due?: (row: R) => number | null;
  /** For a row that changes often: true if no rule decides differently after this change, so that its readers need no new review. */
  readonly isRoutineChange?: (before: R, after: R) => boolean;
}

export type RowOf<T> = T extends Table<infer R> ? R : never;

/** By name. A sum of 0 may be missing. */
export type Sums = Readonly<Record<string, number>>;

/** `a` plus `times` × `b`. */
export function addSums(a: Sums, b: Sums, times = 1): Sums {
  const sums = { ...a };
  for (const name in b) sums[name] = (sums[name] ?? 0) + times * (b[name] ?? 0);
  return sums;
}

/** A thing and its due time. */
export interface Due {
  readonly noun: string;
  readonly id: string;
  readonly at: number;
}

export type TableName = string & { readonly isTableName: true };

/** For generic code that has a noun's name from data. Rules import the table, so that the compiler checks rows and indexes. */
export const byName = (name: string): TableName => name as TableName;

/** A noun is given as its table, which types the rows and the indexes. */
export interface World {
  get<R = unknown>(table: Table<R> | TableName, id: string): Stored<R> | undefined;
  /** In no order that means anything, and not the same on every member: sort before anything that must be equal on every member. */
  all<R = unknown>(table: Table<R> | TableName): Iterable<Stored<R>>;
  count(table: Table<never> | TableName): number;
  /** The rows that have this key in the index, ascending by id. Throws on an index that the registered noun does not declare. */
  by<R = unknown, I extends string = string>(
    table: Table<R, I> | TableName,
    index: NoInfer<I>,
    key: string,
  ): readonly Stored<R>[];
  /** How many {@link by} would return, without reading them. */
  countBy<I extends string = string>(table: Table<never, I> | TableName, index: NoInfer<I>, key: string): number;
  /** The table's `sums` over the rows that {@link by} would return, without reading them. */
  sumBy<I extends string = string>(table: Table<never, I> | TableName, index: NoInfer<I>, key: string): Sums;
  /** The first `limit` things of all nouns that are due at `now` or before, ordered by time, noun and id. */
  due(now: number, limit?: number): readonly Due[];
  /** The earliest due time, or the earliest that is later than `after`; null when there is none. */
  nextDue(after?: number): number | null;
  /** Bytes of the noun's rows as this member encoded them last, where the world has a disk. For quotas; never for what is applied. */
  storedBytes?(table: Table<never> | TableName): number;
  /** Present if this world shows only the rows of some applications (workloads/scope/confined-world.ts). */
  readonly confinement?: Confinement;
}

export interface Confinement {
  /** For what would come out wrong without the hidden rows. None of them may reach the reader. */
  readonly whole: World;
  /** Whether the thing belongs to one of the applications. */
  owns(noun: string, id: string): boolean;
}

export const tableName = (table: Table<never> | string): TableName => byName(typeof table === "string" ? table : table.name);

/** Reads whichever world is current. A plain object, so it can be spread. */
export const forwardingWorld = (current: () => World): World => ({
  get: (table, id) => current().get(table, id),
  all: (table) => current().all(table),
  count: (table) => current().count(table),
  by: (table, index, key) => current().by(table, index, key),
  countBy: (table, index, key) => current().countBy(table, index, key),
  sumBy: (table, index, key) => current().sumBy(table, index, key),
  due: (now, limit) => current().due(now, limit),
  nextDue: (after) => current().nextDue(after),
  storedBytes: (table) => current().storedBytes?.(table) ?? 0,
});
