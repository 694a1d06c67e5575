import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { History, type BaseBackup } from "./history.ts";
import type { ReplayTarget } from "./kinds.ts";
import { findHead, formatPieceName, makePiece, parsePieceName, type Link, type Piece } from "./pieces.ts";

interface Base extends BaseBackup {
  readonly rows: readonly number[];
}

/** A database that writes one row in each tick, which is the row's name. It knows what it had at each time. */
class Story {
  now = 100;
  pieces: Piece[] = [];
  bases: Base[] = [];
  readonly rowsAt = new Map<number, readonly number[]>();
  readonly #contents = new Map<string, readonly number[]>();
  #rows: readonly number[] = [];
  #unshipped: number[] = [];
  #link: Link = { kind: "begins" };

  get history(): History<Base> {
    return new History(this.pieces.toReversed(), this.bases);
  }

  write(ticks = 1): this {
    for (let count = 0; count < ticks; count++) {
      this.#rows = [...this.#rows, ++this.now];
      this.#unshipped.push(this.now);
      this.rowsAt.set(this.now, this.#rows);
    }
    return this;
  }

  ship(ticks = 10): this {
    this.write(ticks);
    this.#contents.set(this.#store(findHead(this.pieces), this.#link).id, this.#unshipped);
    this.#unshipped = [];
    this.#link = { kind: "continues" };
    return this;
  }

  /** An upload that seems to fail, and is there all the same. */
  shipTwice(): this {
    const head = findHead(this.pieces);
    this.#contents.set(this.write().#store(head, this.#link).id, [...this.#unshipped]);
    this.#contents.set(this.write().#store(head, this.#link).id, this.#unshipped);
    this.#unshipped = [];
    this.#link = { kind: "continues" };
    return this;
  }

  backUp(): this {
    const logAfter = findHead(this.pieces)?.id;
    this.write();
    this.bases.push({ logAfter, endedAt: this.now, rows: this.#rows });
    return this;
  }

  loseLog(): this {
    this.#unshipped = [];
    this.#link = { kind: "begins" };
    return this;
  }

  /** The former writer may go on for a while, and store pieces after the new one's. */
  restore(at: number, latePieces = 0): this {
    let late = findHead(this.pieces);
    this.#rows = this.rowsAt.get(at) ?? [];
    this.#unshipped = [];
    this.#link = { kind: "forks", forkedAt: at };
    this.ship();
    for (let count = 0; count < latePieces; count++) late = this.write().#store(late, { kind: "continues" });
    return this;
  }

  /** The new writer has all rows, and ships the rest of the old one's log. */
  promote(): this {
    this.write();
    if (this.#link.kind === "continues") this.#link = { kind: "forks", forkedAt: this.now };
    return this.ship();
  }

  expire(windowFrom: number): this {
    const { neededBases, spentPieces } = this.history.planRetention(windowFrom);
    this.bases = [...neededBases];
    this.pieces = this.pieces.filter((piece) => !spentPieces.includes(piece));
    return this;
  }

  listRestorable(): readonly number[] {
    const spans = this.history.listSpans();
    return [...this.rowsAt.keys()].filter((at) => spans.some(({ from, until }) => from <= at && at <= until));
  }

  expectRestorable(times: readonly number[]): void {
    const { history } = this;
    const wrong = times.filter((at) => {
      const plan = history.plan({ kind: "time", at });
      const wanted = this.rowsAt.get(at) ?? [];
      if (plan === null || plan.base.rows.some((row, position) => wanted[position] !== row)) return true;
      const fetched = new Set([...plan.base.rows, ...plan.pieces.flatMap(({ id }) => this.#contents.get(id) ?? [])]);
      return !wanted.every((row) => fetched.has(row));
    });
    expect(wrong).toEqual([]);
  }

  #store(head: Piece | undefined, link: Link): Piece {
    const piece = makePiece(head, { at: this.now, link }, String(this.pieces.length).padStart(8, "0"));
    this.pieces.push(piece);
    return piece;
  }
}

const begun = (): Story => new Story().ship().backUp();
const time = (at: number) => ({ kind: "time", at }) as const;

describe("a piece's name", () => {
  it("tells its time, its parent and its link", () => {
    const first = makePiece(undefined, { at: 1_800_000_000_000, link: { kind: "continues" } }, "0123abcdef");
    const next = makePiece(first, { at: 1_800_000_020_000, link: { kind: "continues" } }, "00000001");
    const fork = makePiece(next, { at: 1_800_000_040_000, link: { kind: "forks", forkedAt: 1_800_000_010_000 } }, "00000002");
    const names = [first, next, fork].map(formatPieceName);
    expect(names).toEqual([
      "1800000000000-0123abcd.begins.age",
      "1800000020000-00000001.continues.1800000000000-0123abcd.age",
      "1800000040000-00000002.forks-1800000010000.1800000020000-00000001.age",
    ]);
    expect([...names, "key.age", `${names[0]}.part`].map(parsePieceName)).toEqual([first, next, fork, null, null]);
  });
});

describe("a database's history", () => {
  it("reaches from the end of the first base backup to the last piece", () => {
    const { history } = begun().ship().ship();
    expect(history.listSpans()).toEqual([{ from: 111, until: 131 }]);
    expect([110, 132].map((at) => history.plan(time(at)))).toEqual([null, null]);
  });

  it("has a gap from a lost log to the next base backup", () => {
    const { history } = begun().ship().loseLog().ship().backUp().ship();
    expect(history.listSpans()).toEqual([
      { from: 111, until: 121 },
      { from: 132, until: 142 },
    ]);
  });

  it("has a gap after a piece that is missing", () => {
    const story = begun().ship().ship().ship().backUp().ship();
    story.pieces.splice(2, 1);
    expect(story.history.listSpans()).toEqual([
      { from: 111, until: 121 },
      { from: 142, until: 152 },
    ]);
  });

  it("replays from the newest base backup, and only the pieces after it", () => {
    const story = begun().ship().backUp().ship().ship().ship().ship();
    const plan = story.history.plan(time(135));
    expect(plan?.base.endedAt).toBe(122);
    expect(plan?.pieces.map(({ at }) => at)).toEqual([132, 142, 152]);
  });

  it("takes no base backup for a fork that has left before its end", () => {
    const story = begun().ship().ship().backUp().ship().restore(115);
    expect(story.history.plan({ kind: "end" })?.base.endedAt).toBe(111);
  });

  it("can return to a later time of the branch that a restore has left", () => {
    const story = begun().ship().ship().ship().restore(115).restore(135).ship();
    story.expectRestorable([135, story.now]);
  });

  it("never ends with the late pieces of a fenced writer", () => {
    const story = begun().ship().restore(115, 3);
    expect(story.history.plan({ kind: "end" })?.reaches).toBe(131);
  });

  it("has no gap at a promotion", () => {
    expect(begun().ship().promote().history.listSpans()).toEqual([{ from: 111, until: 132 }]);
  });

  it("ends with a base backup that no piece follows", () => {
    const story = begun().ship().backUp();
    expect(story.history.plan({ kind: "end" })).toEqual({ base: story.bases[1], pieces: [], reaches: 122 });
  });

  it("is not cut short by a piece that is dated in the future", () => {
    const story = begun();
    const wrong = makePiece(findHead(story.pieces), { at: 9_000, link: { kind: "continues" } }, "00000000");
    story.pieces.push(wrong);
    story.ship().ship().ship();
    expect(story.history.plan(time(135))?.pieces).toHaveLength(4);
  });

  it("ends no replay with a part of a backlog", () => {
    const story = begun().ship().ship(0).ship(0);
    const timesOf = (target: ReplayTarget) => story.history.plan(target)?.pieces.map(({ at }) => at);
    expect(timesOf({ kind: "end" })).toEqual([121]);
    story.ship();
    expect(timesOf(time(115))).toEqual([121, 121, 121, 131]);
  });

  it("keeps the newest base backup from before the window, and the pieces from there on", () => {
    const story = begun().ship().ship().backUp().ship().ship().backUp().ship().expire(145);
    expect(story.bases.map(({ endedAt }) => endedAt)).toEqual([132, 153]);
    expect(story.pieces.map(({ at }) => at)).toEqual([131, 142, 152, 163]);
  });

  it("keeps at most two windows of log if no rule keeps a backup", () => {
    const story = begun();
    for (let day = 0; day < 30; day++)
      story
        .ship(9)
        .backUp()
        .expire(story.now - 50);
    expect(story.history.listSpans()).toEqual([{ from: expect.toSatisfy((from) => from >= 300 && from <= 361), until: 410 }]);
  });

  it("keeps the end of a database that has stopped before the window", () => {
    const story = begun().ship().backUp().ship().ship().expire(5_000);
    expect(story.history.listSpans()).toEqual([{ from: 122, until: 142 }]);
  });
});

describe("any history", () => {
  const share = fc.double({ min: 0, max: 0.999, noNaN: true });
  const steps = fc.array(
    fc.tuple(fc.constantFrom("ship", "ship", "ship", "backUp", "backUp", "loseLog", "shipTwice", "promote", "restore"), share),
    { maxLength: 25, size: "max" },
  );
  const options = { seed: 7, numRuns: 60 };

  function play(
    script: readonly (readonly ["ship" | "backUp" | "loseLog" | "shipTwice" | "promote" | "restore", number])[],
  ): Story {
    const story = begun();
    for (const [step, chance] of script) {
      const times = step === "restore" ? story.listRestorable() : [];
      const at = times[Math.floor(chance * times.length)];
      if (step === "ship") story.ship(3);
      else if (step !== "restore") story[step]();
      else if (at !== undefined) story.restore(at, at % 3);
    }
    return story;
  }

  it("gives, for each time of its spans, the rows of that time", async () => {
    await fc.assert(
      fc.property(steps, (script) => {
        const story = play(script);
        story.expectRestorable(story.listRestorable());
      }),
      options,
    );
  });

  it("loses no time of the window, and not its end, to the retention", async () => {
    await fc.assert(
      fc.property(steps, share, (script, chance) => {
        const story = play(script);
        const windowFrom = 100 + Math.floor(chance * (story.now - 90));
        const inWindow = story.listRestorable().filter((at) => at >= windowFrom);
        const end = story.history.plan({ kind: "end" });
        const head = findHead(story.pieces);
        story.expire(windowFrom).expectRestorable(inWindow);
        expect(story.history.plan({ kind: "end" })).toEqual(end);
        expect(findHead(story.pieces)).toBe(head);
      }),
      options,
    );
  });
});
