/** A world that reports each read (docs/internals/controllers.md). */
import type { Table, TableName, World } from "../world.ts";

/** A table as a reader names it. */
export type ReadTable = Table<never> | TableName;

/** `rows` is how many rows the read has returned, as a measure of its cost. */
export interface Recorder {
  readRow(table: ReadTable, id: string): void;
  readTable(table: ReadTable, rows: number): void;
  readKey(table: ReadTable, index: string, key: string, rows: number): void;
  countedTable(table: ReadTable): void;
  countedKey(table: ReadTable, index: string, key: string): void;
}

/** A plain object, so it can be spread. Due times are not recorded: they come with the wake-up. */
export const recordingWorld = (base: World, recorder: () => Recorder): World => ({
  get(table, id) {
    recorder().readRow(table, id);
    return base.get(table, id);
  },
  all(table) {
    recorder().readTable(table, base.count(table));
    return base.all(table);
  },
  count(table) {
    recorder().countedTable(table);
    return base.count(table);
  },
  by(table, index, key) {
    const rows = base.by(table, index, key);
    recorder().readKey(table, index, key, rows.length);
    return rows;
  },
  countBy(table, index, key) {
    recorder().countedKey(table, index, key);
    return base.countBy(table, index, key);
  },
  sumBy(table, index, key) {
    recorder().readKey(table, index, key, 0);
    return base.sumBy(table, index, key);
  },
  storedBytes(table) {
    recorder().readTable(table, 0);
    return base.storedBytes?.(table) ?? 0;
  },
  due: (now, limit) => base.due(now, limit),
  nextDue: (after) => base.nextDue(after),
});
