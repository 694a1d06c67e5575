/** Rows made again beside the cluster's own: those of a backup, and what came after it. */
import type { DomainEvent, EventContext } from "@aether/core/internal/kernel/event";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import type { Noun } from "@aether/core/internal/kernel/noun";
import type { Registry } from "@aether/core/internal/kernel/registry";

/** What the rows began with is too little for what came after. */
export class TooLittle extends Error {
  override readonly name = "TooLittle";
}

export class ScratchWorld extends MemoryWorld {
  private readonly registry: Registry;
  /** From the first entry on everything is known; from a backup on, nothing of nouns that are in none. */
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
        // the parts of a restore that was being staged when the backup was made are not in it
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
      // a thing whose beginning is not known, of a noun that no backup and no restore looks at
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
