/**
 * Rebuilds the world at a past index from a base (a saved copy of all rows, see bases.ts) and the log's entries after it
 * (docs/internals/monitoring.md).
 *
 * A moment is an index of the log with its time. Long work goes through `readTurns`, which shares the event loop with the member's other
 * work.
 */
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { DomainEvent, EventContext } from "@aether/core/internal/kernel/event";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import type { Registry } from "@aether/core/internal/kernel/registry";
import { rewrittenRows } from "@aether/core/internal/kernel/migration";
import { byName, type World } from "@aether/core/internal/kernel/world";
import type { Moment, Moments } from "@aether/core/internal/monitoring/overview/shapes";
import { nounOf } from "@aether/store/internal/events/applied-state";
import { nextStored } from "@aether/store/internal/events/rows";
import { readTurns } from "@aether/store/internal/turns";
import type { EventStore } from "@aether/store/internal/types";
import type { Log } from "../../base/process/log.ts";
import { baseLimits, Bases } from "./bases.ts";
import { firstAfter, readEntryTime } from "./times.ts";

export interface PastParts {
  readonly store: Pick<EventStore, "world" | "applied" | "entries" | "stats" | "freeze">;
  readonly registry: Registry;
  readonly dir: string;
  readonly clusterId: string;
  /** `[history] keep`. */
  readonly keepEntries: () => number;
  readonly log: Pick<Log, "warn">;
}

/** The world at one index. It never changes. */
export interface PastWorld extends Moment {
  readonly world: World;
}

/** `pages`: how many pages of the log were replayed since the base. */
type Replayed = PastWorld & { readonly pages: number };

const rowsMax = 100_000;
/** The log is read in pages of at most so many entries and bytes. A replay may take `max` pages from its base. */
const page = { entries: 256, bytes: 256 * 1024, max: 256 };
const baseEveryEntries = 5_000;
const baseEveryMs = 60_000;
const worldsKept = 3;
const waitingMax = 16;
/** The most past worlds that are being read at once. A slow reader keeps its world in memory. */
const worldsHeldMax = 4;

export class Past {
  readonly #parts: PastParts;
  readonly #bases: Bases;
  readonly #timer: NodeJS.Timeout;
  /** A cache of replayed worlds, newest last. It is emptied after a round of the timer in which none was asked for. */
  #worlds: readonly Replayed[] = [];
  #wasAsked = false;
  readonly #readers = new Set<{ readonly replayed: Replayed }>();
  /** Two chains of promises, so that one replay runs at a time, and one base is written at a time. */
  #replays: Promise<unknown>;
  #upkeep: Promise<void>;
  #waiting = 0;
  #stopped = false;
  #fault = "";

  constructor(parts: PastParts) {
    this.#parts = parts;
    this.#bases = new Bases(parts.dir, parts.clusterId);
    this.#replays = this.#upkeep = this.#bases.open().catch((error: Error) => this.#warn(error));
    this.#timer = setInterval(() => void this.keepUp(), baseEveryMs).unref();
  }

  /**
   * The oldest and the newest moment that can be shown, and the one at the index, or the last one at or before the time, that `query`
   * names.
   */
  async moments(query: { readonly time?: number; readonly index?: number }): Promise<Moments | Rejection> {
    const { store } = this.#parts;
    const oldest = await this.#oldest();
    const readMoment = async (index: number): Promise<Moment> => ({
      index,
      at: Math.max(oldest.at, (await readEntryTime(store, index)) ?? 0),
    });
    const newest = await readMoment(store.applied);
    if (query.time === undefined && query.index === undefined) return { oldest, newest };
    if ((query.time ?? oldest.at) < oldest.at) return beyondHorizon(oldest);
    const index = query.index ?? (await firstAfter(store, query.time ?? 0, oldest.index + 1, newest.index)) - 1;
    return this.#rangeRefusal(index, oldest) ?? { oldest, newest, found: await readMoment(index) };
  }

  /** `isWanted` turns false when nobody waits for it any more. `hold` gets what to call when the world is no longer read. */
  async worldAt(index: number, isWanted: () => boolean, hold?: (release: () => void) => void): Promise<PastWorld | Rejection> {
    this.#wasAsked = true;
    if (this.#waiting >= waitingMax)
      return reject("too_many", `${waitingMax} reads of the past wait at this member`, "try again");
    this.#waiting++;
    const replayed = this.#replays
      .then(() => this.#replay(index, () => isWanted() && !this.#stopped))
      .then((then) => {
        if ("rejected" in then || hold === undefined) return then;
        if (!isWanted()) return abandoned;
        const reader = { replayed: then };
        this.#readers.add(reader);
        hold(() => this.#readers.delete(reader));
        return then;
      })
      .finally(() => this.#waiting--);
    this.#replays = replayed.catch(() => undefined);
    return replayed;
  }

  /** Writes a base if one is due, and forgets what is not needed. */
  keepUp(): Promise<void> {
    if (!this.#wasAsked) this.#worlds = [];
    this.#wasAsked = false;
    return (this.#upkeep = this.#upkeep.then(() => this.#writeBase()).catch((error: Error) => this.#warn(error)));
  }

  /** Before the store closes. */
  async stop(): Promise<void> {
    this.#stopped = true;
    clearInterval(this.#timer);
    await Promise.all([this.#upkeep, this.#replays]);
  }

  /** The moments from which a replay can start, oldest first. While the log is whole, the empty world is one of them. */
  #starts(): readonly Moment[] {
    const { first } = this.#parts.store.stats();
    const held = this.#bases.held.filter(({ index }) => index + 1 >= first);
    const isEmptyWorldNear = first <= 1 && (held[0]?.index ?? 0) <= page.max * page.entries;
    return isEmptyWorldNear ? [{ index: 0, at: 0 }, ...held] : held;
  }

  /** The oldest moment that can be shown: the present, if there is no start. The first entries of a log are Raft's own, and have no time. */
  async #oldest(): Promise<Moment> {
    const { store } = this.#parts;
    const [start] = this.#starts();
    if (start !== undefined && start.index > 0) return { index: start.index, at: start.at };
    const index = start === undefined ? store.applied : Math.min(store.applied, await firstAfter(store, 0, 1, store.applied));
    return { index, at: (await readEntryTime(store, index)) ?? 0 };
  }

  #rangeRefusal(index: number, oldest: Moment): Rejection | null {
    const { applied } = this.#parts.store;
    if (index > applied)
      return reject("not_found", `this member has applied the log up to entry ${applied}`, "see GET /v1/moments");
    return index < oldest.index ? beyondHorizon(oldest) : null;
  }

  async #replay(index: number, isWanted: () => boolean): Promise<Replayed | Rejection> {
    const held = new Set(Array.from(this.#readers, (reader) => reader.replayed));
    const known = [...this.#worlds, ...held].find((one) => one.index === index);
    // A world that is being read already takes no more memory, so the limit does not apply to it.
    if (known !== undefined && held.has(known)) return known;
    if (held.size >= worldsHeldMax)
      return reject("too_many", `${worldsHeldMax} moments of the past are being read at this member`, "try again");
    if (known !== undefined) return known;
    const { store, registry } = this.#parts;
    const refusal = (isWanted() ? null : abandoned) ?? this.#rangeRefusal(index, await this.#oldest()) ?? this.#sizeRefusal();
    if (refusal !== null) return refusal;
    const world = new MemoryWorld(registry.nouns);
    const start = await this.#fill(world, index);
    if (start === null) return beyondHorizon(await this.#oldest());
    let { at, pages } = start;
    let next = start.index + 1;
    while (next <= index) {
      if (!isWanted()) return abandoned;
      const rows = registry.nouns.reduce((sum, noun) => sum + world.count(noun.name), 0);
      if (++pages > page.max || rows > rowsMax)
        return reject(
          "too_large",
          `too much was written around entry ${index} to replay it`,
          "choose another moment, or see aether events",
        );
      const read = await store.entries(next, Math.min(page.entries, index - next + 1), page.bytes);
      if ("compacted" in read || read.entries.length === 0) return beyondHorizon(await this.#oldest());
      for (const entry of read.entries) {
        await readTurns.run(applyEvents(world, registry, entry.events, { index: entry.index, at: entry.at, actor: entry.actor }));
        if (entry.kind === "events") at = entry.at;
      }
      next = read.next;
    }
    // A short last page is not held against the next replay that starts here.
    const replayed = { world, index, at, pages: Math.max(start.pages, pages - 1) };
    this.#worlds = [...this.#worlds, replayed].slice(-worldsKept);
    return replayed;
  }

  /**
   * Fills `world` from the nearest start up to `index`, or from a cached world that is nearer still. A damaged base is dropped, and the
   * start before it is tried. Null when there is none.
   */
  async #fill(world: MemoryWorld, index: number): Promise<Omit<Replayed, "world"> | null> {
    const start = this.#starts().findLast((one) => one.index <= index);
    if (start === undefined) return null;
    const [near] = this.#worlds
      .filter((one) => start.index <= one.index && one.index <= index)
      .toSorted((a, b) => b.index - a.index);
    if (near !== undefined) {
      await readTurns.run(copyRows(near.world, world, this.#parts.registry));
      return near;
    }
    const base = this.#bases.held.find((one) => one === start);
    // The start is the empty world.
    if (base === undefined) return { ...start, pages: 0 };
    try {
      for await (const rows of this.#bases.read(base)) {
        for (const { noun, stored } of rows) world.put(noun, stored);
        if (readTurns.due) await readTurns.next();
      }
      return { ...start, pages: 0 };
    } catch (error) {
      this.#warn(error as Error);
      await this.#bases.drop(base);
      for (const { name } of this.#parts.registry.nouns) for (const { id } of world.all(name)) world.delete(name, id);
      return this.#fill(world, index);
    }
  }

  #sizeRefusal(): Rejection | null {
    const { store, registry } = this.#parts;
    const bytes = registry.nouns.reduce((sum, { name }) => sum + (store.world.storedBytes?.(byName(name)) ?? 0), 0);
    if (store.stats().rows <= rowsMax && bytes <= baseLimits.fileBytesMax) return null;
    const limits = `${rowsMax} things or ${baseLimits.fileBytesMax / 1024 ** 2} MiB`;
    return reject(
      "too_large",
      `the past is not shown of a cluster with more than ${limits}`,
      "earlier states are in backups: aether backup list",
    );
  }

  async #writeBase(): Promise<void> {
    const { store, keepEntries } = this.#parts;
    if (this.#stopped) return;
    await this.#bases.prune(store.stats().first);
    const newest = this.#starts().at(-1);
    const isDue =
      newest === undefined || store.applied - newest.index >= Math.min(baseEveryEntries, Math.ceil(keepEntries() / 2));
    if (isDue && this.#sizeRefusal() === null) {
      const state = await store.freeze();
      try {
        await this.#bases.write(state, () => this.#stopped);
      } finally {
        await state.close();
      }
    }
    await this.#bases.prune(store.stats().first);
  }

  #warn({ message }: Error): void {
    if (message !== this.#fault && !this.#stopped) this.#parts.log.warn("past-not-kept", { why: message });
    this.#fault = message;
  }
}

const abandoned = reject("deadline", "the read of the past was given up", "ask again");

const beyondHorizon = ({ index, at }: Moment): Rejection =>
  reject(
    "compacted",
    `the history of this member reaches back only to entry ${index}, of ${new Date(at).toISOString()}`,
    "raise [history] age for a longer reach; earlier states are in backups: aether backup list",
  );

/** Applies events exactly as the store does, with the events that they imply. */
function* applyEvents(world: MemoryWorld, registry: Registry, events: readonly DomainEvent[], context: EventContext) {
  const evolve = (event: DomainEvent): void => {
    const noun = nounOf(registry, event);
    const after = nextStored(noun, world.get(noun.name, event.id), event, context);
    if (after === undefined) world.delete(noun.name, event.id);
    else world.put(noun.name, after);
  };
  for (const event of events) {
    evolve(event);
    yield;
    for (const implied of nounOf(registry, event).expand?.(event, world) ?? []) {
      evolve(registry.upcast(implied));
      yield;
    }
    for (const { noun, stored } of rewrittenRows(event, world, registry)) {
      world.put(noun, stored);
      yield;
    }
  }
}

function* copyRows(from: World, to: MemoryWorld, registry: Registry) {
  for (const { name } of registry.nouns)
    for (const stored of from.all(byName(name))) {
      to.put(name, stored);
      yield;
    }
}
