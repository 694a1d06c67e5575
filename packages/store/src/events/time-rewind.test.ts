/** A store whose log was dated a year ahead and is set back: what it then writes, replays and finds. */
import { afterEach, describe, expect, it } from "vitest";
import { timesAheadOf } from "@aether/core/internal/cluster/cluster/state";
import { settings } from "@aether/core/internal/cluster/setting/state";
import { registry } from "@aether/core/internal/registry";
import { initialise } from "@aether/core/internal/testing/rules-bench";
import { stretchAt } from "../backup/times-ahead.ts";
import { indexAt, worldAt } from "../backup/world-at.ts";
import { OneMember } from "./testing/one-member.ts";

const start = Date.UTC(2027, 0, 1);
const minuteMs = 60_000;
const yearMs = 365 * 86_400_000;
const repairedAt = start + 10 * minuteMs;

let member: OneMember;
afterEach(() => member.end());

async function set(id: string, time: number, value: unknown = time): Promise<number> {
  member.now = time;
  const answer = await member.ask({ type: "SetSetting", id, value });
  if (!answer.ok) throw new Error(answer.rejection.message);
  return answer.index;
}

function repair(clock = repairedAt) {
  member.now = repairedAt;
  return member.ask({ type: "RepairLogTime", id: "home", clock });
}

const settingOf = (id: string) => member.store.world.get(settings, id) ?? expect.unreachable();

async function misdatedLog(): Promise<void> {
  member = await OneMember.start({ registry, keepEntries: 1_000 });
  member.lead();
  member.now = start;
  await member.ask(initialise(1));
  await set("before", start + minuteMs);
  for (let count = 0; count < 20; count++) await set("ahead", start + yearMs + count, { at: start + yearMs + count });
  await set("still", start + 5 * minuteMs);
}

describe("a log whose time is set back", () => {
  it("dates entries and rows by the clock again, and leaves users' values and earlier rows alone", async () => {
    await misdatedLog();
    const before = settingOf("before");
    const ahead = settingOf("ahead");
    expect(await repair()).toMatchObject({ ok: true, answer: { from: start + yearMs + 19, to: repairedAt } });
    expect(settingOf("before")).toEqual(before);
    expect(settingOf("ahead")).toEqual({ ...ahead, at: repairedAt });
    await set("after", repairedAt + minuteMs);
    expect(settingOf("after").at).toBe(repairedAt + minuteMs);
  });

  it("is refused while the caller's clock and the leader's differ, and changes nothing a second time", async () => {
    await misdatedLog();
    expect(await repair(start + yearMs)).toMatchObject({ ok: false, rejection: { reason: "conflict" } });
    expect(await repair()).toMatchObject({ ok: true, changed: true });
    expect(await repair()).toMatchObject({ ok: true, changed: false });
  });

  it("decides nothing on rows that the repair in flight is about to change", async () => {
    await misdatedLog();
    const repaired = repair();
    const meanwhile = await member.ask({ type: "SetSetting", id: "ahead", value: 1 });
    expect(meanwhile).toMatchObject({ ok: false, rejection: { reason: "not_ready" } });
    await repaired;
  });

  it("gives the same state after a crash, a restart and a replay from the first entry", async () => {
    await misdatedLog();
    await repair();
    const { applied } = member.store;
    const digest = member.store.stateDigest();
    await member.crash();
    expect(member.store.stateDigest()).toEqual(digest);
    await member.restart();
    expect(member.store.stateDigest()).toEqual(digest);
    const replayed = await worldAt({ store: member.store, registry, reader: null }, applied);
    expect(replayed.ok && [replayed.at, replayed.world.get(settings, "ahead")]).toEqual([repairedAt, settingOf("ahead")]);
  });

  it("finds the entries of times before and after the wrong stretch, and refuses a time within it", async () => {
    await misdatedLog();
    await repair();
    const after = await set("after", repairedAt + minuteMs);
    await set("last", repairedAt + 3 * minuteMs);
    const { store } = member;
    const now = repairedAt + 4 * minuteMs;
    expect(await indexAt(store, start + minuteMs, timesAheadOf(store.world))).toBe(settingOf("before").index);
    expect(await indexAt(store, repairedAt + 2 * minuteMs, timesAheadOf(store.world))).toBe(after);
    expect(await stretchAt(store, start + minuteMs, now)).toBeNull();
    expect(await stretchAt(store, repairedAt + 2 * minuteMs, now)).toBeNull();
    expect(await stretchAt(store, start + 6 * minuteMs, now)).toMatchObject({
      from: settingOf("before").index + 1,
      to: after - 2,
    });
  });
});
