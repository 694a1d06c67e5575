import { reject } from "@aether/core/internal/kernel/command";
import { changedIds, dueIds, reviewEach, type Controller } from "@aether/core/internal/kernel/controller";
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import { readersMax } from "@aether/core/internal/kernel/subscriptions/key-readers";
import { byName, type Table, type World } from "@aether/core/internal/kernel/world";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { describe, expect, it } from "vitest";
import { makeLog } from "../../base/process/log.ts";
import { fromPure, type NodeController } from "./controller.ts";
import { Runner, sweepEveryMs } from "./runner.ts";
import { ManualStore } from "./testing/manual-store.ts";

interface Key {
  readonly lock: string;
  readonly isPolished?: true;
  readonly until?: number;
}

const doors: Table<object> = { name: "door" };
const keys: Table<Key, "lock"> = {
  name: "key",
  indexes: { lock: ({ lock }) => [lock] },
  due: ({ until }) => until ?? null,
  isRoutineChange: (_before, after) => after.isPolished === true,
};

/** A leader with two doors, and a key of the front door's lock. */
class House {
  readonly world = new MemoryWorld([doors, keys] as readonly Table[]);
  readonly timers = makeManualClock(0);
  readonly submitted = new Array<string>();
  readonly foundBySweeps = new Array<string>();
  readonly errors = new Array<string>();
  isRefusing = false;
  readonly store = new ManualStore(this.world, ({ id }, done) => {
    this.submitted.push(id);
    if (this.isRefusing) done({ ok: false, rejection: reject("overloaded", "too many"), leader: 1 });
    else done({ ok: true, index: 1, version: 1, changed: true, replayed: false });
  });

  start(reconcile: Controller["reconcile"]): Promise<this> {
    return this.run(fromPure({ name: "opener", reconcile }));
  }

  async run(controller: NodeController): Promise<this> {
    for (const id of ["front", "back"]) this.write(doors, id, {});
    this.write(keys, "old", { lock: "front-lock" });
    void new Runner([controller], {
      node: "n1",
      store: this.store,
      timers: this.timers,
      clock: this.timers,
      log: makeLog(
        () => undefined,
        () => new Date(0),
      ),
      onSweepFoundWork: (name) => this.foundBySweeps.push(name),
      onError: (error) => this.errors.push(String(error)),
    });
    await this.wait(5_000);
    return this;
  }

  write<Row>(table: Table<Row>, id: string, row: Row | undefined): void {
    if (row === undefined) this.world.delete(table, id);
    else this.world.put(table, { id, version: 1, index: 1, at: 0, row });
  }

  change<Row>(table: Table<Row>, id: string, row: Row | undefined): Promise<readonly string[]> {
    this.write(table, id, row);
    this.store.announce([`${table.name}/${id}`]);
    return this.wait(0);
  }

  /** Resolves with the ids of the commands that were submitted meanwhile. */
  async wait(ms: number): Promise<readonly string[]> {
    await this.timers.advance(ms);
    return this.submitted.splice(0);
  }
}

const open = (id: string) => ({ type: "Open", id });

/** Each review of a door submits a command with its id. */
const reviewing = (read: (world: World, door: string) => unknown, house = new House()): Promise<House> =>
  house.start((world, wakeup) =>
    reviewEach(world, wakeup, [doors], (door) => {
      read(world, door);
      return [open(door)];
    }),
  );

describe("a subject is reviewed", () => {
  it("when its own row is made or removed", async () => {
    const house = await reviewing(() => undefined);
    expect(await house.change(doors, "side", {})).toEqual(["side"]);
    expect(await house.change(doors, "back", undefined)).toEqual(["back"]);
    expect(await house.change(keys, "old", undefined)).toEqual([]);
  });

  it.each(["", "-key"])("when a row appears that it has found absent (DOOR%s), but not for a routine change", async (suffix) => {
    const house = await reviewing((world, door) => world.get(keys, door + suffix));
    expect(await house.change(keys, `back${suffix}`, { lock: "any" })).toEqual(["back"]);
    expect(await house.change(keys, `back${suffix}`, { lock: "any", isPolished: true })).toEqual([]);
    expect(await house.change(keys, `back${suffix}`, undefined)).toEqual(["back"]);
  });

  it.each(["by", "countBy", "sumBy"] as const)("when a row gains or loses a key that it has read with %s", async (method) => {
    const house = await reviewing((world, door) => {
      const read: (table: typeof keys, index: "lock", key: string) => unknown = world[method];
      return read(keys, "lock", `${door}-lock`);
    });
    expect(await house.change(keys, "old", { lock: "shed-lock" })).toEqual(["front"]);
    expect(await house.change(keys, "new", { lock: "back-lock" })).toEqual(["back"]);
    expect(await house.change(keys, "new", { lock: "back-lock" })).toEqual(method === "countBy" ? [] : ["back"]);
    expect(await house.change(keys, "new", undefined)).toEqual(["back"]);
    expect(await house.change(keys, "old", undefined)).toEqual([]);
  });

  it("when a row loses the key that a snapshot has given it", async () => {
    const house = await reviewing((world, door) => world.by(keys, "lock", `${door}-lock`));
    house.write(keys, "old", { lock: "back-lock" });
    house.store.announce(null);
    await house.wait(0);
    expect(await house.change(keys, "old", undefined)).toEqual(["back"]);
  });

  it("when the number of rows changes that it has counted", async () => {
    const house = await reviewing((world, door) => door === "back" && world.count(keys));
    expect(await house.change(keys, "old", { lock: "any" })).toEqual([]);
    expect(await house.change(keys, "new", { lock: "any" })).toEqual(["back"]);
    expect(await house.change(keys, "new", undefined)).toEqual(["back"]);
  });

  it("after any change of a table that it has listed, or searched by the table's name", async () => {
    const house = await reviewing((world, door) => (door === "back" ? world.all(keys) : world.by(byName("key"), "lock", "none")));
    expect(await house.change(keys, "new", { lock: "any" })).toEqual(["back", "front"]);
  });

  it("again when its command was refused", async () => {
    const house = await reviewing((world, door) => world.by(keys, "lock", `${door}-lock`));
    house.isRefusing = true;
    await house.change(keys, "old", undefined);
    house.isRefusing = false;
    expect(await house.wait(60_000)).toEqual(["front"]);
  });

  it("with thousands of others that read the same row, and then after a rest", async () => {
    const house = new House();
    for (let door = 0; door < 2 * readersMax; door++) house.write(doors, `door-${door}`, {});
    await reviewing((world) => world.get(keys, "master"), house);
    expect(await house.change(keys, "master", { lock: "any" })).toHaveLength(house.world.count(doors));
    expect(await house.change(keys, "master", undefined)).toEqual([]);
    expect(await house.change(doors, "side", {})).toEqual(["side"]);
    expect(await house.wait(100)).toHaveLength(house.world.count(doors));
  });

  it("when the guard opens that has kept its controller from reviewing", async () => {
    const house = await new House().start((world, wakeup) =>
      world.get(keys, "master") === undefined ? [] : reviewEach(world, wakeup, [doors], (door) => [open(door)]),
    );
    expect(await house.change(keys, "master", { lock: "any" })).toEqual(["back", "front"]);
  });
});

describe("a controller without subjects", () => {
  it("is woken by a row that it has read once and remembers, and by no other row", async () => {
    const house = await new House().start((world, { sweep }) => {
      if (sweep) world.get(keys, "master");
      return [open("front")];
    });
    expect(await house.change(keys, "new", { lock: "any" })).toEqual([]);
    expect(await house.change(keys, "master", { lock: "any" })).toEqual(["front"]);
    expect(await house.change(keys, "master", undefined)).toEqual(["front"]);
  });

  it("is woken by the due times that it asks for", async () => {
    const house = await new House().start((_world, wakeup) => dueIds(wakeup, keys.name).map(open));
    expect(await house.change(keys, "new", { lock: "any", until: 8_000 })).toEqual([]);
    expect(await house.wait(3_000)).toEqual(["new"]);
  });

  it("is swept, at most once a second, for a table that it reads but whose changes it does not ask for", async () => {
    const house = await new House().start((world, wakeup) => {
      world.all(keys);
      return (wakeup.sweep ? ["all"] : changedIds(wakeup, doors.name)).map(open);
    });
    await house.change(keys, "new", { lock: "any" });
    expect(await house.wait(1)).toEqual(["all"]);
    await house.change(keys, "new", undefined);
    expect(await house.wait(900)).toEqual([]);
    expect(await house.wait(100)).toEqual(["all"]);
    expect(await house.change(doors, "side", {})).toEqual(["side"]);
    await house.change(keys, "old", { lock: "front-lock", isPolished: true });
    expect(await house.wait(60_000)).toEqual([]);
  });
});

it("a periodic sweep is counted once if it finds work that no wake-up has found", async () => {
  const house = new House();
  // This read goes past the controller's own world, so it subscribes to nothing.
  await house.start(() => (house.world.count(keys) === 0 ? [open("front"), open("back")] : []));
  await house.wait(sweepEveryMs);
  expect(await house.change(keys, "old", undefined)).toEqual([]);
  expect(house.foundBySweeps).toEqual([]);
  await house.wait(sweepEveryMs);
  expect(house.foundBySweeps).toEqual(["opener"]);
});

it.each([
  ["continuePass", ["opener"]],
  ["wake", []],
] as const)("work in the pass that a sweep asks for with %s is counted for %j", async (method, counted) => {
  const house = await new House().run({
    name: "opener",
    start: (context) => ({
      reconcile({ sweep }) {
        if (sweep) context[method]?.();
        return sweep ? [] : [open("front")];
      },
    }),
  });
  expect(await house.wait(sweepEveryMs)).toEqual(["front"]);
  expect(house.foundBySweeps).toEqual(counted);
});

it.each([
  [0, []],
  [1, []],
  [1_000, ["opener"]],
])("a sweep does the work of a timer that is due %i ms later, and counts %j", async (laterMs, counted) => {
  const house = await new House().run({
    name: "opener",
    start: ({ wakeIn }) => ({
      reconcile(_wakeup, now) {
        if (now >= sweepEveryMs) return [open("front")];
        wakeIn(sweepEveryMs + laterMs - now);
        return [];
      },
    }),
  });
  expect(await house.wait(sweepEveryMs)).toContain("front");
  expect(house.foundBySweeps).toEqual(counted);
});

it("a routine change is not listed", async () => {
  const house = await new House().start((world, wakeup) => {
    world.all(keys);
    return changedIds(wakeup, keys.name).map(open);
  });
  expect(await house.change(keys, "old", { lock: "front-lock", isPolished: true })).toEqual([]);
  expect(await house.change(keys, "old", undefined)).toEqual(["old"]);
});

it("a controller with subjects and listed changes is swept for what else it reads", async () => {
  const house = await new House().start((world, wakeup) => {
    world.all(keys);
    changedIds(wakeup, doors.name);
    return reviewEach(world, wakeup, [doors], (door) => [open(door)]);
  });
  await house.change(keys, "old", undefined);
  expect(await house.wait(1)).toEqual(["back", "front"]);
});

it("a second review of the same tables in one pass is an error", async () => {
  const house = await new House().start((world, wakeup) => [1, 2].flatMap(() => reviewEach(world, wakeup, [doors], () => [])));
  expect(house.errors[0]).toContain("the subjects of door were taken twice");
});

it("a command of earlier work is not counted for a sweep that still waits for its pass", async () => {
  const house = new House();
  await house.run({
    name: "sender",
    gapMs: 1_000,
    start({ wakeIn, submit }) {
      wakeIn(sweepEveryMs - 100);
      house.timers.after(sweepEveryMs + 100, () => void submit(open("receipt")));
      return { reconcile: () => [] };
    },
  });
  expect(await house.wait(sweepEveryMs)).toEqual(["receipt"]);
  expect(house.foundBySweeps).toEqual([]);
});
