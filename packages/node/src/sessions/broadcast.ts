/** Things that all agents get alike. They are rendered once for each level, and no session remembers them. */
import type { Noun } from "@aether/core/kernel/noun";
import type { World } from "@aether/core/kernel/world";

/** Parts of a view frame's `things` and `removed`, as JSON. */
export interface Fragments {
  readonly things: readonly string[];
  readonly removed: readonly string[];
}

export class Broadcast {
  readonly #world: World;
  readonly #nouns: ReadonlyMap<string, Noun>;
  /** By level: the text of each thing, and all of them joined. */
  readonly #levels = new Map<number, { readonly texts: Map<string, string>; whole: Fragments | null }>();

  constructor(world: World, nouns: readonly Noun[]) {
    this.#world = world;
    this.#nouns = new Map(nouns.flatMap((noun) => (noun.view?.broadcast ? [[noun.name, noun]] : [])));
  }

  whole(level: number): Fragments {
    let known = this.#levels.get(level);
    if (known === undefined) {
      this.#levels.set(level, (known = { texts: new Map(), whole: null }));
      for (const noun of this.#nouns.values())
        for (const { id } of this.#world.all(noun)) {
          const text = this.#render(`${noun.name}/${id}`, level);
          if (text !== undefined) known.texts.set(`${noun.name}/${id}`, text);
        }
    }
    return (known.whole ??= { things: joined([...known.texts.values()]), removed: [] });
  }

  /** What has changed for each level that {@link whole} was asked for. */
  take(changed: Iterable<string>): ReadonlyMap<number, Fragments> {
    const own = [...changed].filter((thing) => this.#nouns.has(thing.slice(0, thing.indexOf("/"))));
    const changes = new Map<number, Fragments>();
    for (const [level, known] of own.length === 0 ? [] : this.#levels) {
      const [things, removed] = [new Array<string>(), new Array<string>()];
      for (const thing of own) {
        const text = this.#render(thing, level);
        if (text === known.texts.get(thing)) continue;
        if (text === undefined) known.texts.delete(thing);
        else known.texts.set(thing, text);
        (text === undefined ? removed : things).push(text ?? JSON.stringify(thing));
      }
      if (things.length + removed.length === 0) continue;
      known.whole = null;
      changes.set(level, { things: joined(things), removed: joined(removed) });
    }
    return changes;
  }

  /** Call it when changes have passed that {@link take} did not get. */
  reset(): void {
    this.#levels.clear();
  }

  #render(thing: string, level: number): string | undefined {
    const noun = this.#nouns.get(thing.slice(0, thing.indexOf("/")));
    const row = noun && this.#world.get(noun, thing.slice(noun.name.length + 1))?.row;
    const rendered = row === undefined ? undefined : noun?.view?.render(row, level, this.#world);
    return rendered === undefined ? undefined : `${JSON.stringify(thing)}:${JSON.stringify(rendered)}`;
  }
}

const joined = (texts: readonly string[]): readonly string[] => (texts.length === 0 ? [] : [texts.join()]);
