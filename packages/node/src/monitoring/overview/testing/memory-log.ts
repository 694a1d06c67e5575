/** A store whose entries the test writes, past any rule. An entry's time is its index in seconds. */
import type { DomainEvent, Identity, RecordedEntry } from "@aether/core/internal/kernel/event";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { registry } from "@aether/core/internal/registry";
import { operator } from "@aether/core/internal/testing/rules-bench";
import type { EntriesPage } from "@aether/store/internal/types";

export class MemoryLog {
  readonly world = makePlainWorld(registry);
  readonly listeners = new Set<(changed: ReadonlySet<string> | null, applied: number) => void>();
  first = 1;
  reads = 0;
  readonly #entries: RecordedEntry[] = [];

  get applied(): number {
    return this.#entries.length;
  }

  write(events: readonly DomainEvent[], actor: Identity = operator): void {
    const index = this.applied + 1;
    this.#entries.push({ index, term: 1, kind: "events", at: index * 1_000, actor, cause: "Test", events });
    this.world.apply(events, { index, actor });
    const changed = new Set(events.map(({ type, id }) => `${registry.nounOf(type)?.name}/${id}`));
    for (const listener of this.listeners) listener(changed, index);
  }

  /** Pages are short, as those of large entries are. */
  entries(from: number, limit: number): Promise<EntriesPage> {
    this.reads++;
    const entries = this.#entries.slice(from - 1, from - 1 + Math.min(limit, 50));
    return Promise.resolve({ entries, next: from + entries.length, first: this.first, applied: this.applied });
  }

  onApplied(listener: (changed: ReadonlySet<string> | null, applied: number) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  stats() {
    return { rows: 0, inFlight: 0, sessions: 0, first: this.first, historyFirst: this.first, flushed: 0 };
  }
}
