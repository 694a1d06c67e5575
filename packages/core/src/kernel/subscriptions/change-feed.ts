/** Passes each changed thing to the listeners of its table, with the row as it was before where a listener needs that. */
import { byName, tableName, type World } from "../world.ts";
import type { ReadTable } from "./recording-world.ts";

export interface Change {
  /** "noun/id". */
  readonly thing: string;
  readonly id: string;
  /** Undefined if the row is absent, and in a table whose rows the feed does not keep. */
  readonly before: unknown;
  readonly after: unknown;
  /** By the table's `isRoutineChange`. */
  readonly isRoutine: boolean;
}

export class ChangeFeed {
  readonly world: World;
  readonly #tables = new Map<string, TableFeed>();

  constructor(world: World) {
    this.world = world;
  }

  of(table: ReadTable): TableFeed {
    const noun = tableName(table);
    const feed = this.#tables.get(noun) ?? new TableFeed(this.world, noun);
    this.#tables.set(noun, feed);
    feed.learn(table);
    return feed;
  }

  /** Call it for each changed thing, before anybody reads again. Undefined: nobody has ever read the table. */
  publish(thing: string): Change | undefined {
    const slash = thing.indexOf("/");
    return this.#tables.get(thing.slice(0, slash))?.publish(thing, thing.slice(slash + 1));
  }

  /** For when changes were not published, as after a snapshot. All listeners must then read again. */
  reload(): void {
    for (const feed of this.#tables.values()) feed.reload();
  }
}

export class TableFeed {
  readonly listeners = new Set<(change: Change) => void>();
  readonly #world: World;
  readonly #noun: string;
  /** By id, as last published. The world holds the same objects, so this costs one reference for each. */
  #rows: Map<string, unknown> | undefined;
  #isRoutineChange: ((before: never, after: never) => boolean) | undefined;

  constructor(world: World, noun: string) {
    this.#world = world;
    this.#noun = noun;
  }

  get size(): number {
    return this.#world.count(byName(this.#noun));
  }

  /** Takes the table's rule for routine changes. A reader that has only the table's name cannot give it. */
  learn(table: ReadTable): void {
    if (typeof table === "string" || table.isRoutineChange === undefined) return;
    this.#isRoutineChange = table.isRoutineChange;
    this.keepRows();
  }

  /** From now on each change has `before` and `after`. */
  keepRows(): void {
    this.#rows ??= this.#readRows();
  }

  reload(): void {
    this.#rows &&= this.#readRows();
  }

  publish(thing: string, id: string): Change {
    const before = this.#rows?.get(id);
    const after = this.#rows && this.#world.get(byName(this.#noun), id)?.row;
    if (after === undefined) this.#rows?.delete(id);
    else this.#rows?.set(id, after);
    const isUpdate = before !== undefined && after !== undefined;
    const isRoutine = isUpdate && this.#isRoutineChange?.(before as never, after as never) === true;
    const change = { thing, id, before, after, isRoutine };
    for (const listener of this.listeners) listener(change);
    return change;
  }

  #readRows(): Map<string, unknown> {
    const rows = new Map<string, unknown>();
    for (const { id, row } of this.#world.all(byName(this.#noun))) rows.set(id, row);
    return rows;
  }
}
