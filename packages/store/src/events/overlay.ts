/** The leader's rows ahead of commit: what its own entries in flight will make of the applied rows. Also a pinned world's rows behind them. */
import { IndexLayer } from "@aether/core/internal/kernel/index-layer";
import { tableName, byName, type Due, type Stored, type Sums, type Table, type World } from "@aether/core/internal/kernel/world";

interface Ahead {
  /** Undefined: the entries in flight remove the thing. */
  readonly stored: Stored | undefined;
  /** The last entry in flight that changed it: when that one is applied, the applied row is the same. */
  readonly index: number;
  /** What it adds to the count of applied rows: 1, 0 or -1. */
  counts: number;
}

interface AheadRows {
  readonly rows: Map<string, Ahead>;
  /** Sum of all `counts`. */
  delta: number;
}

export class Overlay implements World {
  private readonly base: World;
  private readonly tables: readonly Table[];
  /** Answers the queries by index and by due time for the applied rows and these together. */
  private layer: IndexLayer;
  private nouns = new Map<string, AheadRows>();

  /** `tables`: those whose indexes and due times `base` keeps. */
  constructor(base: World, tables: readonly Table[] = []) {
    this.base = base;
    this.tables = tables;
    this.layer = new IndexLayer(base, tables);
  }

  get<R = unknown>(table: Table<R> | string, id: string): Stored<R> | undefined {
    const noun = tableName(table);
    const ahead = this.nouns.get(noun)?.rows.get(id);
    return ahead === undefined ? this.base.get<R>(noun, id) : (ahead.stored as Stored<R> | undefined);
  }

  *all<R = unknown>(table: Table<R> | string): Iterable<Stored<R>> {
    const noun = tableName(table);
    const ahead = this.nouns.get(noun)?.rows;
    if (ahead === undefined || ahead.size === 0) {
      yield* this.base.all<R>(noun);
      return;
    }
    for (const stored of this.base.all<R>(noun)) {
      const over = ahead.get(stored.id);
      if (over === undefined) yield stored;
      else if (over.stored !== undefined) yield over.stored as Stored<R>;
    }
    for (const [id, over] of ahead) {
      if (over.stored !== undefined && this.base.get(noun, id) === undefined) yield over.stored as Stored<R>;
    }
  }

  count(table: Table<never> | string): number {
    const noun = tableName(table);
    return this.base.count(noun) + (this.nouns.get(noun)?.delta ?? 0);
  }

  by<R = unknown>(table: Table<R> | string, index: string, key: string): readonly Stored<R>[] {
    return this.layer.by<R>(tableName(table), index, key);
  }

  countBy(table: Table<never> | string, index: string, key: string): number {
    return this.layer.countBy(tableName(table), index, key);
  }

  sumBy(table: Table<never> | string, index: string, key: string): Sums {
    return this.layer.sumBy(tableName(table), index, key);
  }

  due(now: number, limit?: number): readonly Due[] {
    return this.layer.due(now, limit);
  }

  nextDue(after?: number): number | null {
    return this.layer.nextDue(after);
  }

  storedBytes(table: Table<never> | string): number {
    return this.base.storedBytes?.(tableName(table)) ?? 0;
  }

  /** Records the row that the proposed entry `index` will leave. */
  put(noun: string, id: string, stored: Stored | undefined, index: number): void {
    let ahead = this.nouns.get(noun);
    if (ahead === undefined) this.nouns.set(noun, (ahead = { rows: new Map(), delta: 0 }));
    const counts = this.difference(noun, id, stored);
    ahead.delta += counts - (ahead.rows.get(id)?.counts ?? 0);
    ahead.rows.set(id, { stored, index, counts });
    this.layer.replace(noun, id, stored);
  }

  /**
   * Call it after entry `index`, which changed this thing, was applied. The row leaves the overlay unless a later entry in flight changes
   * it too. Then it stays, and its difference from the applied row is computed again.
   */
  settle(noun: string, id: string, index: number): void {
    const ahead = this.nouns.get(noun);
    const row = ahead?.rows.get(id);
    if (ahead === undefined || row === undefined) return;
    ahead.delta -= row.counts;
    if (row.index === index) {
      ahead.rows.delete(id);
      this.layer.release(noun, id);
      return;
    }
    row.counts = this.difference(noun, id, row.stored);
    ahead.delta += row.counts;
    this.layer.replace(noun, id, row.stored);
  }

  /** Call it after the base's row has changed from `before`, to go on showing what was there before its first change. */
  keep(noun: string, id: string, before: Stored | undefined): void {
    const kept = this.nouns.get(noun)?.rows.get(id);
    this.put(noun, id, kept === undefined ? before : kept.stored, 0);
  }

  clear(): void {
    this.nouns = new Map();
    this.layer = new IndexLayer(this.base, this.tables);
  }

  private difference(noun: string, id: string, stored: Stored | undefined): number {
    return (stored === undefined ? 0 : 1) - (this.base.get(byName(noun), id) === undefined ? 0 : 1);
  }
}
