import { describe, expect, it } from "vitest";
import { DrainAgent, UndrainAgent } from "../../cluster/agent/commands.ts";
import { AgentJoined, AgentReported } from "../../cluster/agent/events.ts";
import { agents } from "../../cluster/agent/state.ts";
import { ClusterRecovered } from "../../cluster/cluster/events.ts";
import { forwardingWorld, tableName } from "../../kernel/world.ts";
import { registry } from "../../registry.ts";
import { advance } from "./advance.ts";
import * as verbs from "./commands.ts";
import { MachineTx } from "./transaction.ts";
import { machineBackup } from "./restore.ts";
import { fleetWith, MachineBench, minute, outcome, sha, someData, withRootDisk, type Box } from "./testing/machine-bench.ts";

const forced = { force: true, reason: "it is dead" };
const wipesData = fleetWith('approval = "automatic"\ndisks_with_data = "wipe"');

function active() {
  const bench = new MachineBench(wipesData);
  const box = bench.box().activate();
  const duty = () => bench.world.get(agents, "worker-1")?.row.duty;
  const view = () => registry.noun("machine")?.view?.render(box.row, 5, bench.world);
  return { bench, box, duty, view };
}

function join(bench: MachineBench, node: string, level = 8): void {
  const profile = { class: "worker", pool: "default", labels: { rack: "r1" }, limits: {} };
  const stamp = { epoch: { generation: 1, index: 1 }, boot: "b", sequence: 1 };
  const state = { version: "0", level, running: 0, strays: [], refused: [], obeys: null };
  bench.record([
    AgentJoined.of(node, { key: sha(node), token: "0".repeat(12), profile, address: "" }),
    AgentReported.of(node, { stamp, state }),
  ]);
}

function adopt(bench: MachineBench, node: string, n = 1): Box {
  const box = bench.box(n);
  join(bench, node);
  box.name = node;
  box.ask(verbs.AdoptMachine);
  box.bootSystem();
  return box;
}

describe("reinstall", () => {
  it("drains, has the agent boot the installer, and plans only when that agent is silent; also with an expired token", () => {
    const { bench, box, duty, view } = active();
    const before = box.row;
    bench.pass(61 * minute);
    expect([box.ask(verbs.InstallMachine), box.ask(verbs.ReinstallMachine)]).toEqual(["illegal_transition", "ok"]);
    expect([box.row.phase, duty(), view()]).toMatchObject(["draining", "draining", { order: null }]);
    box.report();
    expect([box.row.phase, view()]).toMatchObject([
      "reprovisioning",
      { order: { order: "boot-installer", boot: before.report?.stamp.boot } },
    ]);
    box.bootImage();
    expect([box.order.order, box.start()]).toEqual(["wait", "stale"]);
    box.contact("suspected");
    expect([box.sendFacts(), box.row.phase, view(), box.report()]).toEqual(["ok", "install-pending", undefined, "forbidden"]);
    box.carryOut();
    box.bootSystem();
    expect(box.shown).toMatchObject({ phase: "active", node: "worker-1", address: "10.0.0.100", request: null });
    expect([box.row.agentKey === before.agentKey, box.row.consent]).toEqual([false, null]);
  });

  it("asks again when the machine comes back with another disk", () => {
    const { box } = active();
    box.ask(verbs.ReinstallMachine);
    box.report();
    box.contact("lost");
    box.facts = withRootDisk(box.facts, { ...someData, serial: "NEW" });
    box.bootImage();
    expect(box.shown).toMatchObject({
      phase: "reprovisioning",
      waits: { for: expect.stringContaining("consent to wipe /dev/sda") },
    });
    box.ask(verbs.ReinstallMachine);
    expect([box.announce(), box.sendFacts(), box.row.plan?.wipes]).toEqual([
      "ok",
      "ok",
      [{ id: "serial:NEW", wipe: "metadata" }],
    ]);
  });

  it.each([false, true])("ends with its consent when the node is undrained (after the drain: %s)", (isDrained) => {
    const { bench, box } = active();
    box.ask(verbs.ReinstallMachine);
    if (isDrained) box.report();
    bench.do(UndrainAgent.of("worker-1", {}));
    expect(box.row).toMatchObject({ phase: "active", consent: null, request: null, reboot: null });
  });

  it("of a node that does not answer needs force and a reason", () => {
    const { box } = active();
    box.contact("lost");
    box.ask(verbs.ReinstallMachine);
    expect(box.shown.waits?.next).toBe("aether machine reinstall m-000001 --force --reason TEXT");
    expect([box.ask(verbs.ReinstallMachine, { force: true }), box.ask(verbs.ReinstallMachine, forced), box.row.phase]).toEqual([
      "invalid",
      "ok",
      "reprovisioning",
    ]);
  });

  it("waits while the node has the only copy of a volume", () => {
    const { bench, box } = active();
    box.ask(verbs.ReinstallMachine);
    bench.world.apply([{ type: "AgentDrained", v: 1, id: "worker-1" }]);
    const withVolume: typeof bench.world = {
      ...bench.world,
      ...forwardingWorld(() => bench.world),
      count: (table) => (tableName(table) === "volume" ? 1 : bench.world.count(table)),
      by: (table, index, key) =>
        tableName(table) === "volume" && index === "kept" && key === "worker-1"
          ? ([{ id: "db.data", row: { driver: "folder" } }] as never)
          : bench.world.by(table, index, key),
    };
    expect(advance(MachineTx.toRead(withVolume, box.name, bench.now))?.for).toBe(
      "another copy of volume db.data, or its deletion",
    );
    expect(advance(MachineTx.toRead(bench.world, box.name, bench.now))?.for).toBe("it to boot the image");
  });

  it("that never reaches the installer fails, and the untouched machine can serve again", () => {
    const { bench, box, duty } = active();
    box.ask(verbs.ReinstallMachine);
    box.report();
    bench.pass(120 * minute);
    expect([box.row.consent, box.shown.waits?.next]).toEqual([null, "aether machine approve m-000001"]);
    expect([box.ask(verbs.ApproveMachine), box.row.phase, duty()]).toEqual(["ok", "active", "on-duty"]);
  });
});

it("a node's drain is the machine's, and wipes nothing", () => {
  const { bench, box } = active();
  bench.do(DrainAgent.of("worker-1", {}));
  box.returnToImage();
  expect([box.shown, box.order.order]).toMatchObject([{ phase: "draining", maintenance: true }, "boot-disk"]);
  bench.do(UndrainAgent.of("worker-1", {}));
  expect(box.row.phase).toBe("active");
});

it("a released machine is wiped and assigned anew, and no rule installs it again", () => {
  const { box } = active();
  box.ask(verbs.ReleaseMachine);
  box.returnToImage();
  expect([box.row.plan?.action, box.carryOut(), box.row.phase, box.row.assignment]).toEqual(["wipe", "ok", "inspected", null]);
  box.sendFacts();
  expect(box.shown).toMatchObject({ phase: "commissioned", disks: "clean", held: true });
});

it("a machine is retired with a wipe's receipt, or with a reason to keep its disks", () => {
  const { bench, box } = active();
  const other = bench.box(2).activate();
  box.ask(verbs.RetireMachine);
  box.returnToImage();
  expect([box.carryOut(), box.receipt(), box.row.phase, box.row.disks]).toEqual(["ok", "ok", "retired", "clean"]);
  expect([{}, { reason: "sold" }].map((why) => other.ask(verbs.RetireMachine, { keepDisks: true, ...why }))).toEqual([
    "invalid",
    "ok",
  ]);
  other.report();
  expect([other.row.phase, other.row.disks, bench.world.get(agents, "worker-2")?.row.left]).toEqual(["retired", "system", true]);
});

it("a rescue keeps the system, never ends by itself, and returns the node to duty", () => {
  const { bench, box, duty } = active();
  box.ask(verbs.RescueMachine);
  box.returnToImage();
  expect([box.row.phase, box.order.order, box.start()]).toEqual(["rescue", "rescue", "stale"]);
  bench.pass(241 * minute);
  expect([box.row.phase, box.order.order, box.ask(verbs.EndMachineRescue), box.order.order]).toEqual([
    "rescue",
    "wait",
    "ok",
    "boot-disk",
  ]);
  box.bootSystem();
  expect([box.row.phase, duty()]).toEqual(["active", "on-duty"]);
});

describe("adopt", () => {
  it("makes a node's machine active, known to the image, and holds a row that the image has made of it", () => {
    const bench = new MachineBench(wipesData);
    const early = bench.box(1);
    early.bootImage();
    const box = adopt(bench, "web");
    expect([box.shown, box.ask(verbs.AdoptMachine)]).toMatchObject([
      { name: "web", phase: "active", identity: box.facts.identity },
      "ok",
    ]);
    expect([early.row.phase, early.row.plan, box.bootImage()]).toEqual(["inspected", null, "conflict"]);
    early.ask(verbs.RetireMachine);
    expect([box.bootImage(), box.name, box.order.order]).toEqual(["ok", "web", "boot-disk"]);
    box.ask(verbs.ReinstallMachine);
    box.returnToImage();
    expect(box.row.assignment).toMatchObject({ node: "web", labels: { rack: "r1" } });
  });

  it("needs an agent that can report its machine", () => {
    const bench = new MachineBench();
    join(bench, "old", 4);
    expect(["old", "n1", "none"].map((node) => outcome(bench.do(verbs.AdoptMachine.of(node, {}))))).toEqual([
      "conflict",
      "not_found",
      "not_found",
    ]);
  });

  it("a member's machine is not wiped or retired, not even by force, and is rescued only after its drain", () => {
    const box = adopt(new MachineBench(), "n1");
    const asked = [verbs.ReinstallMachine, verbs.ReleaseMachine, verbs.RetireMachine, verbs.RescueMachine].map((verb) =>
      box.ask(verb, forced),
    );
    asked.push(box.ask(verbs.RetireMachine, { ...forced, keepDisks: true }));
    box.ask(verbs.FailMachine, { reason: "it smokes" });
    expect([...asked, box.ask(verbs.InstallMachine, forced)]).toEqual(Array(6).fill("quorum_at_risk"));
  });

  it("another box that takes the node's name gets no orders of the machine, and cannot speak for it", () => {
    const { bench, box, view } = active();
    join(bench, "worker-1");
    expect([view(), box.report(), box.shown.held]).toEqual([undefined, "forbidden", true]);
  });
});

describe("backups", () => {
  it("bring back who serves, but no plan, consent or request; no rule installs what they bring", () => {
    const { bench, box } = active();
    const pending = bench.box(2);
    pending.bootImage();
    box.ask(verbs.ReinstallMachine);
    const fresh = new MachineBench(wipesData);
    for (const { name, row } of [box, pending]) {
      const wanted = machineBackup.wanted(row);
      fresh.record(machineBackup.restore(name, undefined, wanted) as never);
      expect(machineBackup.restore(name, row, wanted)).toEqual([]);
    }
    const served = fresh.box(box.facts);
    const spare = fresh.box(2);
    for (const each of [served, spare]) each.bootImage();
    expect([served.row, served.order.order]).toMatchObject([{ phase: "active", consent: null, request: null }, "boot-disk"]);
    expect(spare.row).toMatchObject({ phase: "commissioned", plan: null });
  });

  it("never change or remove a machine that the cluster knows", () => {
    const bench = new MachineBench();
    const box = bench.box();
    box.bootImage();
    const early = machineBackup.wanted(box.row);
    box.activate();
    expect([early, undefined, 7].map((wanted) => typeof machineBackup.restore(box.name, box.row, wanted))).toEqual(
      Array(3).fill("string"),
    );
  });

  it("a recovery, which may have lost the log's end, voids every plan and consent", () => {
    const { bench, box } = active();
    const pending = bench.box(2);
    const installing = bench.box(3);
    for (const each of [pending, installing]) each.bootImage();
    installing.start();
    box.ask(verbs.ReinstallMachine);
    const ids = { oldClusterId: "ab".repeat(16), clusterId: "cd".repeat(16) };
    bench.record([ClusterRecovered.of("home", { from: "n1", ...ids, member: 2, upTo: 1, chain: sha("") })]);
    box.returnToImage();
    expect([box, pending, installing].map(({ row }) => [row.phase, row.plan])).toEqual([
      ["reprovisioning", null],
      ["commissioned", null],
      ["failed", null],
    ]);
  });
});
