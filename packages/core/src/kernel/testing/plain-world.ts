/** A World over Maps with nothing behind it: for tests of rules, controllers and whatever reads rows. */
import type { DomainEvent, EventContext } from "../event.ts";
import { MemoryWorld } from "../memory-world.ts";
import { rewrittenRows } from "../migration.ts";
import type { Noun } from "../noun.ts";
import type { Registry } from "../registry.ts";
import { forwardingWorld, type World } from "../world.ts";

export interface PlainWorld extends World {
  /** Evolves the rows by one entry's events and what these stand for, as the store would. Throws on an event that no noun has. */
  apply(events: readonly DomainEvent[], context?: Partial<EventContext>): void;
  /** Of the last entry applied. */
  readonly index: number;
}

const nobody = { name: "test", role: "operator" } as const;

/** Entries are numbered from 1 and one second apart, unless the context says otherwise. */
export function makePlainWorld(registry: Registry): PlainWorld {
  const world = new MemoryWorld(registry.nouns);
  let index = 0;
  const nounOf = ({ type }: DomainEvent): Noun => {
    const noun = registry.nounOf(type);
    if (noun === undefined) throw new Error(`no noun has the event ${type}`);
    return noun;
  };
  const applyOne = (event: DomainEvent, context: EventContext): void => {
    const noun = nounOf(event);
    const before = world.get(noun, event.id);
    const row = noun.evolve(before?.row, event, context);
    if (row === undefined) world.delete(noun, event.id);
    else world.put(noun, { id: event.id, version: (before?.version ?? 0) + 1, index: context.index, at: context.at, row });
  };
  return {
    ...forwardingWorld(() => world),
    get index() {
      return index;
    },
    apply: (events, context = {}) => {
      index = context.index ?? index + 1;
      const full = { index, at: context.at ?? index * 1000, actor: context.actor ?? nobody };
      for (const raw of events) {
        const event = registry.upcast(raw);
        applyOne(event, full);
        for (const more of nounOf(event).expand?.(event, world) ?? []) applyOne(registry.upcast(more), full);
        for (const { noun, stored } of rewrittenRows(event, world, registry)) world.put(noun, stored);
      }
    },
  };
}
