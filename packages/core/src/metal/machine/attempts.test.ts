import { expect, it } from "vitest";
import { agents } from "../../cluster/agent/state.ts";
import * as verbs from "./commands.ts";
import { MachineBench, minute, sha } from "./testing/machine-bench.ts";

function pending() {
  const bench = new MachineBench();
  const box = bench.box();
  box.bootImage();
  return { bench, box };
}

it("every call can be repeated after a lost answer, and records nothing twice", () => {
  const { bench, box } = pending();
  const calls = [
    () => box.announce(),
    box.sendFacts,
    () => box.takeToken(),
    () => box.begin(),
    () => box.step("write"),
    () => box.certify(),
    () => box.receipt(),
  ];
  for (const call of calls) {
    expect(call()).toBe("ok");
    const before = bench.log.length;
    expect([call(), bench.log.length]).toEqual(["ok", before]);
  }
  expect([box.row.phase, box.order.order, box.start()]).toEqual(["installed", "boot-disk", "stale"]);
});

it("a token serves one boot; five bad attempts fail the machine with its disks untouched", () => {
  const { box } = pending();
  box.takeToken();
  box.bootImage();
  expect(box.row.grant).toBeNull();
  expect([box.begin(), box.begin(), box.begin({ hash: sha("guess") }), box.begin()]).toEqual(Array(4).fill("forbidden"));
  box.takeToken();
  expect([box.row.phase, box.begin({ plan: sha("another") })]).toEqual(["install-pending", "forbidden"]);
  expect(box.row).toMatchObject({ phase: "failed", disks: "clean", plan: null, failure: { reason: "bad-attempts" } });
});

it("an unused token expires and frees its slot; an unused plan expires, and no rule makes another", () => {
  const { bench, box } = pending();
  box.takeToken();
  bench.pass(2 * minute);
  expect([box.row.grant, box.begin()]).toEqual([null, "forbidden"]);
  expect(box.shown.waits?.until).toBe(box.row.since + 24 * 60 * minute);
  bench.pass(24 * 60 * minute);
  expect(box.shown).toMatchObject({ phase: "commissioned", waits: { for: "an operator's approval" } });
});

it("a machine that finds another disk than the plan's writes nothing", () => {
  const { box } = pending();
  box.takeToken();
  expect([box.begin({ disk: "serial:HDD-1" }), box.row.failure?.reason, box.row.disks]).toEqual([
    "conflict",
    "disk-mismatch",
    "clean",
  ]);
});

it("after a power cut the same plan starts again, and the key of the first attempt is refused", () => {
  const { bench, box } = pending();
  box.start();
  box.certify();
  const { plan } = box.row;
  expect(box.certify(sha("second key"))).toBe("conflict");
  box.bootImage();
  expect([box.receipt(), box.start(), box.receipt()]).toEqual(["stale", "ok", "conflict"]);
  expect([box.row.plan, box.row.attempt?.number, bench.world.get(agents, "worker-1")?.row.left]).toEqual([plan, 2, true]);
});

it("the system's first report stands for a lost receipt", () => {
  const { box } = pending();
  box.start();
  box.certify();
  expect([box.bootSystem(), box.row.phase, box.row.systemDisk]).toEqual(["ok", "active", "serial:SSD-1"]);
});

it("a system other than the plan's never becomes active, and its node is drained", () => {
  const { box } = pending();
  box.carryOut();
  box.file = { ...box.file, system: "sha256:other" };
  box.bootSystem();
  expect(box.shown).toMatchObject({ phase: "failed", failure: { reason: "system-mismatch" }, maintenance: true });
  expect(box.ask(verbs.ApproveMachine)).toBe("illegal_transition");
});

it("silence ends an installation, but a step that is reported again does not", () => {
  const { bench, box } = pending();
  box.start();
  for (let n = 0; n < 3; n++) {
    bench.pass(20 * minute);
    box.step("write");
  }
  expect(box.shown).toMatchObject({
    phase: "installing",
    waits: { until: bench.now + 30 * minute },
    progress: { step: "write" },
  });
  bench.pass(30 * minute);
  expect(box.shown).toMatchObject({
    failure: { reason: "installer-silent" },
    waits: { next: "aether machine install m-000001" },
  });
});

it("a system that never reports fails, and its key with it", () => {
  const { bench, box } = pending();
  box.carryOut();
  bench.pass(30 * minute);
  expect([box.row.failure?.reason, box.bootSystem()]).toEqual(["agent-timeout", "forbidden"]);
});

it("a machine that got too old an agent says so, and becomes active with a newer one", () => {
  const { box } = pending();
  box.carryOut();
  box.bootSystem({ version: "0.7.0", level: 7 });
  expect(box.shown).toMatchObject({
    held: true,
    waits: { for: expect.stringContaining("release 0.7.0"), next: "aether cluster upgrade" },
  });
  box.bootSystem();
  expect(box.row.phase).toBe("active");
});

it("too old an agent is named as the cause when the first boot's time is up", () => {
  const { bench, box } = pending();
  box.carryOut();
  box.bootSystem({ version: "0.7.0", level: 7 });
  bench.pass(30 * minute);
  expect(box.row.failure?.evidence).toContain("release 0.7.0");
});

it("an installer's words become one line", () => {
  const { box } = pending();
  box.start();
  box.failStep(true);
  expect(box.row.failure).toEqual({ from: "installing", reason: "installer-error", evidence: "write failed: no space" });
});
