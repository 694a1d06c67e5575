/**
 * Sends the things that all agents get alike, such as the endpoints of services, beside their views. A new session gets one frame with all
 * of them, and then their changes. They are rendered once for each feature level, and no session remembers what it was sent.
 */
import { currentGeneration } from "@aether/core/internal/cluster/generation/state";
import type { Noun } from "@aether/core/internal/kernel/noun";
import type { World } from "@aether/core/internal/kernel/world";
import { isBelowFloor } from "@aether/core/internal/old-data/floor";
import type { Clock } from "@aether/raft/internal/types";
import type { Session } from "./session.ts";

type Reader = Pick<Session, "level" | "link">;

/** What is rendered for one feature level: the JSON of each thing, and the cached frame with all of them. */
interface Rendered {
  readonly texts: Map<string, string>;
  whole: string | null;
}

/** A rate limit for frames with all things. When thousands of agents dial at once, their views, heartbeats and Raft come first. */
const bytesPerMs = 32_000;
const burstMs = 20;

export class Broadcast {
  readonly #world: World;
  readonly #nouns: ReadonlyMap<string, Noun>;
  readonly #timers: Pick<Clock, "now" | "after">;
  readonly #byFeatureLevel = new Map<number, Rendered>();
  readonly #readers = new Set<Reader>();
  /** The readers that already get changes, but still wait for the frame with all things. */
  readonly #waiting = new Set<Reader>();
  /** The names of the nouns whose things were withheld when they were last rendered. */
  readonly #withheld = new Set<string>();
  /** The earliest time at which the rate limit allows the next frame with all things. */
  #nextAt = -Infinity;
  #cancelPause: (() => void) | undefined;

  constructor(world: World, nouns: readonly Noun[], timers: Pick<Clock, "now" | "after">) {
    this.#world = world;
    this.#nouns = new Map(nouns.flatMap((noun) => (noun.view?.broadcast || noun.broadcast ? [[noun.name, noun]] : [])));
    this.#timers = timers;
  }

  /** An outdated agent gets nothing, and so keeps what it has. */
  add(reader: Reader): void {
    if (isBelowFloor(reader.level)) return;
    this.#renderedAt(reader.level);
    this.#readers.add(reader);
    this.#waiting.add(reader);
    this.#sendWhole();
  }

  forget(reader: Reader): void {
    this.#readers.delete(reader);
    this.#waiting.delete(reader);
    if (this.#readers.size > 0) return;
    this.#byFeatureLevel.clear();
    this.#cancelPause?.();
    this.#cancelPause = undefined;
  }

  /** Call it after entries are applied, with the things that they changed. Null means that anything may have changed. */
  applied(changed: Iterable<string> | null): void {
    if (changed === null) {
      this.#byFeatureLevel.clear();
      for (const reader of this.#readers) this.#waiting.add(reader);
    } else if (this.#byFeatureLevel.size > 0) {
      const things = [...changed].filter((thing) => this.#nounOf(thing) !== undefined);
      this.#sendChanges([...things, ...this.#followWithholding()]);
    }
    this.#sendWhole();
  }

  /** Returns all things of the nouns that have begun or ceased to be withheld. */
  #followWithholding(): readonly string[] {
    const things = new Array<string>();
    for (const noun of this.#nouns.values()) {
      const isWithheld = noun.broadcast?.isWithheld?.(this.#world) === true;
      if (isWithheld === this.#withheld.has(noun.name)) continue;
      if (isWithheld) this.#withheld.add(noun.name);
      else this.#withheld.delete(noun.name);
      for (const { id } of this.#world.all(noun)) things.push(`${noun.name}/${id}`);
    }
    return things;
  }

  #sendChanges(changed: readonly string[]): void {
    for (const [level, known] of this.#byFeatureLevel) {
      const things = new Array<string>();
      const removed = new Array<string>();
      for (const thing of changed) {
        const text = this.#render(thing, level);
        if (text === known.texts.get(thing)) continue;
        if (text === undefined) known.texts.delete(thing);
        else known.texts.set(thing, text);
        if (text === undefined) removed.push(JSON.stringify(thing));
        else things.push(text);
      }
      if (things.length + removed.length === 0) continue;
      known.whole = null;
      const frame = frameOf(false, things, removed);
      for (const reader of this.#readers) if (reader.level === level) reader.link.send(frame);
    }
  }

  /**
   * Sends all things to the waiting readers, as fast as the rate limit allows. That frame replaces all that an agent knows, and a cluster
   * from a backup has none of these things at first. So nothing is sent until the generation is settled, that is, until the cluster knows
   * what runs.
   */
  #sendWhole(): void {
    if (this.#waiting.size === 0 || this.#cancelPause !== undefined || currentGeneration(this.#world)?.settled === false) return;
    const now = this.#timers.now();
    for (const reader of this.#waiting) {
      if (this.#nextAt > now) {
        this.#cancelPause = this.#timers.after(Math.ceil(this.#nextAt - now), () => {
          this.#cancelPause = undefined;
          this.#sendWhole();
        });
        return;
      }
      const known = this.#renderedAt(reader.level);
      known.whole ??= frameOf(true, [...known.texts.values()], []);
      this.#nextAt = Math.max(this.#nextAt, now - burstMs) + known.whole.length / bytesPerMs;
      this.#waiting.delete(reader);
      reader.link.send(known.whole);
    }
  }

  #renderedAt(level: number): Rendered {
    let known = this.#byFeatureLevel.get(level);
    if (known !== undefined) return known;
    if (this.#byFeatureLevel.size === 0) this.#followWithholding();
    this.#byFeatureLevel.set(level, (known = { texts: new Map(), whole: null }));
    for (const noun of this.#nouns.values())
      for (const { id } of this.#world.all(noun)) {
        const text = this.#render(`${noun.name}/${id}`, level);
        if (text !== undefined) known.texts.set(`${noun.name}/${id}`, text);
      }
    return known;
  }

  #nounOf(thing: string): Noun | undefined {
    return this.#nouns.get(thing.slice(0, thing.indexOf("/")));
  }

  #render(thing: string, level: number): string | undefined {
    const noun = this.#nounOf(thing);
    if (noun === undefined || this.#withheld.has(noun.name)) return undefined;
    const row = this.#world.get(noun, thing.slice(noun.name.length + 1))?.row;
    const rendered = row === undefined ? undefined : (noun.broadcast ?? noun.view)?.render(row, level, this.#world);
    return rendered === undefined ? undefined : `${JSON.stringify(thing)}:${JSON.stringify(rendered)}`;
  }
}

/** From texts that are JSON already. */
const frameOf = (whole: boolean, things: readonly string[], removed: readonly string[]): string =>
  `{"t":"broadcast","whole":${whole},"things":{${things.join()}},"removed":[${removed.join()}]}`;
