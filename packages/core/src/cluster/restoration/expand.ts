/** Expands `RestoreApplied` into the events that were staged for it. */
import type { DomainEvent } from "../../kernel/event.ts";
import type { Registry } from "../../kernel/registry.ts";
import type { World } from "../../kernel/world.ts";
import { RestoreApplied, RestorePartDropped, type RestorationEvent } from "./events.ts";
import { partId, restorationParts } from "./state.ts";

/** Part by part: its events, and then the event that removes the part's row. */
export function* expandRestoration(event: RestorationEvent, world: World): Generator<DomainEvent, void, undefined> {
  if (event.type !== RestoreApplied.type) return;
  const parts = event.entries.length;
  for (let part = 1; part <= parts; part++) {
    const id = partId(event.id, part);
    const stored = world.get(restorationParts, id);
    if (stored === undefined) throw new Error(`restoration ${event.id} is applied without its part ${part}`);
    yield* stored.row.events;
    yield RestorePartDropped.of(id, {});
  }
}

/** A restore's one event stands for all that were staged for it. */
export function withRestored(registry: Registry, world: World, events: readonly DomainEvent[]): readonly DomainEvent[] {
  const applied = events.find(({ type }) => type === RestoreApplied.type) as typeof RestoreApplied.Type | undefined;
  if (applied === undefined) return events;
  return Array.from(expandRestoration(applied, world), (event) => registry.upcast(event));
}
