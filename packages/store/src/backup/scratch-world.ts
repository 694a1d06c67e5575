/** An in-memory copy of the state, apart from the cluster's own: the rows of a backup, with later log entries replayed on them. */
import type { DomainEvent, EventContext } from "@aether/core/internal/kernel/event";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import type { Noun } from "@aether/core/internal/kernel/noun";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { rewrittenRows } from "@aether/core/internal/kernel/migration";

/** A later event needs state that the backup does not hold. */
export class TooLittle extends Error {
  override readonly name = "TooLittle";
}

export class ScratchWorld extends MemoryWorld {
  private readonly registry: Registry;
  /** True if the replay begins at the log's first entry. If it begins at a backup, the rows of nouns that are not backed up are missing. */
  private readonly whole: boolean;

  constructor(registry: Registry, whole: boolean) {
    super(registry.nouns);
    this.registry = registry;
    this.whole = whole;
  }

  /** Evolves the rows by one entry, as the store does. Throws {@link TooLittle}. */
  apply(events: readonly DomainEvent[], context: EventContext): void {
    for (const event of events) {
      const noun = this.nounOf(event);
      this.evolve(noun, event, context);
      for (const other of rewrittenRows(event, this, this.registry)) this.put(other.noun, other.stored);
      if (noun.expand === undefined) continue;
      const more = this.expanded(noun.expand(event, this)[Symbol.iterator](), event);
      for (const each of more) this.evolve(this.nounOf(each), each, context);
    }
  }

  private *expanded(events: Iterator<DomainEvent>, of: DomainEvent): Iterable<DomainEvent> {
    for (;;) {
      let next: IteratorResult<DomainEvent>;
      try {
        next = events.next();
      } catch (cause) {
        if (this.whole) throw cause;
        // The staged parts of a restore that was under way when the backup was made are not in the backup.
        throw new TooLittle(`${of.type} of ${of.id} stands for what is not in the backup`, { cause });
      }
      if (next.done === true) return;
      yield this.registry.upcast(next.value);
    }
  }

  private evolve(noun: Noun, event: DomainEvent, context: EventContext): void {
    const before = this.get(noun, event.id);
    let row: unknown;
    try {
      row = noun.evolve(before?.row, event, context);
    } catch (cause) {
      if (this.whole) throw cause;
      if (noun.backup !== undefined) throw new TooLittle(`${event.type} of ${event.id} does not follow on the backup`, { cause });
      // The thing's earlier events are missing, but neither backups nor restores use its noun, so it can be dropped.
      this.delete(noun, event.id);
      return;
    }
    if (row === undefined) this.delete(noun, event.id);
    else this.put(noun, { id: event.id, version: (before?.version ?? 0) + 1, index: context.index, at: context.at, row });
  }

  private nounOf({ type }: DomainEvent): Noun {
    const noun = this.registry.nounOf(type);
    if (noun === undefined) throw new Error(`no noun has the event ${type}`);
    return noun;
  }
}
