import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { Noun } from "@aether/core/internal/kernel/noun";
import type { Stored } from "@aether/core/internal/kernel/world";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Turns } from "../turns.ts";
import type { IdRange } from "../types.ts";
import { Overlay } from "./overlay.ts";
import { encodeRow } from "./row-table.ts";
import { Rows, type TakenRow } from "./rows.ts";

interface BoxRow {
  readonly text: string;
  /** The text before, so that a row which is read wrongly shows. */
  readonly was: string | null;
}

const box: Noun<BoxRow> = {
  name: "box",
  events: [],
  commands: [],
  evolve: (row, event) =>
    event.type === "BoxRemoved" ? undefined : { text: event["text"] as string, was: row === undefined ? null : row.text },
};

const shelf: Noun = { ...box, name: "shelf" } as Noun;
const nouns: Record<string, Noun> = { box: box as Noun, shelf };
const names = Object.keys(nouns);
const actor = { name: "ada", role: "operator" } as const;

/** Rows, what they should be, and what the disk holds of them. */
class Scene {
  rows = new Rows(names, null);
  readonly expected = new Map<string, Stored<BoxRow>>();
  /** By "noun/id": the bytes and a stand-in for the checksum. */
  readonly disk = new Map<string, { bytes: Uint8Array; crc: number }>();
  private index = 0;

  change(noun: string, id: string, text: string | null): void {
    this.index++;
    const event: DomainEvent = { type: text === null ? "BoxRemoved" : "BoxSet", v: 1, id, text };
    const context = { index: this.index, at: 1_000 + this.index, actor };
    expect(this.rows.evolve(nouns[noun] as Noun, event, context)).toBe(`${noun}/${id}`);
    const before = this.expected.get(`${noun}/${id}`);
    if (text === null) this.expected.delete(`${noun}/${id}`);
    else {
      const row = { text, was: before?.row.text ?? null };
      this.expected.set(`${noun}/${id}`, { id, version: (before?.version ?? 0) + 1, index: this.index, at: context.at, row });
    }
  }

  /** As the state's flush does it; `meanwhile` runs when half of it is written. */
  flush(meanwhile: () => void = () => undefined): void {
    this.rows.settle();
    const taken = this.rows.takeDirty();
    const wanted = new Map(taken.map((row) => [row, this.expected.get(`${row.noun}/${row.id}`)]));
    const half = Math.floor(taken.length / 2);
    for (const row of taken.slice(0, half)) this.write(row, wanted.get(row));
    meanwhile();
    for (const row of taken.slice(half)) this.write(row, wanted.get(row));
    this.rows.dropRemoved(taken);
  }

  private write(taken: TakenRow, wanted: Stored | undefined): void {
    const thing = `${taken.noun}/${taken.id}`;
    expect(this.rows.diskCrc(taken)).toBe(this.disk.get(thing)?.crc ?? null);
    if (!taken.isLive) {
      this.disk.delete(thing);
      this.rows.erased(taken);
      return;
    }
    const bytes = Buffer.from(this.rows.takenBytes(taken));
    if (!bytes.equals(encodeRow(wanted as Stored))) throw new Error(`${thing} is not written as it was taken`);
    const crc = (bytes.reduce((sum, byte) => Math.imul(sum, 31) + byte, 7) >>> 0) + 0;
    this.disk.set(thing, { bytes, crc });
    this.rows.written(taken, crc);
  }

  /** Rows read from the disk, as a start or a restore does. */
  reloaded(known: boolean): Rows {
    const rows = new Rows(names, known ? this.rows.settle() : null);
    for (const [thing, { bytes, crc }] of this.disk) {
      const [noun, id] = cut(thing);
      rows.load(noun, id, bytes, crc, known);
    }
    return rows;
  }

  check(rows = this.rows): void {
    expect(rows.size).toBe(this.expected.size);
    for (const noun of names) {
      const wanted = [...this.expected].filter(([thing]) => cut(thing)[0] === noun).map(([, stored]) => stored);
      expect([...rows.all(noun)].toSorted(byId)).toEqual(wanted.toSorted(byId));
      expect(rows.count(noun)).toBe(wanted.length);
      for (const stored of wanted) expect(rows.get(noun, stored.id)).toEqual(stored);
      expect(rows.get(noun, "nowhere")).toBeUndefined();
    }
    expect(rows.settle()).toEqual(this.sums());
  }

  /** The sums of the same rows when they are counted for the first time. */
  private sums(): ReturnType<Rows["settle"]> {
    const rows = new Rows(names, null);
    for (const [thing, stored] of this.expected) rows.load(cut(thing)[0], stored.id, encodeRow(stored), 0, false);
    return rows.settle();
  }
}

const cut = (thing: string): [string, string] => [thing.slice(0, thing.indexOf("/")), thing.slice(thing.indexOf("/") + 1)];
const byId = (a: Stored, b: Stored): number => (a.id < b.id ? -1 : 1);

const noun = fc.constantFrom(...names);
const id = fc.constantFrom("a", "b", "ab", "ba", "ä", "€", "a/b", "ÿÿ", "x".repeat(200), "", "日本", "e\u0301");
const text = fc.oneof(fc.string(), fc.constant("long ".repeat(2_000)), fc.constant("huge ".repeat(9_000)));
const change = fc.record({ noun, id, text: fc.option(text, { freq: 4 }) });
const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ kind: fc.constant("change" as const), changes: fc.array(change, { maxLength: 6 }) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("flush" as const), changes: fc.array(change, { maxLength: 6 }) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("settle" as const), changes: fc.constant([]) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("restart" as const), changes: fc.constant([]) }) },
);

describe("rows", () => {
  it("are what was made of them, through flushes that changes fall into, restarts and restores", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 25 }), (steps) => {
        const scene = new Scene();
        for (const { kind, changes } of steps) {
          const apply = (): void => {
            for (const each of changes) scene.change(each.noun, each.id, each.text);
          };
          if (kind === "change") apply();
          else if (kind === "settle") scene.rows.settleSome(2);
          else if (kind === "flush") {
            scene.flush(() => {
              apply();
              // a checkpoint among them: what is being written must stay what was taken
              scene.rows.settle();
            });
          } else {
            scene.flush();
            scene.rows = scene.reloaded(true);
          }
          for (const each of changes) {
            const wanted = scene.expected.get(`${each.noun}/${each.id}`);
            expect(scene.rows.get(each.noun, each.id)).toEqual(wanted);
          }
        }
        scene.check();
        scene.flush();
        scene.check();
        expect([...scene.disk.keys()].toSorted()).toEqual([...scene.expected.keys()].toSorted());
        scene.check(scene.reloaded(true));
        scene.check(scene.reloaded(false));
      }),
      { numRuns: 300 },
    );
  });

  it("of which there are more than are kept as objects are read and changed as well", () => {
    const scene = new Scene();
    const ids = Array.from({ length: 20_000 }, (_, i) => `key-${i}`);
    for (const each of ids) scene.change("box", each, `first ${each}`);
    scene.flush();
    scene.check();
    for (const each of ids.filter((_, i) => i % 3 === 0)) scene.change("box", each, `second ${each} ${"x".repeat(80)}`);
    for (const each of ids.filter((_, i) => i % 5 === 0)) scene.change("box", each, null);
    scene.check();
    scene.flush();
    for (const each of ids.filter((_, i) => i % 7 === 0)) scene.change("box", each, "third");
    scene.flush();
    scene.check();
    scene.check(scene.reloaded(true));
  });

  it("are written as a flush took them, however often they are encoded again meanwhile", () => {
    const scene = new Scene();
    for (const name of ["a", "b"]) scene.change("box", name, "taken");
    scene.flush(() => {
      for (const value of ["again", "much longer ".repeat(100), null, "back"]) {
        scene.change("box", "b", value);
        scene.rows.settle();
      }
    });
    scene.flush();
    scene.check(scene.reloaded(true));
  });

  it("of a large table are no objects once they are hashed, and those of a small table stay", () => {
    const keepsObject = (count: number): boolean => {
      const scene = new Scene();
      for (let i = 0; i < count; i++) scene.change("box", `key-${i}`, "x");
      const changed = scene.rows.get("box", "key-0");
      scene.rows.settle();
      return scene.rows.get("box", "key-0") === changed;
    };
    expect([keepsObject(10), keepsObject(9_000)]).toEqual([true, false]);
  });

  it("that are removed leave nothing behind", () => {
    const scene = new Scene();
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 1_000; i++) scene.change("box", `key-${i}`, "x".repeat(i));
      scene.flush();
      for (let i = 0; i < 1_000; i++) scene.change("box", `key-${i}`, null);
      scene.flush();
      expect(scene.rows.size).toBe(0);
      expect(scene.rows.bytes).toBe(0);
    }
    scene.check();
  });
});

describe("a listing", () => {
  /** `between` runs after every step. Comes with what the scene expected at the listing's moment. */
  async function open(scene: Scene, range: IdRange, between: () => void = () => undefined) {
    let now = 0;
    const immediate = (f: () => void): void => {
      queueMicrotask(between);
      queueMicrotask(f);
    };
    let wanted: Stored[] = [];
    const listing = await scene.rows.listings("box").open(range, new Turns({ now: () => (now += 10), immediate }), () => {
      wanted = [...scene.expected.values()].filter(
        (one) => one.id.startsWith(range.prefix ?? "") && one.id > (range.after ?? ""),
      );
      return 0;
    });
    return { listing, wanted: wanted.toSorted((a, b) => (a.id < b.id ? -1 : 1)) };
  }

  it("shows one moment in the order of ids, whatever is written, removed and flushed while it is read", async () => {
    const word = (minLength: number) => fc.string({ unit: fc.constantFrom("a", "b", "/"), minLength, maxLength: minLength + 2 });
    const changes = fc.array(fc.tuple(word(1), fc.option(fc.string(), { freq: 3 })), { minLength: 10, maxLength: 40 });
    const rounds = fc.array(fc.tuple(changes, fc.record({ prefix: word(0), after: word(0) }), changes), { minLength: 3 });
    const holds = fc.property(rounds, async (all) => {
      const scene = new Scene();
      for (const [before, range, during] of all) {
        for (const [name, value] of before) scene.change("box", name, value);
        const { listing, wanted } = await open(scene, range);
        const seen: Stored[] = [];
        for (const stored of listing.rows) {
          for (const [name, value] of during.slice(seen.length * 5, seen.length * 5 + 5)) scene.change("box", name, value);
          scene.flush();
          seen.push(stored);
        }
        listing.close();
        expect(seen).toEqual(wanted);
      }
    });
    await fc.assert(holds);
  });

  it("misses nothing when thousands of things come while the ids are sorted", async () => {
    const scene = new Scene();
    let made = 0;
    const make = (count: number): void => {
      for (let left = count; left > 0 && made < 9_000; left--) scene.change("box", `b${made++}`, "x");
    };
    make(2_000);
    for (let round = 0; round < 2; round++) {
      const { listing, wanted } = await open(scene, {}, () => make(1_000));
      scene.change("box", `late${round}`, "x");
      expect([...listing.rows]).toEqual(wanted);
      listing.close();
    }
    expect(made).toBe(9_000);
  });
});

it("the stored size that the leader's rules see is that of the rows on disk", () => {
  const scene = new Scene();
  for (const [name, value] of [
    ["a", "x".repeat(5_000)],
    ["b", "y"],
    ["a", "z"],
    ["a", null],
    ["b", null],
  ] as const) {
    scene.change("box", name, value);
    scene.flush();
    const loaded = new Rows(names, null);
    for (const [thing, { bytes, crc }] of scene.disk) loaded.load("box", thing, bytes, crc, false);
    const onDisk = [...scene.disk.values()].reduce((sum, { bytes }) => sum + bytes.length, 0);
    expect([new Overlay(scene.rows).storedBytes("box"), loaded.storedBytes("box")]).toEqual([onDisk, onDisk]);
  }
});
