/**
 * Watches: whole entries in log order, each once, from any index still held. A watch that keeps up is handed entries as
 * they are applied; one that is behind, or was paused, reads on from the log. Nothing is buffered for anybody.
 */
import type { RecordedEntry } from "@aether/core/internal/kernel/event";
import type { Registry } from "@aether/core/internal/kernel/registry";
import type { Index } from "@aether/raft/internal/types";
import { LogDamaged } from "../log/errors.ts";
import type { StoreTiming, Watch, WatchOptions } from "../types.ts";
import { nounOf } from "./applied-state.ts";
import type { LogReader } from "./log-reader.ts";

export const watchesMax = 4_096;
const stepEntries = 1_000;
/** Watches that read from the log in one turn of the event loop; the others come first in the next. */
const turnSteps = 2;

interface Watcher {
  readonly options: WatchOptions;
  /** The next index to look at. */
  next: Index;
  /** live: handed entries by apply. behind: reads from the log. looking: asks the history about what it read. paused: waits for resume. */
  state: "live" | "behind" | "looking" | "paused" | "ended";
}

export interface WatchParts {
  readonly registry: Registry;
  readonly reader: LogReader;
  readonly applied: () => Index;
  readonly first: () => Index;
  /** Indexes of the entries about a thing from `from` on, at most `limit`. Null if the history does not reach back that far. */
  readonly indexesAbout: (thing: string, from: Index, limit: number) => Promise<readonly Index[] | null>;
  readonly timing: StoreTiming;
}

/** Whether an entry changed the watched thing through the events that it expands to (`Noun.expand`). */
type AlsoAbout = (entry: RecordedEntry) => boolean;
const never: AlsoAbout = () => false;

export class Watches {
  private readonly parts: WatchParts;
  private readonly watchers = new Set<Watcher>();
  /** How many watchers are in the state `live`. */
  private live = 0;
  private scheduled = false;

  constructor(parts: WatchParts) {
    this.parts = parts;
  }

  /** True when apply must hand over what it decoded. */
  get wanted(): boolean {
    return this.live > 0;
  }

  watch(options: WatchOptions): Watch {
    const watcher: Watcher = { options, next: Math.max(1, options.from), state: "behind" };
    if (this.watchers.size >= watchesMax) {
      this.parts.timing.immediate(() => this.end(watcher, "tooSlow"));
    } else {
      this.watchers.add(watcher);
      this.schedule();
    }
    return {
      get next() {
        return watcher.next;
      },
      resume: () => {
        if (watcher.state !== "paused") return;
        watcher.state = "behind";
        this.schedule();
      },
      cancel: () => this.move(watcher, "ended"),
    };
  }

  /** Delivers entries just applied. `expanded`: by index, the things changed by expanded events. Only called while {@link wanted}. */
  push(entries: readonly RecordedEntry[], expanded: ReadonlyMap<Index, ReadonlySet<string>>): void {
    for (const watcher of this.watchers) {
      const { thing } = watcher.options;
      const also: AlsoAbout =
        thing === undefined || expanded.size === 0 ? never : ({ index }) => expanded.get(index)?.has(thing) === true;
      if (watcher.state === "live") this.deliver(watcher, entries, also);
    }
  }

  /** Called after each batch. Ends paused watches whose next entry has been compacted, without waiting for them to resume. */
  advanced(): void {
    const first = this.parts.first();
    for (const watcher of this.watchers) {
      if (watcher.state === "paused" && watcher.next < first) this.end(watcher, "tooSlow");
    }
  }

  /** The state was replaced by a snapshot: live watches have to look at the log again. */
  restored(): void {
    for (const watcher of this.watchers) if (watcher.state === "live") this.move(watcher, "behind");
    this.schedule();
  }

  stop(): void {
    for (const watcher of this.watchers) this.end(watcher, "stopped");
  }

  /** Lets the watchers that are behind read from the log in the next turn of the event loop, a few at a time. */
  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.parts.timing.immediate(() => {
      this.scheduled = false;
      let steps = 0;
      for (const watcher of [...this.watchers].filter(({ state }) => state === "behind")) {
        if (watcher.state !== "behind") continue;
        if (watcher.next <= this.parts.applied() && ++steps > turnSteps) return this.schedule();
        // Moves it to the end of the set, so that the others come first in the next turn.
        this.watchers.delete(watcher);
        this.watchers.add(watcher);
        if (this.catchUp(watcher)) this.schedule();
      }
    });
  }

  /** One step through the log; true when there is more to read. */
  private catchUp(watcher: Watcher): boolean {
    let entries: readonly RecordedEntry[] | null;
    try {
      entries = this.parts.reader.step(watcher.next, stepEntries);
    } catch (error) {
      if (!(error instanceof LogDamaged)) throw error;
      // The log has reported its damage, so this member stops. The watcher goes on at another.
      this.end(watcher, "stopped");
      return false;
    }
    if (entries === null) {
      this.end(watcher, "compacted");
      return false;
    }
    if (this.startLookup(watcher, entries)) return false;
    this.deliver(watcher, entries, never);
    return this.goesOn(watcher);
  }

  /** Whether the watcher has more to read from the log. One that has caught up goes live. */
  private goesOn(watcher: Watcher): boolean {
    if (watcher.state !== "behind") return false;
    // A watch that starts at a future index goes live too: `deliver` skips the entries before that index.
    if (watcher.next <= this.parts.applied()) return true;
    this.move(watcher, "live");
    return false;
  }

  /**
   * Expanded events are not in the log, so only the history index knows whether they changed the watched thing. Returns true if it has
   * begun such a lookup, which then delivers the entries.
   */
  private startLookup(watcher: Watcher, entries: readonly RecordedEntry[]): boolean {
    const { thing } = watcher.options;
    const unclear = entries.filter((entry) =>
      entry.events.some((event) => nounOf(this.parts.registry, event).expand !== undefined),
    );
    const [first] = unclear;
    if (thing === undefined || first === undefined) return false;
    this.move(watcher, "looking");
    const limit = (unclear.at(-1) as RecordedEntry).index - first.index + 1;
    const poll = async (): Promise<void> => {
      const told = await this.parts.indexesAbout(thing, first.index, limit);
      if (watcher.state !== "looking") return;
      this.move(watcher, "behind");
      // Without history, deliver every entry that may expand: one too many does no harm.
      this.deliver(watcher, entries, (entry) => (told === null ? unclear.includes(entry) : told.includes(entry.index)));
      if (this.goesOn(watcher)) this.schedule();
    };
    poll().catch(() => this.end(watcher, "stopped"));
    return true;
  }

  private deliver(watcher: Watcher, entries: readonly RecordedEntry[], also: AlsoAbout): void {
    const last = entries[entries.length - 1];
    if (last === undefined || last.index < watcher.next) return;
    const { thing } = watcher.options;
    const wanted = entries.filter((entry) => entry.index >= watcher.next && (this.about(entry, thing) || also(entry)));
    watcher.next = last.index + 1;
    if (wanted.length > 0 && !watcher.options.onEntries(wanted, this.parts.applied()) && watcher.state !== "ended") {
      this.move(watcher, "paused");
    }
  }

  private about(entry: RecordedEntry, thing: string | undefined): boolean {
    return (
      thing === undefined || entry.events.some((event) => `${nounOf(this.parts.registry, event).name}/${event.id}` === thing)
    );
  }

  private end(watcher: Watcher, why: "compacted" | "stopped" | "tooSlow"): void {
    if (watcher.state === "ended") return;
    this.move(watcher, "ended");
    watcher.options.onEnd(why, this.parts.first());
  }

  private move(watcher: Watcher, state: Watcher["state"]): void {
    if (watcher.state === "live") this.live--;
    if (state === "live") this.live++;
    watcher.state = state;
    if (state === "ended") this.watchers.delete(watcher);
  }
}
