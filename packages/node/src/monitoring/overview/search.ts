/** Reads the log backwards, a bounded part at a time. */
import { isCovered } from "@aether/core/internal/monitoring/alert/state";
import type { DomainEvent, Identity, RecordedEntry } from "@aether/core/internal/kernel/event";
import { isConfined } from "@aether/core/internal/kernel/tenancy";
import { ownEvents } from "@aether/core/internal/workloads/tenant/tenant-visibility";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { hideEntry } from "@aether/core/internal/api/viewer-filter";
import { mayReadValues } from "@aether/core/internal/kernel/private-fields";
import type { BriefEntry, Found } from "@aether/core/internal/monitoring/overview/shapes";
import { registry as allNouns } from "@aether/core/internal/registry";
import type { World } from "@aether/core/internal/kernel/world";
import { subjectName } from "@aether/core/internal/monitoring/finding/named-finding";
import { readTurns } from "@aether/store/internal/turns";
import type { EventStore } from "@aether/store/internal/types";
import { firstAfter } from "../history/times.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

export type LogSource = Pick<EventStore, "applied" | "entries" | "stats" | "world">;

/** The events of an entry that are wanted; null when the entry is not. */
type Filter = (entry: RecordedEntry) => readonly DomainEvent[] | null;

export interface SearchQuery {
  readonly q?: string;
  readonly noun?: string;
  readonly for?: string;
  readonly actor?: string;
  readonly since?: number;
  readonly until?: number;
  readonly before?: number;
  readonly after?: number;
  readonly limit?: number;
}

const eventsMax = 10;
const eventCharsMax = 2_048;
const windowEntries = 128;
const pageBytes = 256 * 1024;
const newestMax = 50;
/** The most pages of the log that are read for one search, and for one list of the newest entries. */
const pagesMax = { search: 400, newest: 8 };

export async function searchLog(store: LogSource, registry: Registry, query: SearchQuery, reader?: Identity): Promise<Found> {
  const index = store.applied;
  const { first } = store.stats();
  const from = query.since === undefined ? first : await firstAfter(store, query.since - 1, first, index);
  const end = query.until === undefined ? index + 1 : await firstAfter(store, query.until, first, index);
  const range = { from: Math.max(from, (query.after ?? 0) + 1), before: Math.min(end, query.before ?? end) };
  const matches = confined(store, reader, buildFilter(registry, query));
  // Values are hidden before the words are looked for, or a search would confirm a guess.
  const filter: Filter = reader !== undefined && mayReadValues(reader) ? matches : (entry) => matches(hideEntry(entry));
  return { index, first, ...(await scan(store, range, filter, query.limit ?? newestMax, pagesMax.search)) };
}

/** The newest entries after `after` and up to `upTo`, oldest first. Entries that only record a checkpoint are left out. */
export async function newestEntries(
  store: LogSource,
  after: number,
  upTo: number,
  reader?: Identity,
): Promise<readonly BriefEntry[]> {
  // An overview is one for all its readers, so it has no private values.
  const isNoteworthy: Filter = (entry) =>
    entry.events.some(({ type }) => type !== "CheckpointRecorded") ? hideEntry(entry).events : null;
  const filter = confined(store, reader, isNoteworthy);
  const { entries } = await scan(store, { from: after + 1, before: upTo + 1 }, filter, newestMax, pagesMax.newest);
  return entries.toReversed();
}

/** For a tenant's people the filter gets only their events, so that no search for words can probe those of others. */
function confined(store: LogSource, reader: Identity | undefined, filter: Filter): Filter {
  if (reader === undefined) return filter;
  const world = worldFor(store.world, reader);
  if (!isConfined(world, reader)) return filter;
  return (entry) => {
    const events = ownEvents(world, reader, entry.index, entry.events);
    return events.length === 0 ? null : filter({ ...entry, events });
  };
}

async function scan(store: LogSource, range: Record<"from" | "before", number>, filter: Filter, limit: number, pages: number) {
  const entries: BriefEntry[] = [];
  const from = (): number => Math.max(1, range.from, store.stats().first);
  let { before } = range;
  for (let pagesLeft = pages; before > from() && entries.length < limit && pagesLeft > 0;) {
    const start = Math.max(from(), before - windowEntries);
    const found: BriefEntry[] = [];
    for (let next = start; next < before; pagesLeft--) {
      await readTurns.next();
      const page = await store.entries(next, before - next, pageBytes);
      if ("compacted" in page || page.entries.length === 0) return { entries, next: null };
      for (const entry of page.entries) {
        if (readTurns.due) await readTurns.next();
        const events = filter(entry);
        if (events !== null) found.push(toBriefEntry(entry, events));
      }
      next = page.next;
    }
    for (const entry of found.toReversed().slice(0, limit - entries.length)) {
      if (readTurns.due) await readTurns.next();
      entries.push(withNames(store.world, entry));
    }
    before = entries.length === limit ? (entries.at(-1)?.index ?? start) : start;
  }
  return { entries, next: before > from() ? before : null };
}

function buildFilter(registry: Registry, { q = "", noun = "", actor = "", for: wanted = "" }: SearchQuery): Filter {
  const words = folded(q).split(/\s+/).filter(Boolean);
  const things = new Set(wanted.split(",").filter(Boolean));
  const patterns = [...things].filter((thing) => thing.includes("*"));
  const isWanted = (thing: string): boolean => things.size === 0 || things.has(thing) || isCovered(patterns, thing);
  return ({ actor: { role, name }, cause, events }) => {
    if (actor !== "" && ![role, name, `${role}:${name}`].includes(folded(actor))) return null;
    const head = folded(`${role}:${name} ${cause}`);
    const missing = words.filter((word) => !head.includes(word));
    if (events.length === 0) return noun === "" && things.size === 0 && missing.length === 0 ? events : null;
    const matching = events.filter((event) => {
      const its = registry.nounOf(event.type)?.name;
      if ((noun !== "" && its !== folded(noun)) || !isWanted(`${its}/${event.id}`)) return false;
      const text = missing.length === 0 ? "" : folded(`${its}/${event.id} ${JSON.stringify(event)}`);
      return missing.every((word) => text.includes(JSON.stringify(word).slice(1, -1)));
    });
    return matching.length === 0 ? null : matching;
  };
}

function withNames(world: World, entry: BriefEntry): BriefEntry {
  const names = (entry.events as readonly DomainEvent[])
    .map(({ type, id }) => [id, subjectName(world, allNouns.nounOf(type)?.name ?? "", id)] as const)
    .filter(([id, name]) => name !== id);
  return names.length === 0 ? entry : { ...entry, names: Object.fromEntries(names) };
}

const folded = (text: string): string => text.normalize().toLowerCase();

const toBriefEntry = ({ index, at, actor, cause }: RecordedEntry, events: readonly DomainEvent[]): BriefEntry => ({
  index,
  at,
  actor: `${actor.role}:${actor.name}`,
  cause,
  events: events
    .slice(0, eventsMax)
    .map((event) => (JSON.stringify(event).length <= eventCharsMax ? event : { type: event.type, v: event.v, id: event.id })),
  omitted: Math.max(0, events.length - eventsMax),
});
