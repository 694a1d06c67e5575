import { IndexedWorld } from "./indexed-world.ts";
import { RowIndexes } from "./row-indexes.ts";
import { tableName, type Stored, type Table } from "./world.ts";

/** Rows in Maps, put there by the caller. Throws on a noun that it was not made with. */
export class MemoryWorld extends IndexedWorld {
  readonly #rows: ReadonlyMap<string, Map<string, Stored>>;

  constructor(tables: readonly Table[]) {
    super(new RowIndexes(tables));
    this.#rows = new Map(tables.map(({ name }) => [name, new Map<string, Stored>()]));
  }

  get<R = unknown>(table: Table<R> | string, id: string): Stored<R> | undefined {
    return this.#of(table).get(id) as Stored<R> | undefined;
  }

  all<R = unknown>(table: Table<R> | string): Iterable<Stored<R>> {
    return this.#of(table).values() as Iterable<Stored<R>>;
  }

  count(table: Table<never> | string): number {
    return this.#of(table).size;
  }

  put<R>(table: Table<R> | string, stored: Stored<R>): void {
    this.indexes.change(tableName(table), stored.id, this.get(table, stored.id), stored);
    this.#of(table).set(stored.id, stored);
  }

  delete(table: Table<never> | string, id: string): void {
    this.indexes.change(tableName(table), id, this.get(table, id), undefined);
    this.#of(table).delete(id);
  }

  #of(table: Table<never> | string): Map<string, Stored> {
    const found = this.#rows.get(tableName(table));
    if (found === undefined) throw new Error(`there is no noun ${tableName(table)}`);
    return found;
  }
}
