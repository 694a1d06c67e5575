/**
 * The subjects of a controller that need a review. A change under a subject's own id is handed out at once. A change of something else
 * that it read may concern thousands of subjects, so these wait in proportion to what the last reviews have cost.
 */
import { listIds } from "@aether/core/internal/kernel/controller";
import type { ChangeFeed } from "@aether/core/internal/kernel/subscriptions/change-feed";
import type { Marks } from "@aether/core/internal/kernel/subscriptions/key-readers";
import { SubjectReads } from "@aether/core/internal/kernel/subscriptions/subject-reads";
import type { Table } from "@aether/core/internal/kernel/world";

export interface QueuePorts {
  readonly feed: ChangeFeed;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  readonly wake: () => void;
  readonly wakeIn: (ms: number) => void;
}

const restMsPerThousandRows = 10;
const restMsMax = 1_000;

export class SubjectQueue implements Marks {
  readonly reads: SubjectReads;
  readonly #ports: QueuePorts;
  readonly #tables: readonly Table<never>[];
  readonly #urgent = new Set<string>();
  readonly #waiting = new Set<string>();
  #areAllWaiting = true;
  /** When waiting subjects were last handed out, and the cost of all reads until then. */
  #released = { atMs: -Infinity, cost: 0 };

  constructor(tables: readonly Table<never>[], ports: QueuePorts) {
    this.#tables = tables;
    this.#ports = ports;
    this.reads = new SubjectReads(ports.feed, tables, this);
  }

  get hasWaiting(): boolean {
    return this.#areAllWaiting || this.#waiting.size > 0;
  }

  own(id: string): void {
    this.#urgent.add(id);
    this.#ports.wake();
  }

  reader(subject: string): void {
    if (!this.hasWaiting) this.#ports.wake();
    this.#waiting.add(subject);
  }

  all(): void {
    if (!this.hasWaiting) this.#ports.wake();
    this.#areAllWaiting = true;
  }

  sweep(): void {
    this.reads.reset();
    this.#areAllWaiting = true;
    this.#released.atMs = -Infinity;
  }

  beginReview(subject: string): void {
    this.reads.subject = subject;
    this.#waiting.delete(subject);
  }

  take(): readonly string[] {
    const ids = [...this.#urgent, ...this.#takeWaiting()];
    this.#urgent.clear();
    return ids;
  }

  #takeWaiting(): readonly string[] {
    if (!this.hasWaiting) return [];
    const { feed, now, wakeIn } = this.#ports;
    const thousands = Math.floor((this.reads.cost - this.#released.cost) / 1_000);
    const waitMs = this.#released.atMs + Math.min(restMsMax, thousands * restMsPerThousandRows) - now();
    if (waitMs > 0) {
      wakeIn(waitMs);
      return [];
    }
    const ids = [...this.#waiting, ...(this.#areAllWaiting ? listIds(feed.world, this.#tables) : [])];
    this.#waiting.clear();
    this.#areAllWaiting = false;
    this.#released = { atMs: now(), cost: this.reads.cost };
    return ids;
  }
}
