/** A world with events applied that are not in the log. A rule tries one command after another on it, and each sees what those before did. */
import type { DomainEvent, EventContext } from "./event.ts";
import { IndexLayer } from "./index-layer.ts";
import type { Registry } from "./registry.ts";
import { tableName, type Due, type Stored, type Sums, type Table, type TableName, type World } from "./world.ts";

export class DraftWorld implements World {
  readonly #base: World;
  readonly #registry: Registry;
  readonly #context: EventContext;
  readonly #layer: IndexLayer;
  /** By noun and id. Undefined: the thing is removed. */
  readonly #rows = new Map<string, Map<string, Stored | undefined>>();
  readonly #countChanges = new Map<string, number>();

  /** `tables`: those that events will be applied to. Fewer make it cheaper. */
  constructor(
    base: World,
    registry: Registry,
    { actor, at }: Omit<EventContext, "index">,
    tables: readonly Table[] = registry.nouns,
  ) {
    this.#base = base;
    this.#registry = registry;
    // The entry is not known yet, only that it follows all others.
    this.#context = { actor, at, index: Number.MAX_SAFE_INTEGER };
    this.#layer = new IndexLayer(base, tables);
  }

  /** Returns a function that takes these events back. Events are not expanded. */
  apply(events: readonly DomainEvent[], at = this.#context.at): () => void {
    const context = { ...this.#context, at };
    const replaced = events.map((event) => {
      const noun = this.#registry.nounOf(event.type);
      if (noun === undefined) throw new Error(`no noun has the event ${event.type}`);
      const { id } = event;
      const { index } = context;
      const before = this.get(noun, event.id);
      const row = noun.evolve(before?.row, event, context);
      this.#put(noun, id, row === undefined ? undefined : { id, version: (before?.version ?? 0) + 1, index, at, row });
      return () => this.#put(noun, id, before);
    });
    return () => {
      for (const putBack of replaced.toReversed()) putBack();
    };
  }

  get<R = unknown>(table: Table<R> | TableName, id: string): Stored<R> | undefined {
    const rows = this.#rows.get(tableName(table));
    return rows?.has(id) === true ? (rows.get(id) as Stored<R> | undefined) : this.#base.get(table, id);
  }

  *all<R = unknown>(table: Table<R> | TableName): Iterable<Stored<R>> {
    const rows = this.#rows.get(tableName(table));
    for (const stored of this.#base.all(table)) if (rows?.has(stored.id) !== true) yield stored;
    for (const stored of rows?.values() ?? []) if (stored !== undefined) yield stored as Stored<R>;
  }

  count(table: Table<never> | TableName): number {
    return this.#base.count(table) + (this.#countChanges.get(tableName(table)) ?? 0);
  }

  by<R = unknown>(table: Table<R> | TableName, index: string, key: string): readonly Stored<R>[] {
    return this.#layer.by<R>(tableName(table), index, key);
  }

  countBy(table: Table<never> | TableName, index: string, key: string): number {
    return this.#layer.countBy(tableName(table), index, key);
  }

  sumBy(table: Table<never> | TableName, index: string, key: string): Sums {
    return this.#layer.sumBy(tableName(table), index, key);
  }

  due(now: number, limit?: number): readonly Due[] {
    return this.#layer.due(now, limit);
  }

  nextDue(after?: number): number | null {
    return this.#layer.nextDue(after);
  }

  storedBytes(table: Table<never> | TableName): number {
    return this.#base.storedBytes?.(table) ?? 0;
  }

  #put(table: Table, id: string, stored: Stored | undefined): void {
    const { name } = table;
    const change = Number(stored !== undefined) - Number(this.get(table, id) !== undefined);
    this.#countChanges.set(name, (this.#countChanges.get(name) ?? 0) + change);
    this.#rows.set(name, (this.#rows.get(name) ?? new Map<string, Stored | undefined>()).set(id, stored));
    this.#layer.replace(name, id, stored);
  }
}
