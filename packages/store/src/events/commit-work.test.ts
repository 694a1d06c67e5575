/** Counts the work that a commit costs a member. A count that rises means that a decision behind the speed of writes is lost. */
import { byName } from "@aether/core/internal/kernel/world";
import { afterEach, describe, expect, it, vi } from "vitest";
import { eventLoop } from "../timing.ts";
import { bareKey, type StateDb } from "./state-db.ts";
import { OneMember } from "./testing/one-member.ts";
import { packView } from "./value-codec.ts";

const members: OneMember[] = [];
afterEach(async () => {
  for (const member of members.splice(0)) await member.end();
});

/** A leader whose flush timer fires only at `passFlushTime`, which waits for a flush that this begins. */
async function watchedMember() {
  const timers = new Set<() => void>();
  const after = (_ms: number, due: () => void) => {
    timers.add(due);
    return () => void timers.delete(due);
  };
  const written = { rows: 0 };
  const wrapDb = (db: StateDb): StateDb => ({
    ...db,
    write: (ops) => {
      written.rows += ops.filter(({ key }) => bareKey(key)[0] === "r".charCodeAt(0)).length;
      return db.write(ops);
    },
  });
  const member = await OneMember.start({ timing: { ...eventLoop, after }, wrapDb });
  members.push(member);
  member.lead();
  const flush = vi.spyOn(member.store, "flush");
  const passFlushTime = async (): Promise<void> => {
    const due = [...timers];
    timers.clear();
    for (const run of due) run();
    await flush.mock.results.at(-1)?.value;
  };
  const apply = (entries: number): void => {
    member.fill(entries, boxes);
    member.commit();
  };
  return { member, written, apply, passFlushTime };
}

const boxes = 100;

describe("a changed row", () => {
  it("is encoded once, for a checkpoint's digest and the flush together", async () => {
    const { member, written, apply } = await watchedMember();
    apply(boxes);
    // Whatever encodes the row reads this field.
    const readField = vi.fn<() => string>(() => "watched");
    Object.defineProperty(member.store.world.get(byName("box"), "b1")?.row, "watched", { enumerable: true, get: readField });
    member.store.stateDigest();
    expect(readField).toHaveBeenCalled();
    readField.mockClear();
    await member.store.flush();
    expect(written.rows).toBe(boxes);
    expect(readField).not.toHaveBeenCalled();
  });

  it("is encoded without new memory for the encoder", () => {
    const pools = new Set(Array.from({ length: 1_000 }, () => packView("x".repeat(300)).buffer));
    expect(pools.size).toBeLessThanOrEqual(2);
  });
});

it("a flush outpaces a member that changes 500 rows in each turn of the event loop, so that flushes do not grow", async () => {
  const rows = 8_192;
  const change = (count: number): void => {
    member.fill(count, Number.MAX_SAFE_INTEGER);
    member.commit();
  };
  let isLoaded = true;
  const immediate = (resume: () => void): void =>
    eventLoop.immediate(() => {
      if (isLoaded) change(500);
      resume();
    });
  const member = await OneMember.start({ flushMs: 60_000, flushRows: 1_000_000, timing: { ...eventLoop, immediate } });
  members.push(member);
  member.lead();
  change(rows);
  const flushed = await member.store.flush();
  isLoaded = false;
  expect(member.store.applied - flushed).toBeLessThan(rows / 2);
});

// A member that restarts alone serves its flushed rows, so their age is a promise (docs/concepts/without-members.md).
it("a busy member flushes on time, and writes a row once however often the row has changed", async () => {
  const { member, written, apply, passFlushTime } = await watchedMember();
  apply(2_500);
  await passFlushTime();
  expect(member.store.stats().flushed).toBe(member.store.applied);
  expect(written.rows).toBe(boxes);
});
