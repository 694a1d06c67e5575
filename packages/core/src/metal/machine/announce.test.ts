import { describe, expect, it } from "vitest";
import { tokenIdOf } from "../../cluster/agent-protocol/token.ts";
import { DeleteArtifact } from "../../workloads/artifact/commands.ts";
import { ClusterRecovered } from "../../cluster/cluster/events.ts";
import { anInventory } from "../hardware/testing/inventories.ts";
import { RevokeImageToken } from "../image-token/commands.ts";
import { imageTokens } from "../image-token/state.ts";
import { RotationAdvanced } from "../../identity/rotation/events.ts";
import { samples as rotationSamples } from "../../identity/rotation/testing/samples.ts";
import * as verbs from "./commands.ts";
import { describeEvent } from "./describe.ts";
import { inventories } from "./inventories.ts";
import { explainMachine, showInventory } from "./show.ts";
import { fleetWith, MachineBench, minute, outcome, sha, someData, withRootDisk } from "./testing/machine-bench.ts";

const manual = fleetWith("");
const tokenId = tokenIdOf(sha("image"));

it("a box that a rule matches goes from discovered to active, with its name, address and disk", () => {
  const bench = new MachineBench();
  const first = bench.box(1).activate();
  const second = bench.box(2).activate();
  const timeline = bench.log.filter(({ event }) => event.id === first.name).map(({ event }) => describeEvent(event));
  expect(timeline.flatMap(({ phase }) => phase ?? []).join()).toBe(
    "discovered,inspected,commissioned,install-pending,installing,installed,active",
  );
  expect(timeline.map(({ text }) => text)).toContain("operator:ops consents through lab to wipe serial:SSD-1");
  expect(second.shown).toMatchObject({ name: "m-000002", node: "worker-2", address: "10.0.0.101", waits: null });
  expect(second.shown).toMatchObject({
    power: "on",
    link: "reachable",
    health: "healthy",
    rollout: "current",
    maintenance: false,
  });
  second.contact("lost");
  bench.apply(fleetWith(undefined, "", "debian:13"));
  expect(second.shown).toMatchObject({ phase: "active", power: "unknown", link: "lost", health: "unknown", rollout: "outdated" });
});

describe("the image's token", () => {
  it("counts machines and not boots, and enrolls none when it is used up, expired or made up", () => {
    const bench = new MachineBench(manual, 2);
    const box = bench.box(1);
    expect([box.bootImage(), box.announce(), box.bootImage(), box.bootImage("guess")]).toEqual(["ok", "ok", "ok", "forbidden"]);
    expect(bench.world.get(imageTokens, tokenId)?.row.used).toBe(1);
    expect([bench.box(2).bootImage(), bench.box(3).bootImage()]).toEqual(["ok", "forbidden"]);
    bench.addToken("second");
    bench.pass(60 * minute);
    expect(bench.box(3).bootImage("second")).toBe("forbidden");
  });

  it("still boots its own machines when it has expired, others only when an operator asks for them, and none once it is revoked", () => {
    const bench = new MachineBench(manual);
    const box = bench.box();
    bench.addToken("other");
    box.bootImage();
    bench.pass(61 * minute);
    expect([box.bootImage("other"), box.bootImage()]).toEqual(["forbidden", "ok"]);
    box.ask(verbs.InstallMachine);
    expect([box.bootImage("other"), box.bootImage("other")]).toEqual(["ok", "ok"]);
    bench.do(RevokeImageToken.of(tokenId, {}));
    expect(box.bootImage()).toBe("forbidden");
  });

  const recovery = (upTo: number) => {
    const ids = { oldClusterId: "ab".repeat(16), clusterId: "cd".repeat(16) };
    return [ClusterRecovered.of("home", { from: "n1", ...ids, member: 2, upTo, chain: sha("") })];
  };
  const rotation = () => [
    rotationSamples[0]!,
    ...(["reissuing", "switching", "retiring", "done"] as const).map((phase) => RotationAdvanced.of("current", { phase })),
  ];
  it.for([recovery, rotation])("enrolls no machine after a $name, and still boots its own", (eventsAt) => {
    const bench = new MachineBench(manual);
    const box = bench.box();
    box.bootImage();
    bench.record(eventsAt(bench.world.index));
    bench.addToken("new");
    expect([bench.box(2).bootImage(), box.bootImage(), bench.box(2).bootImage("new")]).toEqual(["forbidden", "ok", "ok"]);
  });

  it("gets nothing of an active machine: no plan, no facts recorded, no key", () => {
    const bench = new MachineBench(fleetWith('approval = "automatic"\ndisks_with_data = "wipe"'));
    const { row, facts } = bench.box().activate();
    const impostor = bench.box({ ...facts, memoryBytes: 1 });
    expect([impostor.bootImage(), impostor.order.order, impostor.start(), impostor.certify()]).toEqual([
      "ok",
      "boot-disk",
      "stale",
      "stale",
    ]);
    expect({ ...impostor.row, boot: null }).toEqual(row);
  });
});

describe("holds", () => {
  it.each([
    ["no rule", fleetWith().replace("LAB-*", "X"), "inspected", "no enrollment rule matches it"],
    ["a tie", `${fleetWith()}[rules.other]\nclass = "worker"`, "inspected", "the rules lab, other match it"],
    ["two disks", fleetWith().replace("rotational = false", ""), "inspected", "2 disks meet the root hints"],
    ["too little", fleetWith(undefined, "minimum = { cpus = 64 }"), "inspected", "too small for class worker"],
    ["a manual rule", manual, "commissioned", "an operator's approval"],
  ])("with %s it waits with that reason, and goes on when the file is mended", (_what, fleet, phase, reason) => {
    const bench = new MachineBench(fleet);
    const box = bench.box();
    box.bootImage();
    expect(box.shown).toMatchObject({ phase, held: true, waits: { for: expect.stringContaining(reason), since: bench.now } });
    expect(box.order).toMatchObject({ order: "wait", reason: box.shown.waits?.for });
    bench.apply(fleetWith());
    expect(box.row.phase).toBe("install-pending");
  });

  it("neither a rule nor an approval wipes data; `install` does, for the disks that were shown", () => {
    const bench = new MachineBench();
    const box = bench.box(withRootDisk(anInventory(1), someData));
    box.bootImage();
    box.ask(verbs.ApproveMachine);
    expect(box.shown).toMatchObject({ phase: "commissioned", waits: { next: "aether machine install m-000001" } });
    expect(explainMachine(bench.world, box.name, bench.now)).toMatchObject({ wipes: [{ id: "serial:SSD-1", holdsData: true }] });
    expect([box.ask(verbs.InstallMachine, { disks: ["serial:HDD-1"] }), box.row.consent]).toEqual(["stale", null]);
    expect([box.ask(verbs.InstallMachine, { disks: ["serial:SSD-1"] }), box.row.phase]).toEqual(["ok", "install-pending"]);
  });

  it("an operator gives a class to a machine that no rule matches", () => {
    const box = new MachineBench(fleetWith().replace("LAB-*", "X")).box();
    box.bootImage();
    expect([{ pool: "p" }, { class: "none" }].map((choice) => box.ask(verbs.ApproveMachine, choice))).toEqual([
      "invalid",
      "conflict",
    ]);
    box.ask(verbs.ApproveMachine, { class: "worker", pool: "batch", node: "odd" });
    expect(box.shown).toMatchObject({ phase: "install-pending", node: "odd", pool: "batch" });
  });

  it("a plan is withdrawn when its rule turns manual, or its empty disk has got data", () => {
    const bench = new MachineBench();
    const one = bench.box(1);
    const two = bench.box(2);
    for (const box of [one, two]) box.bootImage();
    two.facts = withRootDisk(two.facts, someData);
    two.bootImage();
    expect([one.row.phase, two.row.phase]).toEqual(["install-pending", "commissioned"]);
    bench.apply(manual);
    expect(one.row).toMatchObject({ phase: "commissioned", plan: null, consent: null });
  });
});

describe("duplicates", () => {
  it("a box with another machine's UUID is held until that one is retired, or an operator says that they differ", () => {
    const bench = new MachineBench(manual);
    const first = bench.box(1);
    const boxWithSameUuid = (n: number) =>
      bench.box({ ...anInventory(n), identity: { ...first.facts.identity, macs: anInventory(n).identity.macs } });
    const second = boxWithSameUuid(2);
    const third = boxWithSameUuid(3);
    for (const box of [first, second, third]) box.bootImage();
    expect([first.row.phase, second?.shown.waits?.for]).toEqual([
      "commissioned",
      expect.stringContaining("duplicate of machine m-000001"),
    ]);
    first.ask(verbs.RetireMachine);
    expect([second?.row.phase, third?.row.phase]).toEqual(["commissioned", "inspected"]);
    third?.ask(verbs.ApproveMachine);
    expect(third?.row.phase).toBe("install-pending");
  });

  it("a new mainboard around the disk of an active machine is not installed, even by a rule that wipes data", () => {
    const bench = new MachineBench(fleetWith('approval = "automatic"\ndisks_with_data = "wipe"'));
    const box = bench.box({ ...anInventory(2), disks: bench.box(1).activate().facts.disks });
    box.bootImage();
    expect(box.shown).toMatchObject({
      phase: "inspected",
      waits: { for: expect.stringContaining("holds the system of machine m-000001") },
    });
  });

  it("two live installers with one identity both get nothing, until an operator has switched one off", () => {
    const bench = new MachineBench();
    const one = bench.box();
    const two = bench.box();
    for (const box of [one, two]) box.bootImage();
    expect([one.takeToken(), one.announce(), two.takeToken()]).toEqual(["unauthenticated", "conflict", "stale"]);
    expect(two.shown).toMatchObject({ held: true, waits: { for: expect.stringContaining("two installers") } });
    one.ask(verbs.ApproveMachine);
    expect([one.announce(), one.sendFacts(), one.start()]).toEqual(["ok", "ok", "ok"]);
  });

  it("a box without any identity, or with the facts of another, is refused", () => {
    const bench = new MachineBench();
    const box = bench.box({ ...anInventory(1), identity: { uuid: null, serial: "To be filled by O.E.M.", macs: [] } });
    expect(box.bootImage()).toBe("invalid");
    box.facts = anInventory(1);
    box.announce();
    box.facts = anInventory(2);
    expect(box.sendFacts()).toBe("invalid");
    bench.pass(30 * minute);
    expect(box.row.failure).toMatchObject({ from: "discovered", reason: "inspection-timeout" });
  });
});

describe("changed hardware", () => {
  const lessMemory = anInventory(1, { memoryBytes: 2 ** 32 });

  it.each([
    ["reinspect", "commissioned"],
    ["accept", "install-pending"],
  ])("with %s an approved machine is %s afterwards, and never keeps its plan", (policy, phase) => {
    const box = new MachineBench(fleetWith("", `on_hardware_change = "${policy}"`)).box();
    box.bootImage();
    box.ask(verbs.ApproveMachine);
    const digest = box.row.plan?.digest;
    box.facts = lessMemory;
    box.bootImage();
    expect([box.row.phase, box.row.plan?.digest === digest]).toEqual([phase, false]);
  });

  it("fails an installation, and only flags an active machine", () => {
    const bench = new MachineBench();
    const active = bench.box(1).activate();
    const installing = bench.box(2);
    installing.bootImage();
    installing.start();
    for (const box of [active, installing]) box.facts = { ...box.facts, memoryBytes: 2 ** 32 };
    installing.bootImage();
    active.report();
    expect(installing.row).toMatchObject({ disks: "dirty", failure: { from: "installing", reason: "hardware-changed" } });
    expect(active.shown).toMatchObject({ phase: "active", health: "degraded", held: true });
    expect(showInventory(bench.world, active.name, {})).toMatchObject({
      version: 3,
      changes: [{ what: "memory", before: "8 GiB", after: "4 GiB" }],
    });
    active.ask(verbs.ApproveMachine);
    expect(active.shown).toMatchObject({ health: "healthy", waits: null });
  });

  it("makes a version only when something differs, and keeps twenty", () => {
    const bench = new MachineBench(manual);
    const box = bench.box();
    for (let n = 2; n < 50; n++) {
      box.facts = anInventory(1, { memoryBytes: Math.floor(n / 2) * 2 ** 30 });
      box.bootImage();
    }
    expect([box.row.inventory?.version, bench.world.count(inventories)]).toEqual([24, 20]);
    expect(showInventory(bench.world, box.name, { against: 4 })).toMatchObject({
      reason: "not_found",
      hint: "versions 5 to 24 are kept",
    });
    box.ask(verbs.RetireMachine);
    expect([box.bootImage(), box.ask(verbs.ForgetMachine), bench.world.count(inventories), box.bootImage()]).toEqual([
      "conflict",
      "ok",
      0,
      "ok",
    ]);
  });
});

it("a rule on the switch still matches an active machine, whose agent hears no LLDP", () => {
  const bench = new MachineBench(fleetWith().replace('serial = "<glob> LAB-*"', 'nics = [{ switch = "tor-1" }]'));
  const unheard = anInventory(1);
  const port = { chassisId: "", portId: "7", systemName: "tor-1", portDescription: "", managementAddress: "" };
  const lldp = { ...port, vlanId: null, vlans: [], mtu: null };
  const box = bench.box({ ...unheard, nics: unheard.nics.map((nic) => ({ ...nic, lldp })) }).activate();
  box.facts = { ...box.facts, nics: unheard.nics, firmware: { ...unheard.firmware, version: "newer" } };
  box.report();
  expect(box.row.inventory?.version).toBe(3);
  expect(explainMachine(bench.world, box.name, bench.now)).toMatchObject({ held: null, rules: [{ verdict: "chosen" }] });
});

it("the artifact of a profile or of a running plan cannot be deleted", () => {
  const bench = new MachineBench();
  const box = bench.box();
  const remove = (digit: string) => outcome(bench.do(DeleteArtifact.of(`sha256:${digit.repeat(64)}`, {})));
  box.bootImage();
  box.start();
  bench.apply(fleetWith(undefined, "", "debian:13"));
  expect([remove("a"), remove("b")]).toEqual(["conflict", "conflict"]);
  box.carryOut();
  box.certify();
  expect([box.receipt(), remove("a")]).toEqual(["ok", "ok"]);
});
