/** A machine whose hardware, class or policy has changed since its installation, and one that has to wait for long. */
import { describe, expect, it } from "vitest";
import { LabelAgent } from "../../cluster/agent/commands.ts";
import { agents } from "../../cluster/agent/state.ts";
import { aDisk, aNic, anInventory } from "../hardware/testing/inventories.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { SetSetting } from "../../cluster/setting/commands.ts";
import * as verbs from "./commands.ts";
import { MachineTx } from "./transaction.ts";
import { slotsSetting } from "./limits.ts";
import { machineBackup } from "./restore.ts";
import { machines } from "./state.ts";
import { fleetWith, MachineBench, minute, outcome, someData, withRootDisk, type Box } from "./testing/machine-bench.ts";
import { previewWipes } from "./verbs.ts";

const hour = 60 * minute;
const forced = { force: true, reason: "it is dead" };
const withPolicy = (line: string): string => fleetWith().replace("[profiles", `${line}\n[profiles`);

function active(fleet = fleetWith()) {
  const bench = new MachineBench(fleet);
  return { bench, box: bench.box().activate() };
}

function reinstall(box: Box, fields: object = {}): void {
  expect([box.ask(verbs.ReinstallMachine, fields), box.returnToImage()]).toEqual(["ok", "ok"]);
  expect([box.carryOut(), box.bootSystem()], box.shown.waits?.for).toEqual(["ok", "ok"]);
}

describe("a retirement", () => {
  it("wipes what the policy adds, although the hints now meet two disks", () => {
    const { box } = active(withPolicy('wipe.others = "erase"'));
    box.facts = { ...box.facts, disks: [...box.facts.disks, aDisk({ name: "/dev/sdc", serial: "SSD-new" })] };
    box.report();
    box.ask(verbs.RetireMachine);
    box.returnToImage();
    expect(box.row.plan?.wipes.map(({ id }) => id)).toEqual(["serial:SSD-1", "serial:HDD-1", "serial:SSD-new"]);
  });

  it("is refused when the policy protects the system's disk", () => {
    const { bench, box } = active();
    bench.apply(withPolicy('protect = [{ serial = "SSD-1" }]'));
    expect([box.ask(verbs.RetireMachine), box.ask(verbs.ReleaseMachine)]).toEqual(["conflict", "conflict"]);
  });

  it("that keeps the disks keeps the address until the machine is forgotten", () => {
    const { bench, box } = active(fleetWith().replace("10.0.0.119", "10.0.0.100"));
    box.ask(verbs.RetireMachine, { keepDisks: true, ...forced });
    const next = bench.box(2);
    next.bootImage();
    expect([box.row.phase, next.shown.waits?.for]).toEqual(["retired", expect.stringContaining("no free address")]);
    const restored = new MachineBench();
    restored.record(machineBackup.restore(box.name, undefined, machineBackup.wanted(box.row)) as DomainEvent[]);
    expect(restored.world.countBy(machines, "kept", "10.0.0.100")).toBe(1);
    box.ask(verbs.ForgetMachine);
    expect(next.row.assignment?.address).toBe("10.0.0.100");
  });

  it("waits for a slot for hours; when its wipe fails, the hint is not to install", () => {
    const { bench, box } = active();
    bench.do(SetSetting.of(slotsSetting, { value: 0 }));
    box.ask(verbs.RetireMachine);
    box.returnToImage();
    bench.pass(5 * hour);
    expect(box.shown.waits?.for).toContain("slots");
    bench.do(SetSetting.of(slotsSetting, { value: 1 }));
    expect([box.start(), box.failStep(true), box.shown.waits?.next]).toEqual(["ok", "ok", `aether machine rescue ${box.name}`]);
  });
});

it("a wipe that has fallen silent gives up its slot after 30 minutes", () => {
  const { bench, box } = active();
  box.ask(verbs.RetireMachine);
  box.returnToImage();
  box.start();
  bench.pass(30 * minute);
  expect(box.row).toMatchObject({ phase: "failed", grant: null });
});

it("an installation that waits for hours between two attempts gets its whole time for the second", () => {
  const bench = new MachineBench();
  const box = bench.box();
  box.bootImage();
  box.start();
  box.failStep();
  bench.pass(5 * hour);
  box.start();
  bench.pass(20 * minute);
  expect([box.certify(), box.receipt(), box.row.phase]).toEqual(["ok", "ok", "installed"]);
});

describe("a reinstallation", () => {
  const fleet = (role: string): string =>
    fleetWith('approval = "automatic"\nlabels = { tier = "rule" }', `labels = { role = "${role}", tier = "class" }`) +
    '[classes.gpu]\nprofile = "debian"\nlabels = { role = "gpu" }\n';

  it("takes the class's labels anew, and keeps those of its rule and its operator", () => {
    const { bench, box } = active(fleet("old"));
    expect(outcome(bench.do(LabelAgent.of("worker-1", { labels: { rack: "r1" } })))).toBe("ok");
    bench.apply(fleet("new"));
    reinstall(box);
    expect(box.row.assignment?.labels).toEqual({ role: "new", tier: "rule", rack: "r1" });
    reinstall(box, { class: "gpu" });
    expect(box.row.assignment?.labels).toEqual({ role: "gpu", tier: "rule", rack: "r1" });
  });

  it("gives a fixed node the address that the fleet file has for it", () => {
    const { bench, box } = active();
    bench.apply(`${fleetWith()}[nodes.worker-1]\nserial = "LAB-1"\nclass = "worker"\naddress = "10.0.0.2"\n`);
    reinstall(box);
    expect(box.row.assignment?.address).toBe("10.0.0.2");
    expect(bench.world.get(agents, "worker-1")?.row.address).toBe("10.0.0.2");
  });

  it("of a dead machine goes by the facts that an inspection in a rescue brings", () => {
    const { bench, box } = active();
    box.contact("lost");
    box.facts = withRootDisk(box.facts, { serial: "SSD-new" });
    bench.apply(fleetWith().replace("rotational = false", 'serial = "SSD-new"'));
    expect(previewWipes(MachineTx.toRead(bench.world, box.name, bench.now), "install", {})).toMatchObject({
      hint: expect.stringContaining(`aether machine rescue ${box.name}, then`),
    });
    box.ask(verbs.InspectMachine);
    box.ask(verbs.RescueMachine, forced);
    box.bootImage();
    expect(box.order.order).toBe("rescue");
    box.ask(verbs.InspectMachine);
    expect([box.order.order, box.sendFacts(), box.order.order]).toEqual(["inspect", "ok", "rescue"]);
    expect([box.ask(verbs.ReinstallMachine, forced), box.bootImage()]).toEqual(["ok", "ok"]);
    expect(box.row.plan?.wipes).toMatchObject([{ id: "serial:SSD-new" }]);
  });
});

it.for([false, true])("a second rescue opens the shell again (after --end: %s)", (ends) => {
  const { bench, box } = active();
  box.ask(verbs.RescueMachine);
  box.returnToImage();
  bench.pass(5 * hour);
  if (ends) box.ask(verbs.EndMachineRescue);
  expect(box.order.order).not.toBe("rescue");
  box.ask(verbs.RescueMachine);
  box.announce();
  expect(box.order).toEqual({ order: "rescue", until: bench.now + 4 * hour });
});

it("of two cards with addresses, the system gets the one that the installer has called from", () => {
  const nics = [aNic({ addresses: ["10.9.0.1"] }), aNic({ name: "eth1", mac: "52:54:00:00:01:01", addresses: ["192.0.2.1"] })];
  const box = new MachineBench().box(anInventory(1, { nics }));
  box.bootImage();
  expect(box.row.plan).toMatchObject({ network: { cards: ["52:54:00:00:01:01"] } });
});

it("a box with data does not go on with the installation that its empty clone has begun", () => {
  const bench = new MachineBench(fleetWith(""));
  const full = bench.box(withRootDisk(anInventory(1), someData));
  const clone = bench.box(1);
  full.bootImage();
  clone.bootImage();
  clone.ask(verbs.ApproveMachine);
  expect([clone.start(), full.announce()]).toEqual(["ok", "conflict"]);
  full.ask(verbs.ApproveMachine);
  expect([full.bootImage(), full.start(), full.row.failure?.reason]).toEqual(["ok", "stale", "duplicate"]);
  full.ask(verbs.InstallMachine);
  full.ask(verbs.ApproveMachine);
  expect([full.bootImage(), full.carryOut()]).toEqual(["ok", "ok"]);
});
