import { rm } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, describe, expect, it, vi } from "vitest";
import { openSnapshots } from "../snapshots.ts";
import { openLevelDbState } from "./state-db.ts";
import { OneMember, picture } from "./testing/one-member.ts";
import type { MemberOptions } from "./testing/one-member.ts";
import { packsPerRun } from "./pack-list.ts";
import { KnownPacks } from "./known-packs.ts";

const members: OneMember[] = [];
const leading = async (options: MemberOptions = {}): Promise<OneMember> => {
  const member = await OneMember.start(options);
  members.push(member);
  member.lead();
  return member;
};

afterEach(async () => {
  for (const member of members.splice(0)) await member.end();
});

describe("the log's horizon", () => {
  it("moves up behind snapshot and flush, keeping the entries asked for", async () => {
    const m = await leading({ snapshotEveryEntries: 100, keepEntries: 30 });
    for (let round = 0; round < 200 && m.log.first() <= 400; round++) {
      m.fill(50);
      m.commit();
      await new Promise((f) => setTimeout(f, 15));
    }
    expect(m.log.first()).toBeGreaterThan(400);
    await expect.poll(() => m.log.first() - (m.snapshots.latest()?.id.index ?? 0)).toBe(-29);
    const history = await m.store.history("box", "b1", 1, 1_000);
    expect(history[0]).toBeGreaterThanOrEqual(m.log.first());
    const before = picture(m);
    await m.restart();
    expect(picture(m)).toEqual(before);
  });

  it("waits longer the more rows there are, because a snapshot writes them all", async () => {
    const m = await leading({ snapshotEveryEntries: 100, keepEntries: 30 });
    m.fill(400, 400);
    m.commit();
    await m.store.flush();
    for (let i = 0; i < 7; i++) {
      m.fill(50, 400);
      m.commit();
      await m.store.flush();
      expect(m.snapshots.latest()).toBeNull();
    }
    m.fill(60, 400);
    m.commit();
    await expect.poll(() => m.snapshots.latest()?.id.index ?? 0).toBeGreaterThanOrEqual(800);
  });

  it("takes history and digests of compacted entries along", async () => {
    const m = await leading({ snapshotEveryEntries: 200, keepEntries: 5, flushMs: 1 });
    const keys = async (): Promise<number> => {
      await m.store.close();
      const db = await openLevelDbState(m.state);
      let n = 0;
      for await (const page of db.scan({ gte: Buffer.from([0]), lt: Buffer.from("meta") })) n += page.length;
      await db.close();
      await m.open();
      return n;
    };
    for (let i = 0; i < 30; i++) {
      m.fill(6);
      m.commit();
      await m.store.flush();
    }
    const before = await keys();
    m.fill(30);
    m.commit();
    await expect.poll(() => m.log.first()).toBeGreaterThan(180);
    await m.store.flush();
    expect(await keys()).toBeLessThan(before / 4);
  });
});

it("a long history is read only where the thing occurs, also after a compaction and at once after a restart", async () => {
  const m = await leading({ snapshotEveryEntries: 3 * packsPerRun, keepEntries: 2.5 * packsPerRun });
  const rare: number[] = [];
  const writeUpTo = async (last: number): Promise<void> => {
    for (let index = m.log.last().index + 1; index <= last; index++) {
      const isRare = [700, 2_100, 3_000].includes(index);
      if (isRare) rare.push(index);
      // The box's number is the index modulo the second argument.
      m.fill(1, isRare ? index - 1 : 1);
      m.commit();
      await m.store.flush();
    }
  };
  await writeUpTo(2_200);
  expect(await m.store.history("box", "b1", 800, 10)).toEqual([2_100]);
  expect(await m.store.history("box", "b0", 1, 1)).toHaveLength(1);
  expect(await m.store.history("box", "b1", 1, 10)).toEqual(rare);
  await writeUpTo(3_200);
  await expect.poll(() => m.log.first()).toBeGreaterThan(1);
  expect(await m.store.history("box", "b1", 1, 10)).toEqual(rare);
  await m.restart();
  const reads = vi.spyOn(KnownPacks.prototype, "meets");
  expect(await m.store.history("box", "none", 1, 10)).toEqual([]);
  expect(reads.mock.calls.length).toBeLessThan(packsPerRun);
  reads.mockRestore();
  expect(await m.store.history("box", "b1", 1, 10)).toEqual(rare);
}, 120_000);

it("a lost snapshot is replaced though no entry may go, so that the state can be rebuilt beside a compacted log", async () => {
  let oldestWanted = Infinity;
  const retention = { oldestWanted: async () => oldestWanted, bytesMax: () => undefined };
  const member = await leading({ snapshotEveryEntries: 50, retention });
  member.fill(60);
  member.commit();
  await expect.poll(() => member.log.first()).toBeGreaterThan(1);

  oldestWanted = member.log.first();
  await member.store.close();
  await rm(join(member.dir, "snap"), { recursive: true });
  member.snapshots = await openSnapshots(join(member.dir, "snap"));
  await member.open();
  member.fill(1);
  member.commit();
  await expect.poll(() => member.snapshots.latest()).not.toBeNull();

  const before = picture(member);
  await member.store.close();
  await rm(member.state, { recursive: true });
  await member.open();
  expect(picture(member)).toEqual(before);
});
