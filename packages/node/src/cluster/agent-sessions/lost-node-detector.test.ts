/** Heartbeats, contact and leases, between the real agent, hub and leader. */
import { leaseMs, leaseWaitMs, stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { DrainAgent, RevokeAgent, ShutDownAgent } from "@aether/core/internal/cluster/agent/commands";
import { nodeCloned } from "@aether/core/internal/cluster/agent/conditions";
import { AgentRestored } from "@aether/core/internal/cluster/agent/events";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { defaultProfile } from "@aether/core/internal/kernel/labels";
import { beforeEach, describe, expect, it } from "vitest";
import { PlaceJob } from "./testing/job-noun.ts";
import { joinBox, LabBox } from "./testing/lab-box.ts";
import { Lab } from "./testing/lab.ts";

let lab: Lab;
let box: LabBox;
beforeEach(async () => {
  lab = new Lab();
  box = await joinBox(lab, "box");
});

/** Milliseconds until it holds; Infinity after `withinMs`. */
async function timeUntil(holds: () => boolean, withinMs = 120_000): Promise<number> {
  for (let ms = 0; ms <= withinMs; ms += 250) {
    if (holds()) return ms;
    await lab.clock.advance(250);
  }
  return Infinity;
}

const secondsUntil = async (contact: string) => Math.round((await timeUntil(() => box.row?.contact === contact)) / 1_000);
const between = (low: number, high: number) => (value: number) => value >= low && value <= high;

function restore(count: number): readonly string[] {
  const desired = { key: box.certificate.digest, profile: defaultProfile, duty: "on-duty", reason: "", revoked: false } as const;
  const names = Array.from({ length: count }, (_, n) => `r${n}`);
  lab.append(names.map((name) => AgentRestored.of(name, desired)));
  return names;
}

/** A restored agent opens a session and sends a heartbeat. Resolves with the time of its confirmation. */
const beatOnce = (name: string): Promise<number> =>
  new Promise((resolve) => {
    const send = (text: string): void => {
      if (text.includes('"whole":true')) line.onFrame('{"t":"beat","n":1}');
      if (text.includes('"confirmed"')) resolve(lab.clock.now());
    };
    const line = lab.members[0].hub.accept({ send, close: () => undefined }, { ...box.certificate, name }, "192.0.2.7");
    line.onFrame(JSON.stringify({ t: "hello", level: 9, version: "0.0.0", boot: "first" }));
  });

it("hundreds of heartbeats are confirmed over several turns of the event loop", async () => {
  const times: number[] = [];
  for (const name of restore(100)) void beatOnce(name).then((at) => times.push(at));
  await lab.clock.advance(1_200);
  expect([...Map.groupBy(times, Number).values()].map(({ length }) => length)).toSatisfy(
    (sizes: number[]) => Math.max(...sizes) <= 32,
  );
  expect(times).toHaveLength(100);
});

describe("heartbeats", () => {
  it("write nothing, and cost the leader one message a second for each member", async () => {
    for (const name of ["b", "c", "d"]) await joinBox(lab, name);
    const entries = lab.entries.length;
    const told = lab.reported.length;
    expect(await timeUntil(() => !box.hasLease, 59_750)).toBe(Infinity);
    expect([lab.entries.length - entries, lab.reported.length - told]).toEqual([0, 120]);
  });

  it.each(["cut", "lagging"] as const)(
    "are not confirmed by a member that is %s: the agent moves, and keeps its lease",
    async (state) => {
      lab.members[0].state = state;
      lab.submit(PlaceJob.of("web", { node: "box", text: "v1", needs: 3 }));
      const entries = lab.entries.length;
      expect(await timeUntil(() => !box.hasLease, 40_000)).toBe(Infinity);
      expect([box.agent.session.member, box.jobs, lab.entries.length]).toEqual([
        lab.members[1].address,
        { "job/web": "v1" },
        entries,
      ]);
    },
  );

  it("outlast a short election in the same session", async () => {
    lab.depose();
    await lab.clock.advance(3_500);
    lab.elect();
    await lab.clock.advance(20_000);
    expect([box.agent.session.fault, box.hasLease]).toEqual(["", true]);
  });
});

describe("silence", () => {
  it("is suspected after 12 s and lost after 30 s, changes no duty, and ends with a word", async () => {
    box.plugged = false;
    expect(await secondsUntil("suspected")).toSatisfy(between(11, 12));
    expect(await secondsUntil("lost")).toBe(18);
    box.plugged = true;
    expect(await timeUntil(() => box.hasLease)).toBeLessThan(20_000);
    expect(lab.eventsOf("box").slice(2)).toEqual(["AgentAdmitted", "AgentSuspected", "AgentLost", "AgentReturned"]);
  });

  it("begins when an agent cannot store its view, while its session goes on", async () => {
    box.diskFull = true;
    lab.submit(PlaceJob.of("web", { node: "box", text: "v1", needs: 3 }));
    expect([await secondsUntil("lost"), box.agent.session.fault]).toEqual([expect.toSatisfy(between(30, 37)), ""]);
    box.diskFull = false;
    expect(await timeUntil(() => box.hasLease)).toBeLessThan(15_000);
    expect(box.row?.contact).toBe("reachable");
  });

  it("of a restored fleet counts after time to dial, and is recorded 500 at a time", async () => {
    restore(1_200);
    expect(await timeUntil(() => lab.leader.world.countBy(agents, "contact", "suspected") === 1_200)).toSatisfy(
      between(18_000, 20_000),
    );
    expect(new Set(lab.entries.slice(-3).map(({ at }) => at)).size).toBe(3);
  });

  it.each([
    [30, 42],
    [70, 72],
  ])("while a fleet takes %i s to reach a new leader is suspected after %i s", async (seconds, expected) => {
    const fleet = restore(10 * seconds);
    box.agent.stop();
    lab.depose();
    lab.elect();
    fleet.forEach((name, n) => lab.clock.after(100 * n, () => void beatOnce(name)));
    expect(await secondsUntil("suspected")).toSatisfy(between(expected - 1, expected + 1));
  });

  it("counts later when the agent's member fell silent", async () => {
    lab.members[0].state = "cut";
    box.plugged = false;
    expect(await secondsUntil("suspected")).toSatisfy(between(17, 18));
  });

  it.each([
    [20, 32],
    [300, 72],
  ])("after an outage of %i s is suspected %i s after the election", async (outage, expected) => {
    box.agent.stop();
    lab.depose();
    await lab.clock.advance(outage * 1_000);
    lab.elect();
    expect(await secondsUntil("suspected")).toSatisfy(between(expected, expected + 1));
  });

  it("is not held against agents when the leader itself stood still", async () => {
    lab.clock.skip(120_000);
    expect(await timeUntil(() => box.row?.contact !== "reachable", 30_000)).toBe(Infinity);
    expect(lab.eventsOf("box")).not.toContain("AgentLost");
  });
});

describe("a lease", () => {
  it("counts from sending the heartbeat, however late the answer is", async () => {
    const sentAt: number[] = [];
    box.restart({ telemetry: () => sentAt.push(lab.clock.now()) });
    await lab.clock.advance(10);
    lab.hasQuorum = false;
    await lab.clock.advance(3_000);
    lab.hasQuorum = true;
    await timeUntil(() => box.hasLease);
    expect([box.agent.orders.leaseUntil - leaseMs]).toEqual(sentAt);
  });

  it("is not renewed by a leader without a quorum", async () => {
    lab.hasQuorum = false;
    expect(await timeUntil(() => !box.hasLease)).toBeLessThan(leaseMs);
  });

  it("is waited for anew by a new leader", async () => {
    box.plugged = false;
    await lab.clock.advance(25_000);
    lab.depose();
    lab.elect();
    expect(await timeUntil(() => box.row?.contact === "lost")).toSatisfy(between(leaseWaitMs, 32_000));
  });

  it("is not renewed while the verdict `lost` is on its way into the log", async () => {
    box.plugged = false;
    await secondsUntil("suspected");
    lab.commitMs = 4_000;
    await lab.clock.advance(18_500);
    box.plugged = true;
    box.restart();
    expect(await timeUntil(() => box.hasLease)).toBeLessThan(20_000);
    expect(
      lab
        .eventsOf("box")
        .filter((type) => type !== "AgentReported")
        .slice(-2),
    ).toEqual(["AgentLost", "AgentReturned"]);
  });

  it("is never held by two copies of one disk, and goes back to the one that is left", async () => {
    const copy = new LabBox(lab, { ...box.identity, addresses: [lab.members[1].address] });
    copy.start({ boot: "copy" });
    expect(await timeUntil(() => copy.hasLease)).toSatisfy(between(leaseWaitMs, 40_000));
    expect(box.hasLease).toBe(false);
    copy.agent.stop();
    expect(await timeUntil(() => box.hasLease, 200_000)).toBeLessThan(200_000);
  });

  it("tells both copies of each other before it changes hands, and the cluster until one is gone", async () => {
    const isAlarmed = () => nodeCloned.check(box.row!, "box", lab.leader.world, 0) !== null;
    const copy = new LabBox(lab, { ...box.identity, addresses: [lab.members[1].address] });
    copy.start({ boot: "copy" });
    expect(await timeUntil(isAlarmed)).toBeLessThan(2_000);
    expect(await timeUntil(() => !isAlarmed(), 900_000)).toBe(Infinity);
    expect([box, copy].map(({ agent }) => agent.orders.copy)).toEqual(["seen", "seen"]);
    expect(copy.obeyed.filter((orders) => orders.view.epoch.index > 0 && orders.copy === undefined)).toEqual([]);
    copy.agent.stop();
    expect(await timeUntil(() => !isAlarmed() && box.agent.orders.copy === undefined, 600_000)).toBeLessThan(600_000);
  });

  it("takes no reboot for a copy, also after a long time without members", async () => {
    box.plugged = false;
    box.restart({ boot: "second" });
    await lab.clock.advance(600_000);
    expect(box.agent.orders.copy).toBe("possible");
    box.plugged = true;
    await lab.clock.advance(300_000);
    expect([box.agent.orders.copy, box.obeyed.some(({ copy }) => copy === "seen")]).toEqual([undefined, false]);
  });

  it("waits for the other copy's also when cluster time is set ahead", async () => {
    const copy = new LabBox(lab, { ...box.identity, addresses: [lab.members[1].address] });
    copy.start({ boot: "copy" });
    await timeUntil(() => box.row?.report?.stamp.boot === "copy");
    lab.wallAheadMs += 60_000;
    lab.depose();
    lab.elect();
    expect(await timeUntil(() => copy.hasLease)).toBeLessThan(40_000);
    expect(lab.clock.now()).toBeGreaterThan(box.agent.orders.leaseUntil + stopMs);
  });

  it("outlasts a silent member and two addresses at which nobody answers", async () => {
    box.identity = { ...box.identity, addresses: [lab.members[0].address, "dead:1", "dead:2"] };
    box.restart({ random: () => 0 });
    await timeUntil(() => box.hasLease);
    lab.members[0].state = "cut";
    expect(await timeUntil(() => !box.hasLease, 40_000)).toBe(Infinity);
  });

  it("is not lost when cluster time is set back after a boot", async () => {
    box.restart({ boot: "second" });
    await timeUntil(() => box.hasLease);
    lab.wallAheadMs -= 3_600_000;
    expect(await timeUntil(() => !box.hasLease, 40_000)).toBe(Infinity);
  });

  it("of the boot before has ended when another boot completes a drain", async () => {
    box.plugged = false;
    lab.submit(DrainAgent.of("box", {}));
    new LabBox(lab, box.identity).start({ boot: "copy" });
    expect(await timeUntil(() => box.row?.duty === "decommissioned")).toSatisfy(between(leaseWaitMs, 30_000));
  });

  it("of an agent that was thrown out is waited for, too", async () => {
    box.plugged = false;
    lab.submit(ShutDownAgent.of("box", { force: true, reason: "silent" }));
    expect(await secondsUntil("lost")).toBeLessThan(32);
    expect(box.row).toMatchObject({ left: true, vacated: false });
  });

  it("of a revoked box runs out before the next holder of its name gets one", async () => {
    box.plugged = false;
    lab.submit(RevokeAgent.of("box", {}));
    const next = await joinBox(lab, "box");
    expect(await timeUntil(() => next.hasLease)).toSatisfy(between(leaseWaitMs, 40_000));
  });

  it("comes at once after a boot when the agent was lost", async () => {
    box.agent.stop();
    await secondsUntil("lost");
    box.start({ boot: "second" });
    expect(await timeUntil(() => box.hasLease)).toBeLessThan(7_000);
  });
});
