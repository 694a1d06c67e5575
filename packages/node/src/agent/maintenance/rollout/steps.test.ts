import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { RolloutOrder, RolloutStep } from "@aether/core/internal/maintenance/rollout/protocol";
import { observeEveryMs } from "./node-rollout.ts";
import { FakeHost } from "./testing/fake-host.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const wait = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const clock = {
  now: () => Date.now(),
  after(ms: number, f: () => void) {
    const timer = setTimeout(f, ms);
    return () => clearTimeout(timer);
  },
};

function arrange(changes: Partial<RolloutOrder> = {}, ofHost: Partial<FakeHost> = {}) {
  const system = { driver: "image", id: "new" } as const;
  const probes = [{ tcp: "localhost:22" }];
  const order: RolloutOrder = {
    system,
    activation: "reboot",
    confirmWithinMs: 60_000,
    rollback: true,
    probes,
    allowOlder: false,
    ...changes,
  };
  const host = Object.assign(new FakeHost(clock), ofHost);
  host.boot();
  const give = (step: RolloutStep, { attempt = 1, carries = false, operation = "op" } = {}) =>
    host.give({ operation, kind: "rollout", step, attempt, boot: "", order }, carries);
  /** As the cluster does: the order stands, over any reboots, until it has an outcome. */
  async function run(step: RolloutStep, how?: Parameters<typeof give>[1]) {
    for (let left = 200; left > 0; left--) {
      if (host.isDown) host.boot();
      give(step, how);
      await wait(500);
      if (host.receipt !== undefined && host.receipt.outcome !== "working") return host.receipt;
    }
    throw new Error(`${step} does not end: ${JSON.stringify(host.receipt)}`);
  }
  return { host, give, run };
}

describe("a good system", () => {
  it("is staged, booted once, and confirmed", async () => {
    const { host, run } = arrange({}, { drift: ["/etc/motd"] });
    expect(await run("check")).toMatchObject({ outcome: "done", facts: { runs: "old", fetchBytes: 7, drift: ["/etc/motd"] } });
    await run("stage");
    expect(await run("trial")).toMatchObject({ outcome: "done", facts: { runs: "trial" } });
    expect(host.report).toMatchObject({ running: { id: "old" }, driftCount: 1 });
    await run("gate");
    expect(await run("confirm")).toMatchObject({ outcome: "done", facts: { runs: "new" } });
    expect(host.report?.running?.id).toBe("new");
    await wait(120_000);
    expect([host.running, host.isDown, host.calls]).toEqual(["new", false, ["stage", "activate", "reboot", "confirm"]]);
  });

  it("is not touched on a node that has it", async () => {
    const { host, run } = arrange({}, { confirmed: "new" });
    for (const step of ["check", "stage", "trial", "gate", "confirm", "revert"] as const)
      expect((await run(step)).outcome).toBe("done");
    expect(host.calls).toEqual([]);
  });

  it("is tried only once the node is drained, and confirmed only after the gate", async () => {
    const { host, give, run } = arrange({}, { probeFault: "refused" });
    give("trial", { carries: true });
    await wait(5_000);
    expect([host.receipt?.why, host.calls]).toEqual(["it waits to be drained", []]);
    await run("trial");
    expect(await run("confirm")).toMatchObject({ outcome: "failed", why: "its trial has not passed the health gate" });
    expect(host.confirmed).toBe("old");
  });

  it("is switched to in place while the node carries work", async () => {
    const { host, give } = arrange({ activation: "switch", inPlace: true });
    give("trial", { carries: true });
    await wait(5_000);
    expect(host.receipt?.outcome).toBe("done");
  });

  it("that is healthy when it has booted says so, and can be confirmed at once", async () => {
    const { host, run } = arrange();
    expect((await run("trial")).facts).toEqual({ runs: "trial", isHealthy: true });
    expect([(await run("confirm")).outcome, host.confirmed]).toEqual(["done", "new"]);
  });

  it("that needs a reboot after a trial in place asks for it, also after the agent's restart, and waits for the order", async () => {
    const { host, run } = arrange({ inPlace: true });
    for (const _ of [1, 2]) {
      host.startAgent();
      expect(await run("trial", { carries: true })).toMatchObject({ outcome: "done", facts: { needsReboot: true } });
    }
    expect(host.calls).toEqual(["activate"]);
    expect([(await run("reboot")).outcome, host.calls, host.running]).toEqual(["done", ["activate", "reboot"], "new"]);
  });

  it("is reported over a new connection after a switch", async () => {
    const { host, run } = arrange({ activation: "switch" });
    await run("trial");
    expect(host.calls).toEqual(["activate", "redial"]);
  });

  it("is not blamed for a unit that had failed before, and gets time for its probes", async () => {
    const { host, give, run } = arrange({}, { faults: { old: ["x has failed"], new: ["x has failed"] }, probeFault: "refused" });
    await run("trial");
    host.observations = 0;
    give("gate");
    await wait(10_000);
    expect(host.receipt).toMatchObject({ outcome: "working", why: "the probe localhost:22 fails: refused" });
    host.probeFault = null;
    expect((await run("gate")).outcome).toBe("done");
    // At the first try, at the last, and for receipt and report together.
    expect(host.observations).toBe(3);
  });
});

describe("a bad system", () => {
  it.each([
    ["ignored", "the firmware ignored the trial"],
    ["panics", "began to boot, and failed before its agent started"],
  ] as const)("whose boot is %s is told by the old one, and not tried again", async (trialBoot, why) => {
    const { host, run } = arrange({}, { trialBoot });
    expect(await run("trial")).toMatchObject({ outcome: "failed", why: expect.stringContaining(why), facts: { runs: "old" } });
    host.boot();
    expect((await run("trial")).outcome).toBe("failed");
    expect((await run("revert")).outcome).toBe("done");
    expect(host.calls).toEqual(["activate", "reboot", "revert"]);
    host.trialBoot = "works";
    expect((await run("trial", { attempt: 2 })).outcome).toBe("done");
  });

  it("with a failed unit says so before its time is over, and goes back on order", async () => {
    const { host, run } = arrange({}, { faults: { new: ["the unit x has failed"] } });
    await run("trial");
    const evidence = [{ title: "journal", text: "of boot-2" }];
    expect(await run("gate")).toMatchObject({
      outcome: "failed",
      why: "the unit x has failed",
      facts: { runs: "trial" },
      evidence,
    });
    expect(await run("revert")).toMatchObject({ outcome: "done", facts: { runs: "old" }, evidence });
    expect(host.calls).toEqual(["activate", "reboot", "revert", "reboot", "revert"]);
  });

  it("that reaches no member leaves the reason for the old one", async () => {
    const { host, give, run } = arrange({}, { sessionFault: "ENETUNREACH" });
    give("trial");
    await wait(1);
    host.boot();
    await wait(60_000);
    expect(await run("trial")).toMatchObject({
      outcome: "failed",
      why: "it was reset before it was confirmed, and runs old again: its agent reached no member: ENETUNREACH",
      evidence: [{ text: "of boot-2" }],
    });
  });

  it("is switched back without the agent, and a late confirmation is refused", async () => {
    const { host, run } = arrange({ activation: "switch" });
    await run("trial");
    await run("gate");
    host.stopAgent();
    await wait(60_000);
    expect(host.running).toBe("old");
    host.startAgent();
    expect(await run("confirm")).toMatchObject({ outcome: "failed", why: expect.stringContaining("went back to old by itself") });
    expect(host.confirmed).toBe("old");
  });

  it("keeps another rollout away while its trial lasts", async () => {
    const { run } = arrange();
    await run("trial");
    expect((await run("stage", { operation: "other" })).why).toContain("its trial of new is not over");
  });

  it.each(["reboot", "switch"] as const)("stays with rollback = false after a %s, and is drift", async (activation) => {
    const { host, run } = arrange({ activation, rollback: false }, { probeFault: "refused" });
    await run("trial");
    expect((await run("gate")).outcome).toBe("failed");
    await wait(observeEveryMs);
    expect([host.running, host.confirmed, host.isDown]).toEqual(["new", "old", false]);
    expect(host.report?.drift).toEqual(["it runs new, which was never confirmed"]);
  });

  it("stays where the driver has no way back, which says so", async () => {
    const { run } = arrange({ activation: "switch" }, { noWayBack: "it cannot roll back" });
    await run("trial");
    expect(await run("revert")).toMatchObject({ outcome: "failed", why: "it cannot roll back", facts: { runs: "trial" } });
  });
});

it("an agent that does not own its host changes nothing", async () => {
  const { host, run } = arrange({ activation: "switch" }, { refusal: "its agent has AETHER_REBOOT=off" });
  for (const step of ["check", "stage", "trial", "confirm", "revert"] as const)
    expect(await run(step)).toMatchObject({ outcome: "failed", why: host.refusal });
  expect([host.calls, host.writes]).toEqual([[], 0]);
});

it.each(["reboot", "switch"] as const)(
  "a power cut at any write of a %s ends in the system that the cluster is told",
  async (activation) => {
    const ends = new Set<string>();
    for (let cutAtWrite = 1, wasCut = true; wasCut; cutAtWrite++) {
      const { host, run } = arrange({ activation }, { cutAtWrite });
      let isGood = true;
      for (const step of ["stage", "trial", "gate", "confirm"] as const) isGood &&= (await run(step)).outcome === "done";
      if (!isGood) expect((await run("revert")).outcome).toBe("done");
      await wait(120_000);
      const system = isGood ? "new" : "old";
      expect({ cutAtWrite, ends: [host.running, host.confirmed, host.isDown] }).toEqual({
        cutAtWrite,
        ends: [system, system, false],
      });
      wasCut = host.writes >= cutAtWrite;
      if (wasCut) ends.add(system);
      host.powerOff();
    }
    expect(ends).toEqual(new Set(["new", "old"]));
  },
);

it("gives the driver the signers of its view", async () => {
  const policy = { signers: [], threshold: 2 };
  const { host, run } = arrange({}, { things: { "signers/current": policy } });
  await run("check");
  expect(host.trust?.policy).toEqual(policy);
});
