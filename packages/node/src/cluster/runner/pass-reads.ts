/** What a controller has read outside the review of a subject. It is never forgotten, because the controller may remember what it read. */
import type { Change, ChangeFeed } from "@aether/core/internal/kernel/subscriptions/change-feed";
import type { ReadTable, Recorder } from "@aether/core/internal/kernel/subscriptions/recording-world";
import { tableName } from "@aether/core/internal/kernel/world";

interface Subscription {
  readonly ids: Set<string>;
  isWholeTable: boolean;
  readonly stop: () => void;
}

/** With more ids of one table, the controller subscribes to the whole table. */
const idsMax = 64;

export class PassReads implements Recorder {
  /** All rows that were read so far. */
  cost = 0;
  readonly #feed: ChangeFeed;
  readonly #onChange: (noun: string, change: Change) => void;
  readonly #tables = new Map<string, Subscription>();
  #isStopped = false;

  constructor(feed: ChangeFeed, onChange: (noun: string, change: Change) => void) {
    this.#feed = feed;
    this.#onChange = onChange;
  }

  get nouns(): Iterable<string> {
    return this.#tables.keys();
  }

  stop(): void {
    this.#isStopped = true;
    for (const { stop } of this.#tables.values()) stop();
  }

  readRow(table: ReadTable, id: string): void {
    this.cost += 1;
    const subscription = this.#subscriptionTo(table);
    subscription.isWholeTable ||= subscription.ids.add(id).size > idsMax;
  }

  readTable(table: ReadTable, rows: number): void {
    this.cost += rows;
    this.#subscriptionTo(table).isWholeTable = true;
  }

  readKey(table: ReadTable, _index: string, _key: string, rows: number): void {
    this.readTable(table, rows);
  }

  countedTable(table: ReadTable): void {
    this.readTable(table, 0);
  }

  countedKey(table: ReadTable): void {
    this.readTable(table, 0);
  }

  #subscriptionTo(table: ReadTable): Subscription {
    return this.#tables.get(tableName(table)) ?? this.#subscribe(table);
  }

  #subscribe(table: ReadTable): Subscription {
    const noun = tableName(table);
    const { listeners } = this.#feed.of(table);
    const listener = (change: Change): void => {
      if (subscription.isWholeTable || subscription.ids.has(change.id)) this.#onChange(noun, change);
    };
    const subscription: Subscription = { ids: new Set(), isWholeTable: false, stop: () => listeners.delete(listener) };
    // An effect may still read after its controller has stopped.
    if (!this.#isStopped) listeners.add(listener);
    this.#tables.set(noun, subscription);
    return subscription;
  }
}
