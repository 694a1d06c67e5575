/**
 * The rules of docs/internals/cluster.md, between the real agent and the real hub.
 * Heartbeats and leases are in lost-node-detector.test.ts.
 */
import { agentFeatureLevel } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import type { MemberFrame, Succession } from "@aether/core/internal/cluster/agent-protocol/frames";
import { successionStatement } from "@aether/core/internal/cluster/agent-protocol/frames";
import { DrainAgent, RevokeAgent, ShutDownAgent, UndrainAgent } from "@aether/core/internal/cluster/agent/commands";
import { SettleGeneration } from "@aether/core/internal/cluster/generation/commands";
import { isSettled } from "@aether/core/internal/cluster/generation/state";
import { UpgradeAgents } from "@aether/core/internal/maintenance/agent-upgrade/commands";
import { TargetStepBegun } from "@aether/core/internal/maintenance/operation/events";
import { targetId } from "@aether/core/internal/maintenance/operation/state";
import { clusterId } from "@aether/core/internal/testing/rules-bench";
import { beforeEach, describe, expect, it } from "vitest";
import { jobs, PlaceJob } from "./testing/job-noun.ts";
import { connect, joinBox, LabBox } from "./testing/lab-box.ts";
import { Lab } from "./testing/lab.ts";

let lab: Lab;
let box: LabBox;
beforeEach(async () => {
  lab = new Lab();
  box = await joinBox(lab, "box");
});

const dayMs = 86_400_000;
const hello = { t: "hello", level: agentFeatureLevel, version: "0.9.0", boot: "first" };
const pass = (ms: number) => lab.clock.advance(ms);
const kinds = (frames: readonly MemberFrame[]) => frames.map((frame) => (frame.t === "refused" ? frame.reason : frame.t));
const stateOf = (id: string) => lab.leader.world.get(jobs, id)?.row.state;

async function place(id: string, node: string, text = "v1", needs = 0): Promise<void> {
  lab.submit(PlaceJob.of(id, { node, text, needs }));
  await pass(10);
}

/** A session in the host's name, on which the test speaks. */
async function impersonate(certificate = box.certificate, greeting: object = hello) {
  box.agent.stop();
  const line = connect(lab, certificate);
  await line.say(greeting);
  return line;
}

it.each([
  ["preparing", false],
  ["active", true],
] as const)(
  "an agent that is %s in an upgrade has its heartbeat confirmed before the next tick: %s",
  async (state, isConfirmed) => {
    const line = await impersonate();
    const order = { release: "9.0.0+bbbbbbbbbbbb", bundles: [], allowOlder: false, withinMs: 60_000, nodes: ["box"] };
    lab.submit(UpgradeAgents.of("0000000a", order));
    const step = { step: state === "active" ? "trial" : "stage", state, until: lab.wall() + 60_000, boot: "first" };
    lab.append([TargetStepBegun.of(targetId("0000000a", "box"), { ...step, isDown: false, hasChanged: true, hasOrder: true })]);
    await line.say({ t: "beat", n: 1 });
    expect(kinds(line.frames).includes("confirmed")).toBe(isConfirmed);
  },
);

describe("a view", () => {
  it("holds the agent's own things, and a change of another's sends it nothing", async () => {
    await joinBox(lab, "other");
    await place("mine", "box");
    const before = box.frames.length;
    await place("theirs", "other");
    expect(box.frames).toHaveLength(before);
    box.restart();
    await pass(100);
    expect(Object.keys(box.view?.things ?? {}).toSorted()).toEqual([
      "agent/box",
      "generation/current",
      "job/mine",
      "node/n1",
      "node/n2",
    ]);
  });

  it("loses a thing that moves to another agent, by a difference", async () => {
    const other = await joinBox(lab, "other");
    await place("web", "box");
    await place("web", "other");
    expect([box.jobs, other.jobs]).toEqual([{}, { "job/web": "v1" }]);
    expect(box.frames.at(-1)).toEqual(expect.objectContaining({ whole: false, things: {}, removed: ["job/web"] }));
  });

  it("is whole again after its member took a snapshot", async () => {
    await place("old", "box");
    lab.members[0].state = "lagging";
    await place("old", "");
    await place("new", "box");
    lab.members[0].store.catchUp(lab.entries, true);
    await pass(10);
    expect(box.jobs).toEqual({ "job/new": "v1" });
  });

  it("does not come from a member without a read barrier", async () => {
    lab.members[0].state = "cut";
    expect(kinds((await impersonate()).frames)).toEqual(["no_leader"]);
  });

  it("of a deposed leader is refused, also after a restart", async () => {
    await place("web", "box", "old");
    lab.members[1].state = "deposed";
    await place("web", "box", "new");
    lab.members[0].state = "cut";
    box.obeyed.length = 0;
    box.restart();
    await pass(20_000);
    expect(box.frames.findLast((frame) => frame.t === "view")?.things["job/web"]).toBe("old");
    expect(new Set(box.obeyed.map(({ view }) => view.things["job/web"]))).toEqual(new Set(["new"]));
  });

  it("is acted on after a boot without the cluster, but gives no lease", async () => {
    await place("web", "box");
    box.plugged = false;
    box.obeyed.length = 0;
    box.restart({ boot: "second" });
    expect([box.jobs, box.agent.orders.carries, box.hasLease]).toEqual([{ "job/web": "v1" }, true, false]);
  });

  it("is not acted on before it is stored, and the old one gets no new lease", async () => {
    box.diskFull = true;
    await place("web", "box");
    await pass(16_000);
    expect([box.jobs, box.hasLease]).toEqual([{}, false]);
    expect(await lab.members[0].hub.questions.ask({ names: ["box"], topic: "telemetry", withinMs: 0 })).toMatchObject([
      { unfit: "it cannot store its view: no space left" },
    ]);
    box.diskFull = false;
    await pass(7_000);
    expect([box.jobs, box.hasLease]).toEqual([{ "job/web": "v1" }, true]);
  });
});

describe("mixed versions", () => {
  it("a thing that needs a newer agent is refused by name, and what ran stays", async () => {
    await place("web", "box");
    await place("web", "box", "v2", agentFeatureLevel + 1);
    box.restart();
    await pass(100);
    expect([box.jobs, box.row?.report?.state.refused]).toEqual([{ "job/web": "v1" }, ["job/web"]]);
    await place("web", "box", "v3");
    expect([box.jobs, box.row?.report?.state.refused]).toEqual([{ "job/web": "v3" }, []]);
  });

  it("a newer agent is served at the member's level, and its unknown frames and fields are ignored", async () => {
    const line = await impersonate(box.certificate, { ...hello, level: agentFeatureLevel + 1 });
    await line.say({ t: "later" });
    await line.say({ t: "beat", n: 1, later: true });
    await pass(1_000);
    expect(line.frames).toMatchObject([{ t: "view", level: agentFeatureLevel }, { t: "broadcast" }, { t: "confirmed" }]);
  });

  it("an agent learns the address that its session comes from", async () => {
    await pass(20_000);
    expect(box.agent.seenFrom).toBe("192.0.2.7");
  });

  it("an agent with other lease times gets no session", async () => {
    const { frames } = await impersonate(box.certificate, { ...hello, timeScale: 0.5 });
    expect(frames).toMatchObject([{ t: "refused", message: expect.stringContaining("different lease times") }]);
  });
});

describe("receipts", () => {
  const say = (state: string): void => {
    box.states = { "job/web": state };
    box.agent.report();
  };
  const stamp = () => ({ epoch: { generation: 1, index: lab.entries.length }, boot: "first", sequence: 1 });
  beforeEach(() => place("web", "box"));

  it("bring the newest state after an outage, not a queue", async () => {
    box.plugged = false;
    for (const state of ["starting", "failed", "running"]) say(state);
    await pass(11_000);
    box.plugged = true;
    await pass(10_000);
    expect([stateOf("web"), lab.eventsOf("web")]).toEqual(["running", ["JobPlaced", "JobReported"]]);
  });

  it("set the row right when an answer was lost and the state went back", async () => {
    say("running");
    await pass(10);
    box.tamper = () => null;
    say("failed");
    await pass(11_000);
    say("running");
    expect(stateOf("web")).toBe("failed");
    box.tamper = (frame) => frame;
    await pass(10_000);
    expect(stateOf("web")).toBe("running");
  });

  it.each([[[]], [["job/web"]]])("are sent again after a copy of the disk overwrote them (then running: %j)", async (running) => {
    box.states = { "job/web": "running" };
    await pass(6_000);
    const copy = new LabBox(lab, { ...box.identity, addresses: [lab.members[1].address] });
    copy.states = { "job/web": "failed" };
    copy.start({ boot: "copy" });
    await pass(1_000);
    copy.agent.stop();
    expect(stateOf("web")).toBe("failed");
    box.running = running;
    await pass(130_000);
    expect(stateOf("web")).toBe("running");
  });

  it("of a state that changes without end take no more than the agent's share of the log", async () => {
    let count = 0;
    box.restart({ work: { obey: () => undefined, observe: () => ({ running: [], states: { "job/web": `${count++}` } }) } });
    await pass(30_000);
    expect([lab.eventsOf("web").length, box.hasLease]).toEqual([expect.closeTo(550, -2), true]);
    expect(box.frames.filter((frame) => frame.t === "view" && Object.keys(frame.things).length === 0)).toEqual([]);
  });

  it("that answer orders are not held up, however many releases follow each other", async () => {
    for (let release = 0; release < 1_000; release++) {
      box.states = { "job/web": `runs ${release}` };
      await place("web", "box", `v${release}`);
    }
    expect(stateOf("web")).toBe("runs 999");
  });

  it("of 500 things that start at once are recorded within seconds", async () => {
    const ids = Array.from({ length: 500 }, (_, n) => `job-${n}`);
    for (const id of ids) lab.submit(PlaceJob.of(id, { node: "box", text: "v1", needs: 3 }));
    for (const state of ["starting", "running", "healthy"]) {
      const states = Object.fromEntries(ids.map((id) => [`job/${id}`, state]));
      box.restart({ work: { obey: () => undefined, observe: () => ({ running: Object.keys(states), states }) } });
      await pass(2_000);
      expect(new Set(ids.map(stateOf))).toEqual(new Set([state]));
    }
  });

  it("are sent again for a thing that was elsewhere while the agent was cut off", async () => {
    say("running");
    await pass(10);
    box.plugged = false;
    await place("web", "other", "second placement");
    lab.submit({ type: "ReportJob", id: "web", stamp: stamp(), state: "failed" });
    await place("web", "box", "third placement");
    await pass(11_000);
    box.plugged = true;
    await pass(15_000);
    expect(stateOf("web")).toBe("running");
  });

  it("of its own count also with a stray of an overlong name", async () => {
    box.running = ["x".repeat(999)];
    await pass(6_000);
    expect(box.row?.report?.state.running).toBe(1);
  });

  it("win over a late one of the boot before", async () => {
    const late = { ...stamp(), boot: "earlier", sequence: 1e9 };
    lab.submit({ type: "ReportJob", id: "web", stamp: late, state: "failed" });
    say("running");
    await pass(7_000);
    expect(stateOf("web")).toBe("running");
  });

  it("are not taken for another agent's things, nor in a wrong form", async () => {
    await place("theirs", "other");
    const line = await impersonate();
    await line.say({ t: "receipts", stamp: stamp(), states: { "job/theirs": "failed", "job/web": 7, "node/n1": "x", "": 1 } });
    expect([line.frames.at(-1), stateOf("theirs"), stateOf("web")]).toEqual([
      { t: "recorded", sequence: 1, things: [] },
      undefined,
      undefined,
    ]);
  });

  it("are not taken with an epoch from the future", async () => {
    const line = await impersonate();
    await line.say({
      t: "receipts",
      stamp: { ...stamp(), epoch: { generation: 1, index: 1e9 } },
      states: { "job/web": "failed" },
    });
    expect([line.closed, stateOf("web")]).toEqual([true, undefined]);
  });
});

describe("duty", () => {
  it("a drain ends only when nothing runs, each time", async () => {
    for (let round = 0; round < 2; round++) {
      lab.submit(UndrainAgent.of("box", {}));
      box.running = ["job/web"];
      lab.submit(DrainAgent.of("box", {}));
      await pass(20_000);
      expect([box.row?.duty, box.agent.orders.carries]).toEqual(["draining", false]);
      box.running = [];
      box.agent.report();
      await pass(10);
      expect(box.row?.duty).toBe("decommissioned");
    }
    lab.submit(ShutDownAgent.of("box", {}));
    await pass(10);
    expect([box.row?.left, box.ended]).toEqual([true, "left"]);
  });

  it("an agent that leaves during an outage is let go afterwards", async () => {
    lab.depose();
    box.agent.leave();
    await pass(2_000);
    lab.elect();
    await pass(10_000);
    expect([box.row?.left, box.ended]).toEqual([true, "left"]);
  });

  it("a revoked agent ends its work, and stays ended after a restart without the cluster", async () => {
    lab.submit(RevokeAgent.of("box", {}));
    await pass(10);
    expect([box.ended, lab.members[0].hub.sessions]).toEqual(["revoked", 0]);
    box.plugged = false;
    box.restart();
    expect(box.obeyed.at(-1)).toMatchObject({ carries: false, leaseUntil: 0 });
  });
});

describe("a certificate", () => {
  it("is renewed over the session in its last third, once", async () => {
    const renewals = async (days: number): Promise<number> => {
      lab.wallAheadMs += days * dayMs;
      await pass(20_000);
      return box.frames.filter(({ t }) => t === "certificate").length;
    };
    expect([await renewals(4.6), await renewals(0.1), await renewals(4)]).toEqual([0, 1, 1]);
    expect(box.certificate.until).toBeGreaterThan(lab.wall());
  });

  it("brings the authorities to trust from then on", async () => {
    box.tamper = (frame) => (frame.t === "certificate" ? { ...frame, ca: "the old and the new CA" } : frame);
    lab.wallAheadMs += 5 * dayMs;
    await pass(6_000);
    expect(box.identity.ca).toBe("the old and the new CA");
  });

  it("that has expired gets a new one and nothing else; not for another key, and not when revoked", async () => {
    lab.wallAheadMs += 400 * dayMs;
    expect(kinds((await impersonate()).frames)).toEqual(["certificate", "renewed"]);
    expect(kinds((await impersonate({ ...box.certificate, digest: "another" })).frames)).toEqual(["revoked"]);
    lab.submit(RevokeAgent.of("box", {}));
    expect(kinds((await impersonate()).frames)).toEqual(["revoked"]);
  });
});

describe("after a recovery", () => {
  const next = "cd".repeat(16);

  it("agents follow, and change nothing until all have said what runs", async () => {
    const away = await joinBox(lab, "away");
    away.plugged = false;
    away.running = ["job/forgotten"];
    lab.recover(next);
    await pass(60_000);
    expect([box.identity.clusterId, box.agent.orders.settled, box.hasLease]).toEqual([next, false, true]);
    away.plugged = true;
    await pass(30_000);
    expect([box.agent.orders.settled, away.row?.report?.state.strays]).toEqual([true, ["job/forgotten"]]);
  });

  it("an agent has not reported while one of its receipts is refused", async () => {
    await place("web", "box");
    box.states = { "job/web": 7 as unknown as string };
    lab.recover(next);
    await pass(20_000);
    expect([box.identity.clusterId, isSettled(lab.leader.world)]).toEqual([next, false]);
    box.states = { "job/web": "running" };
    await pass(6_000);
    expect(isSettled(lab.leader.world)).toBe(true);
  });

  it("an operator can give up on the rest", async () => {
    box.plugged = false;
    lab.recover(next);
    await pass(100);
    expect(isSettled(lab.leader.world)).toBe(false);
    expect(lab.submit(SettleGeneration.of("current", {}))).toMatchObject({ answer: { abandoned: 1 } });
    expect(isSettled(lab.leader.world)).toBe(true);
  });

  const signed = (s: Succession): Succession => ({ ...s, signature: `the CA: ${successionStatement(s)}` });
  it.each<[string, (s: Succession) => Succession | undefined]>([
    ["is missing", () => undefined],
    ["the CA did not sign", (s) => ({ ...s, signature: "forged" })],
    ["is of another line", (s) => signed({ ...s, origins: [next] })],
    ["is of no higher generation", (s) => signed({ ...s, generation: 1 })],
    ["names another cluster", (s) => signed({ ...s, clusterId: "ef".repeat(16) })],
  ])("no agent follows a succession that %s", async (_what, change) => {
    box.tamper = (frame) =>
      frame.t === "certificate" ? { ...frame, succession: frame.succession && change(frame.succession) } : frame;
    lab.recover(next);
    await pass(5_000);
    expect([box.identity.clusterId, box.agent.session.fault]).toEqual([clusterId, expect.stringContaining("no successor")]);
  });

  it("a cluster that it has not followed cannot end an agent", async () => {
    lab.recover(next);
    lab.submit(RevokeAgent.of("box", {}));
    await pass(5_000);
    expect([box.ended, box.agent.session.fault]).toEqual([undefined, expect.stringContaining("revoked")]);
  });
});

describe("a question", () => {
  it("is answered with what came in time", async () => {
    const slow = await joinBox(lab, "slow");
    await joinBox(lab, "old");
    box.restart({ topics: new Map([["bid", (body, withinMs) => [body, withinMs]]]) });
    await pass(100);
    slow.plugged = false;
    const replies = lab.members[0].hub.questions.ask({
      names: ["box", "slow", "old", "nobody"],
      topic: "bid",
      body: 7,
      withinMs: 250,
    });
    await pass(250);
    expect(await replies).toEqual([
      { name: "box", body: [7, 250] },
      { name: "old", fault: "version 0.0.0 does not know the question bid" },
    ]);
  });

  it("gets a fault in place of a body that is nested too deeply", async () => {
    await (await impersonate()).say(`{"t":"beat","n":1,"telemetry":${"[".repeat(7_000)}${"]".repeat(7_000)}}`);
    const [reply] = await lab.members[0].hub.questions.ask({ names: ["box"], topic: "telemetry", withinMs: 0 });
    expect(reply).toEqual({ name: "box", ageMs: 0, fault: "its answer is not JSON of at most 32 levels" });
  });

  it("about telemetry is answered from memory, with its age", async () => {
    const replies = await lab.members[0].hub.questions.ask({ names: ["box"], topic: "telemetry", withinMs: 0 });
    expect(replies).toEqual([{ name: "box", body: { load: 0.5 }, ageMs: expect.closeTo(2_000, -2) }]);
  });
});

describe("a stranger", () => {
  it.each([
    [hello, "unauthenticated"],
    [{ t: "beat", n: 1 }, "invalid"],
    ["{", "invalid"],
    [{ t: "join", secret: "x".repeat(20_000), name: "a", request: "ab".repeat(32) }, "invalid"],
    [{ t: "join", secret: "x", name: "No Name", request: "ab".repeat(32) }, "invalid"],
    [{ t: "join", secret: "x", name: "a", request: "" }, "invalid"],
    [{ t: "join", secret: "x", name: "a", request: "ab".repeat(32) }, "unauthenticated"],
  ])("gets a refusal and nothing else (%#)", async (frame, reason) => {
    const line = connect(lab, null);
    await line.say(frame);
    expect([kinds(line.frames), line.closed]).toEqual([[reason], true]);
  });

  it("that says nothing is closed, and so is a session that floods", async () => {
    const silent = connect(lab, null);
    await pass(6_000);
    const flooding = await impersonate();
    await Promise.all(Array.from({ length: 1_000 }, (_, n) => flooding.say({ t: "beat", n })));
    expect([silent.closed, flooding.closed]).toEqual([true, true]);
  });
});
