/** Records what each subject of one rule reads, and marks the subjects whose reads a change has outdated (docs/internals/controllers.md). */
import { tableName } from "../world.ts";
import type { Change, ChangeFeed, TableFeed } from "./change-feed.ts";
import { KeyReaders, type Marks } from "./key-readers.ts";
import type { ReadTable, Recorder } from "./recording-world.ts";

interface IndexReaders {
  readonly keysOf: (row: never, id: string) => readonly string[];
  readonly ofRows: KeyReaders;
  readonly ofCounts: KeyReaders;
}

/** The keys of `ofTable`. No id has a space. */
const anyRow = "any row";
const rowCount = "row count";

export class SubjectReads implements Recorder {
  /** The subject that is being reviewed. */
  subject = "";
  /** All rows that were read so far. */
  cost = 0;
  readonly #feed: ChangeFeed;
  readonly #subjectTables: readonly ReadTable[];
  readonly #marks: Marks;
  readonly #tables = new Map<string, TableReaders>();

  /** The ids of `subjectTables` are the subjects, so a new row there is marked although nobody has read it. */
  constructor(feed: ChangeFeed, subjectTables: readonly ReadTable[], marks: Marks) {
    this.#feed = feed;
    this.#subjectTables = subjectTables;
    this.#marks = marks;
    this.reset();
  }

  /** Forgets all reads. The caller must review every subject again. */
  reset(): void {
    this.stop();
    for (const table of this.#subjectTables) this.#readersOf(table).ofRows.isReadByOwnId = true;
  }

  stop(): void {
    for (const readers of this.#tables.values()) readers.stop();
    this.#tables.clear();
  }

  get nouns(): Iterable<string> {
    return this.#tables.keys();
  }

  readRow(table: ReadTable, id: string): void {
    this.cost += 1;
    this.#readersOf(table).ofRows.add(id, this.subject);
  }

  readTable(table: ReadTable, rows: number): void {
    this.cost += rows;
    this.#readersOf(table).ofTable.add(anyRow, this.subject);
  }

  readKey(table: ReadTable, index: string, key: string, rows: number): void {
    this.cost += 1 + rows;
    this.#readersOfIndex(table, index)?.ofRows.add(key, this.subject);
  }

  countedTable(table: ReadTable): void {
    const readers = this.#readersOf(table);
    readers.countedRows ??= readers.feed.size;
    readers.ofTable.add(rowCount, this.subject);
  }

  countedKey(table: ReadTable, index: string, key: string): void {
    this.#readersOfIndex(table, index)?.ofCounts.add(key, this.subject);
  }

  #readersOf(table: ReadTable): TableReaders {
    const known = this.#tables.get(tableName(table));
    if (known !== undefined) return known;
    const readers = new TableReaders(this.#feed.of(table), this.#marks);
    this.#tables.set(tableName(table), readers);
    return readers;
  }

  /** A table that is given by its name does not tell the keys of a row. The subject then subscribes to all of it, and this returns nothing. */
  #readersOfIndex(table: ReadTable, index: string): IndexReaders | undefined {
    const { ofIndexes, feed } = this.#readersOf(table);
    const known = ofIndexes.get(index);
    if (known !== undefined) return known;
    const keysOf = typeof table === "string" ? undefined : table.indexes?.[index];
    if (keysOf === undefined) {
      this.readTable(table, 0);
      return undefined;
    }
    feed.keepRows();
    const readers = { keysOf, ofRows: new KeyReaders(), ofCounts: new KeyReaders() };
    ofIndexes.set(index, readers);
    return readers;
  }
}

class TableReaders {
  readonly feed: TableFeed;
  readonly ofRows = new KeyReaders();
  readonly ofTable = new KeyReaders();
  readonly ofIndexes = new Map<string, IndexReaders>();
  /** The number of rows, while a subject depends on it. */
  countedRows: number | undefined;
  readonly #marks: Marks;

  constructor(feed: TableFeed, marks: Marks) {
    this.feed = feed;
    this.#marks = marks;
    feed.listeners.add(this.#onChange);
  }

  stop(): void {
    this.feed.listeners.delete(this.#onChange);
  }

  readonly #onChange = (change: Change): void => {
    if (change.isRoutine) return;
    this.ofRows.fire(change.id, this.#marks);
    this.ofTable.fire(anyRow, this.#marks);
    for (const readers of this.ofIndexes.values()) this.#fireKeys(readers, change);
    if (this.countedRows === undefined || this.countedRows === this.feed.size) return;
    this.countedRows = undefined;
    this.ofTable.fire(rowCount, this.#marks);
  };

  #fireKeys({ keysOf, ofRows, ofCounts }: IndexReaders, { id, before, after }: Change): void {
    const oldKeys = before === undefined ? [] : keysOf(before as never, id);
    const newKeys = after === undefined ? [] : keysOf(after as never, id);
    for (const key of newKeys) {
      ofRows.fire(key, this.#marks);
      if (!oldKeys.includes(key)) ofCounts.fire(key, this.#marks);
    }
    for (const key of oldKeys) {
      if (newKeys.includes(key)) continue;
      ofRows.fire(key, this.#marks);
      ofCounts.fire(key, this.#marks);
    }
  }
}
