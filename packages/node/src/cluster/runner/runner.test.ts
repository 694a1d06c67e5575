import { reject, type Command } from "@aether/core/internal/kernel/command";
import { changedIds, dueIds, type Wakeup } from "@aether/core/internal/kernel/controller";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import type { Answer } from "@aether/store/internal/types";
import { describe, expect, it } from "vitest";
import { makeLog } from "../../base/process/log.ts";
import { inFlightMax } from "./command-window.ts";
import { fromPure, type ControllerContext, type NodeController, type Reconciler } from "./controller.ts";
import { Runner, sweepEveryMs } from "./runner.ts";
import { ManualStore } from "./testing/manual-store.ts";
import { changedMax } from "./worker.ts";

const accepted: Answer = { ok: true, index: 1, version: 1, changed: true, replayed: false };
const refused: Answer = { ok: false, rejection: reject("overloaded", "too many"), leader: 1 };
const ends = (ids: readonly string[]): Command[] => ids.map((id) => ({ type: "End", id }));
const many = (length: number): string[] => Array.from({ length }, (_, at) => String(at));

function followLeases(wakeup: Wakeup): void {
  changedIds(wakeup, "lease");
  dueIds(wakeup, "lease");
}

/** A controller of leases that notes its wake-ups. */
function spy(reconcile: Reconciler["reconcile"] = () => [], more: Partial<NodeController> = {}) {
  const seen = { passes: [] as string[], contexts: [] as ControllerContext[], stops: 0 };
  const textOf = ({ sweep, changed, due }: Wakeup) =>
    sweep ? "sweep" : [...changed, ...due.map(({ id }) => `due:${id}`)].join(" ");
  const start = (context: ControllerContext): Reconciler => {
    seen.contexts.push(context);
    return {
      reconcile(wakeup, now) {
        if (more.watchesLog !== true) followLeases(wakeup);
        seen.passes.push(textOf(wakeup));
        return reconcile(wakeup, now);
      },
      stop: () => void seen.stops++,
    };
  };
  return Object.assign(seen, { name: "spy", start, ...more });
}

/** A leader at time 0, after the first sweep. A row is its own due time. */
async function leading(...controllers: NodeController[]) {
  const world = new MemoryWorld(["lease", "token"].map((name) => ({ name, due: (row: unknown) => row as number | null })));
  const timers = makeManualClock(0);
  const sent: { id: string; at: number; done: (answer: Answer) => void }[] = [];
  const state = { answer: null as Answer | null, aheadMs: 0, lines: [] as string[] };
  const store = new ManualStore(world, ({ id }, done) => {
    sent.push({ id, at: timers.now(), done });
    if (state.answer !== null) done(state.answer);
  });
  const log = makeLog(
    (line) => state.lines.push(line),
    () => new Date(0),
  );
  const runner = new Runner(controllers, { node: "n1", store, timers, clock: { now: () => timers.now() + state.aheadMs }, log });
  const put = (name: string, id: string, row: number | null = null): Promise<void> => {
    world.put({ name }, { id, version: 1, index: 1, at: 0, row });
    store.announce([`${name}/${id}`]);
    return timers.advance(0);
  };
  await timers.advance(0);
  return { store, timers, sent, state, runner, put };
}

describe("a controller is woken", () => {
  it("by changes of the nouns that it follows, and otherwise only for a rare sweep", async () => {
    const c = spy();
    const { store, timers, put } = await leading(c);
    await put("token", "t", 50);
    store.announce(["lease/a/b", "token/t"]);
    await put("lease", "c");
    await timers.advance(sweepEveryMs - 1);
    expect(c.passes).toEqual(["sweep", "lease/a/b lease/c"]);
    await timers.advance(sweepEveryMs + 1);
    expect(c.passes.slice(2)).toEqual(["sweep", "sweep"]);
  });

  it.each([
    ["a snapshot", null],
    ["too many changes", many(changedMax + 1).map((id) => `lease/${id}`)],
  ])("for a sweep by %s", async (_, things) => {
    const c = spy();
    const { store, timers } = await leading(c);
    store.announce(things);
    await timers.advance(0);
    expect(c.passes).toEqual(["sweep", "sweep"]);
  });

  it("once at each due time, also beside a row that stays overdue", async () => {
    const times: number[] = [];
    const c = spy((_, now) => (times.push(now), []));
    const { timers, put } = await leading(c);
    await put("lease", "late", 4_500);
    await put("lease", "early", 300);
    await timers.advance(60_000);
    expect([times.slice(3), c.passes.slice(3)]).toEqual([
      [300, 4_500],
      ["due:early", "due:early due:late"],
    ]);
  });

  it("by a due time that a correction of cluster time has passed", async () => {
    const c = spy();
    const { timers, put, state } = await leading(c);
    await put("lease", "a", 3_600_000);
    state.aheadMs = 3_600_000;
    await timers.advance(1_000);
    expect(c.passes.at(-1)).toBe("due:a");
  });

  it("when it asks, and no closer together than its gap", async () => {
    const times: number[] = [];
    const c = spy((_, now) => (times.push(now), []), { gapMs: 100 });
    const { timers } = await leading(c);
    c.contexts[0]?.wake();
    for (const ms of [900, 500, 700]) c.contexts[0]?.wakeIn(ms);
    await timers.advance(5_000);
    expect(times).toEqual([0, 100, 500]);
  });

  it("by any entry if it watches the log", async () => {
    const c = spy(undefined, { watchesLog: true });
    await (await leading(c)).put("token", "t");
    expect(c.passes).toEqual(["sweep", ""]);
  });
});

describe("a pass", () => {
  it("that is slow holds up no other controller, and misses no change", async () => {
    const gate = Promise.withResolvers<Command[]>();
    const slow = spy(() => gate.promise);
    const quick = spy();
    const { timers, put } = await leading(slow, quick);
    await put("lease", "a");
    await put("lease", "b");
    expect([slow.passes, quick.passes]).toEqual([["sweep"], ["sweep", "lease/a", "lease/b"]]);
    gate.resolve([]);
    await timers.advance(0);
    expect(slow.passes).toEqual(["sweep", "lease/a lease/b"]);
  });

  it("sends 5,000 commands in order, with a bounded number in flight", async () => {
    const { timers, sent, state } = await leading(spy(() => ends(many(5_000))));
    expect(sent).toHaveLength(inFlightMax);
    state.answer = accepted;
    sent[0]?.done(accepted);
    await timers.advance(0);
    expect(sent.map(({ id }) => id)).toEqual(many(5_000));
  });

  it("that is refused is repeated at growing intervals, while other changes do not wait", async () => {
    const pure = fromPure({ name: "pure", reconcile: (_, wakeup) => ends(changedIds(wakeup, "lease")) });
    const { timers, sent, state, put } = await leading(pure);
    state.answer = refused;
    await put("lease", "a");
    await timers.advance(1_000);
    state.answer = accepted;
    await put("lease", "b");
    await timers.advance(60_000);
    expect(sent.map(({ id, at }) => `${id}@${at}`)).toEqual(["a@0", "a@200", "a@600", "b@1000", "a@1400"]);
  });

  it("that throws is logged and pauses its controller, which then gets all wake-ups", async () => {
    const c = spy(({ sweep }, now) => (sweep || now > 0 ? [] : Promise.reject(new Error("broken"))));
    const { timers, state, put } = await leading(c);
    await put("lease", "a");
    await put("lease", "b");
    await timers.advance(60_000);
    expect(c.passes).toEqual(["sweep", "lease/a", "lease/b lease/a"]);
    expect(state.lines).toEqual([expect.stringContaining("controller-failed controller=spy message=broken")]);
  });
});

describe("leadership", () => {
  it("that has ended sends nothing more, even if the member leads again", async () => {
    const c = spy((_, now) => (now === 0 ? ends(many(1_000)) : []));
    const { store, timers, sent, put } = await leading(c);
    store.become("follower", 2);
    await put("lease", "a", 10);
    store.become("leader", 3);
    await timers.advance(1_000);
    expect([c.passes, c.stops]).toEqual([["sweep"], 1]);
    store.announce([]);
    for (const { done } of sent) done(accepted);
    expect(await c.contexts[0]?.submit({ type: "End", id: "late" })).toMatchObject({ ok: false });
    await timers.advance(60_000);
    expect([c.passes, sent.length]).toEqual([["sweep", "sweep"], inFlightMax]);
  });

  it("does not restart a controller of every member; stopping the runner leaves no timer", async () => {
    const c = spy(undefined, { runsOn: "member" });
    const { store, timers, runner, put } = await leading(c);
    store.become("follower", 2);
    await timers.advance(0);
    await put("lease", "a");
    c.contexts[0]?.wakeIn(100);
    await runner.stop();
    await put("lease", "b");
    expect([c.passes, c.stops, timers.waiting()]).toEqual([["sweep", "sweep", "lease/a"], 1, 0]);
  });
});
