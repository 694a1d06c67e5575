import { globSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { byName, type World } from "@aether/core/internal/kernel/world";
import { registry } from "@aether/core/internal/registry";
import type { OneMember } from "@aether/store/internal/events/testing/one-member";
import { apply, arranged, desired, gone, ok, set, staged } from "@aether/store/internal/events/testing/restoring";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Past } from "./past.ts";

let member: OneMember;
let past: Past;
let warnings: string[];
/** The store's own rows after each entry. */
let truth: Map<number, unknown>;

const rowsOf = (world: World): unknown =>
  Object.fromEntries(
    registry.nouns.flatMap(({ name }) => Array.from(world.all(byName(name)), (stored) => [`${name}/${stored.id}`, stored])),
  );
const open = (clusterId = "c1"): Past =>
  new Past({
    store: member.store,
    registry,
    dir: join(member.dir, "past"),
    clusterId,
    keepEntries: () => 10,
    log: { warn: (event) => warnings.push(event) },
  });

async function rowsAt(index: number): Promise<unknown> {
  const then = await past.worldAt(index, () => true);
  return "rejected" in then ? then.reason : rowsOf(then.world);
}

async function write(count: number): Promise<number> {
  for (let at = 0; at < count; at++)
    truth.set(ok(await member.ask(set(`k${at % 3}`, member.store.applied))).index, rowsOf(member.store.world));
  return member.store.applied;
}

beforeEach(async () => {
  member = await arranged();
  warnings = [];
  truth = new Map();
  past = open();
});
afterEach(async () => {
  await past.stop();
  await member.end();
});

describe("the past", () => {
  it("has the rows that the store had, after every entry and in any order, also across a restore", async () => {
    await write(6);
    await past.keepUp();
    await staged(member, "r", [desired("a", 1, "restored"), gone("b", 1)]);
    truth.set(ok(await member.ask(apply("r"))).index, rowsOf(member.store.world));
    await write(6);
    const indexes = [...truth.keys()];
    for (const index of [...indexes, ...indexes.toReversed()]) expect(await rowsAt(index)).toEqual(truth.get(index));
    expect(await rowsAt(member.store.applied + 1)).toBe("not_found");
  });

  it("finds the last entry until a time", async () => {
    member.now = 50_000;
    const early = await write(1);
    member.now = 90_000;
    await write(1);
    expect(await past.moments({ time: 80_000 })).toMatchObject({
      oldest: { index: 2 },
      found: { index: early },
      newest: { index: early + 1 },
    });
    expect(await past.moments({ time: 5 })).toMatchObject({ reason: "compacted" });
  });

  it("reaches back to its oldest base once the log is compacted, after a restart too, and says where that is", async () => {
    const dropped = await write(6);
    await past.keepUp();
    const base = await write(6);
    await past.keepUp();
    const last = await write(2);
    await member.compact(dropped + 1);
    await past.stop();
    past = open();
    await past.keepUp();
    expect(globSync(join(member.dir, "past/*"))).toHaveLength(1);
    expect([await rowsAt(base - 1), await rowsAt(base), await rowsAt(last)]).toEqual([
      "compacted",
      truth.get(base),
      truth.get(last),
    ]);
    expect(await past.moments({})).toMatchObject({ oldest: { index: base } });
  });

  it("passes over a torn base, and over one of another cluster", async () => {
    const base = await write(6);
    await past.keepUp();
    truncateSync(globSync(join(member.dir, "past/*"))[0] ?? "", 40);
    expect([await rowsAt(base), warnings]).toEqual([truth.get(base), ["past-not-kept"]]);
    await past.keepUp();
    await past.stop();
    past = open("c2");
    await past.stop();
    expect(globSync(join(member.dir, "past/*"))).toEqual([]);
  });

  it("keeps no more than four worlds for readers that do not finish", async () => {
    const last = await write(5);
    const releases: (() => void)[] = [];
    const read = async (back: number) => {
      const then = await past.worldAt(last - back, () => true, releases.push.bind(releases));
      return "rejected" in then ? then.reason : last - then.index;
    };
    expect(await Promise.all([0, 1, 2, 3, 4, 0].map(read))).toEqual([0, 1, 2, 3, "too_many", 0]);
    releases[1]?.();
    expect(await read(4)).toBe(4);
  });

  it("spends nothing on a reader that has gone, and lets only sixteen wait", async () => {
    const answers = await Promise.all(Array.from({ length: 17 }, () => past.worldAt(3, () => false)));
    expect(answers.map((answer) => ("rejected" in answer ? answer.reason : "answered"))).toEqual([
      ...Array<string>(16).fill("deadline"),
      "too_many",
    ]);
  });
});
