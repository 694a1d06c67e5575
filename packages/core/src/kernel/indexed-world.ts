import type { RowIndexes } from "./row-indexes.ts";
import { tableName, type Due, type Stored, type Sums, type Table, type World } from "./world.ts";

/** A world that holds its rows itself, and reports every change of one to {@link indexes}. */
export abstract class IndexedWorld implements World {
  protected readonly indexes: RowIndexes;

  constructor(indexes: RowIndexes) {
    this.indexes = indexes;
  }

  abstract get<R = unknown>(table: Table<R> | string, id: string): Stored<R> | undefined;
  abstract all<R = unknown>(table: Table<R> | string): Iterable<Stored<R>>;
  abstract count(table: Table<never> | string): number;

  by<R = unknown>(table: Table<R> | string, index: string, key: string): readonly Stored<R>[] {
    return this.indexes.ids(tableName(table), index, key).map((id) => this.get(table, id) as Stored<R>);
  }

  countBy(table: Table<never> | string, index: string, key: string): number {
    return this.indexes.count(tableName(table), index, key);
  }

  sumBy(table: Table<never> | string, index: string, key: string): Sums {
    return this.indexes.sums(tableName(table), index, key);
  }

  due(now: number, limit?: number): readonly Due[] {
    return this.indexes.due(now, limit);
  }

  nextDue(after?: number): number | null {
    return this.indexes.nextDue(after);
  }
}
