import { describe, expect, it, onTestFinished } from "vitest";
import { ChangeChassisVlans, SetChassis } from "@aether/core/internal/fencing/chassis/commands";
import type { Manager } from "@aether/core/internal/fencing/chassis/events";
import { chassisTable, type ChassisRow } from "@aether/core/internal/fencing/chassis/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import type { Answer } from "@aether/store/internal/types";
import { listAt } from "../bmc/json.ts";
import { noPauses } from "../bmc/testing/fake-device.ts";
import { chassisController } from "./controller.ts";
import { openEnclosure } from "./enclosure.ts";
import { FakeOme } from "./testing/fake-ome.ts";
import { FakeOneView } from "./testing/fake-oneview.ts";

/** The real rules and controller. The test makes each pass. */
async function start(fake: FakeOme | FakeOneView, changes: Partial<Manager> = {}) {
  await fake.listen();
  onTestFinished(() => fake.close());
  const bench = readyCluster(1);
  bench.try(SetChassis.of("c1", { manager: { ...fake.manager, ...changes } }));
  const leader = { now: 0, barrier: (): unknown => 1, woken: (_inMs: number): void => undefined };
  const controller = chassisController({
    timers: { now: () => leader.now },
    gateway: { barrier: async () => leader.barrier() as number },
    openEnclosure: async (manager, signal) => openEnclosure(manager, fake.password, signal, noPauses),
  });
  const submit = async (command: Command) => ({ ok: true, ...bench.try(command, memberOf("n1")) }) as unknown as Answer;
  const wakeIn = (ms: number) => leader.woken(ms);
  const elect = () => controller.start({ world: bench.world, submit, isActive: () => true, wake: () => wakeIn(0), wakeIn });
  let reconciler = elect();
  /** Gives 0 after a check, or the time until the next. */
  const pass = () =>
    new Promise<number>((resolve) => {
      leader.woken = resolve;
      void reconciler.reconcile({ changed: new Set(), due: [], sweep: true }, 0);
    });
  const row = () => bench.world.get(chassisTable, "c1")?.row as ChassisRow;
  const order = (add: number[], remove: number[] = [], slots = [1]) =>
    bench.try(ChangeChassisVlans.of("c1", { slots, add, remove }));
  return {
    fake,
    bench,
    leader,
    pass,
    row,
    order,
    ports: (slot = 1) => [1, 2].map((port) => fake.vlansOf(slot, port).join()).join(" | "),
    async change(...args: Parameters<typeof order>) {
      order(...args);
      await pass();
      expect(fake.sessions.size).toBe(0);
      return row().seen?.slots[0];
    },
    changeLeader: () => {
      void reconciler.stop?.();
      reconciler = elect();
    },
  };
}

const settingsOf = ({ resources }: FakeOme | FakeOneView) => JSON.stringify(resources).replaceAll(/"eTag":"[^"]*"/g, "");

describe.each([
  ["OneView", FakeOneView],
  ["OME-M", FakeOme],
])("VLANs in %s", (_name, Fake) => {
  it("stand side by side, and leave everything as it was when they are removed", async () => {
    const s = await start(new Fake());
    for (const resource of Object.values(s.fake.resources)) if (!("VlanMinimum" in resource)) resource["ofNewerFirmware"] = [7];
    const before = settingsOf(s.fake);
    await s.change([20]);
    expect(await s.change([30])).toEqual({ slot: 1, power: "on", others: "10", fault: null });
    expect([s.ports(1), s.ports(2)]).toEqual(["10,20,30 | 10,20,30", "10 | 10"]);
    await s.change([], [20]);
    expect(s.ports()).toBe("10,30 | 10,30");
    await s.change([], [30]);
    expect([settingsOf(s.fake), s.row().claims]).toEqual([before, []]);
  });

  it("stay where somebody else added them, also between Aether's reading and its write", async () => {
    const s = await start(new Fake());
    let writes = 0;
    s.leader.barrier = () => {
      if (writes === 0) s.fake.setByHand(1, 1, [10, 20, 40]);
      return ++writes;
    };
    await s.change([10, 20, 30]);
    expect(s.ports()).toBe("10,20,40,30 | 10,20,30");
    expect(await s.change([], [10, 20, 30, 40])).toMatchObject({ others: "10,20,40", fault: null });
    expect(s.ports()).toBe("10,20,40 | 10");
  });

  it("are not written without the barrier, or for an order that was withdrawn", async () => {
    const s = await start(new Fake());
    s.leader.barrier = () => ({ rejected: true });
    await s.change([20]);
    s.leader.barrier = () => 1;
    s.fake.intercept = ({ path }) => void (/networks$/i.test(path) && s.order([], [20, 30]));
    await s.change([30]);
    expect([s.ports(), s.row().seen]).toEqual(["10 | 10", null]);
  });

  it("are known as Aether's by the next leader, when the first one never saw its task end", async () => {
    const s = await start(new Fake());
    s.fake.taskPolls = 1;
    s.fake.intercept = ({ path }) => void (/tasks\/0|Jobs\(0/.test(path) && s.changeLeader());
    await s.change([20]);
    expect([s.ports(), s.row().seen]).toEqual(["10,20 | 10", null]);
    await s.change([], [20]);
    expect(s.ports()).toBe("10 | 10");
  });

  it.each([
    ["in failure", "has failed: Failed"],
    ["without effect", "did not make it"],
  ] as const)("are tried again after a task that ends %s", async (end, fault) => {
    const s = await start(new Fake());
    s.fake.tasksEnd = end;
    expect((await s.change([20]))?.fault).toContain(fault);
    s.fake.tasksEnd = "well";
    expect(await s.pass()).toBe(30_000);
    s.leader.now += 30_000;
    await s.pass();
    expect([s.ports(), s.row().seen?.slots[0]?.fault]).toEqual(["10,20 | 10,20", null]);
  });

  it("are added although others cannot be", async () => {
    const s = await start(new Fake());
    expect((await s.change([1, 20, 121, 122], [], [1, 3]))?.fault).toMatch(
      /^VLAN 1: it is the port's untagged network; VLAN 121-122: /,
    );
    expect([s.ports(), s.row().seen?.slots[2]?.fault]).toEqual(["10,20 | 10,20", "the manager shows no server in slot 3"]);
  });

  it("need ports that exist", async () => {
    const s = await start(new Fake(), { ports: ["eth0"] });
    expect((await s.change([20]))?.fault).toMatch(/there is no \w+ eth0; found: .*Mezz/);
  });
});

it("the check every 10 minutes repairs a VLAN, and otherwise writes nothing", async () => {
  const s = await start(new FakeOneView());
  await s.change([20]);
  const entries = s.bench.entries.length;
  expect(await s.pass()).toBe(600_000);
  s.leader.now += 600_000;
  expect([await s.pass(), s.bench.entries.length]).toEqual([0, entries]);
  s.fake.setByHand(1, 2, []);
  s.leader.now += 600_000;
  await s.pass();
  expect(s.ports()).toBe("10,20 | 20");
});

it("endless conflicts and an endless task end as faults", async () => {
  const s = await start(new FakeOneView());
  s.fake.intercept = ({ method }) => (method === "PUT" ? { status: 412 } : undefined);
  expect([(await s.change([20]))?.fault, s.row().claims]).toEqual([expect.stringContaining("each of 5 attempts"), []]);
  s.fake.intercept = () => undefined;
  s.fake.tasksEnd = "never";
  expect((await s.change([20]))?.fault).toContain("has not ended within 5 minutes");
});

it("a network set that another server uses is left alone", async () => {
  const s = await start(new FakeOneView(), { ports: ["tenants-1"] });
  const [connection] = listAt(s.fake.resource("/rest/server-profiles/2"), "connectionSettings", "connections");
  Object.assign(connection as object, { networkUri: "/rest/network-sets/1-1" });
  expect([(await s.change([20]))?.fault, s.ports()]).toEqual([expect.stringContaining("of blade 2, shares"), "10 | 10"]);
});
