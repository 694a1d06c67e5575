import { beforeEach, describe, expect, it } from "vitest";
import { agentBackup } from "../../cluster/agent/restore.ts";
import { agents } from "../../cluster/agent/state.ts";
import { validateOrder } from "../../fencing/power/decide.ts";
import type { Command } from "../../kernel/command.ts";
import { targetRefusal } from "../../maintenance/operation/wave-plan.ts";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";
import { sitePhase } from "../status/status.ts";
import { factsConditions } from "./conditions.ts";
import type { Facts } from "./events.ts";
import { factsOf } from "./fresh.ts";
import { nodeFacts } from "./state.ts";
import { deviceWith, healthyBond } from "./testing/samples.ts";

let bench: RulesBench;
let sequence = 0;
beforeEach(() => void (bench = readyCluster(1)));

const byLeader = (command: Command) => bench.try(command, memberOf("n1"));
const receipt = (type: string, id: string, state: object) =>
  bench.outcome(
    { type, id, stamp: { epoch: { generation: 1, index: 1 }, boot: "b", sequence: ++sequence }, state },
    { name: id, role: "agent" },
  );

function join(id: "a" | "b" | "c", more: object = {}): void {
  const hash = id.repeat(64);
  bench.try({ type: "CreateAgentToken", id: hash.slice(0, 12), hash });
  byLeader({ type: "JoinAgent", id, hash, key: hash, address: "", ...more });
  receipt("ReportAgent", id, { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys: null, hasFacts: true });
  byLeader({ type: "ReviewNodeFacts", id });
}

function report(id: string, facts: Partial<Facts> = {}) {
  const asked = bench.world.get(nodeFacts, id)?.row.contact;
  return receipt("ReportNodeFacts", id, {
    contact: asked,
    facts: { bonds: [healthyBond], drbd: [deviceWith()], tools: [], ...facts },
  });
}

function contact(id: string, to: string): void {
  byLeader({ type: "RecordAgentContact", id, contact: to, names: [id], asOf: 1e9 });
  byLeader({ type: "ReviewNodeFacts", id });
}

const findings = (id: string) =>
  factsConditions.map(({ name, check }) => ({ name, found: check(bench.world.get(nodeFacts, id)!.row, id, bench.world, 0) }));
const alerts = (id: string) =>
  findings(id).flatMap(({ name, found }) => (typeof found === "object" && found !== null ? name : []));
const apart = { connection: "StandAlone", replication: "Off", disk: "DUnknown" };

describe("facts", () => {
  beforeEach(() => {
    for (const id of ["a", "b"] as const) {
      join(id);
      report(id);
    }
  });

  it("are an event only when they change", () => {
    expect([report("a"), report("a", { bonds: [] })]).toEqual([[], ["NodeFactsReported"]]);
  });

  it("are unknown during a silence, and after it until the node has reported again", () => {
    contact("a", "suspected");
    expect([factsOf(bench.world, "a").drbd, sitePhase(bench.world)]).toEqual([{ unknown: "its agent is suspected" }, "degraded"]);
    expect(findings("a")[0]?.found).toBe("unknown");
    contact("b", "suspected");
    expect(sitePhase(bench.world)).toBe("unknown");
    contact("a", "reachable");
    expect(factsOf(bench.world, "a").drbd).toHaveProperty("unknown");
    report("a");
    expect(factsOf(bench.world, "a").drbd).toEqual([deviceWith()]);
  });

  it("keep a split brain through a restart of the agent and a failed reading, until the copies replicate", () => {
    report("a", { drbd: [deviceWith({ ...apart, splitBrain: true })] });
    report("a", { drbd: { unknown: "drbdsetup failed" } });
    report("a", { drbd: [deviceWith({ ...apart, connection: "Connected" })] });
    expect(alerts("a")).toContain("drbd-split-brain");
    report("a");
    expect(alerts("a")).toEqual([]);
  });

  it("keep a split brain through a reboot, after which DRBD is not loaded at first", () => {
    report("a", { drbd: [deviceWith({ ...apart, splitBrain: true })] });
    report("a", { drbd: [] });
    for (const hasFacts of [false, true]) {
      receipt("ReportAgent", "a", { version: "0.8.0", level: 8, running: 0, strays: [], refused: [], obeys: null, hasFacts });
      byLeader({ type: "ReviewNodeFacts", id: "a" });
    }
    report("a", { drbd: [deviceWith(apart)] });
    expect(alerts("a")).toContain("drbd-split-brain");
  });

  it("lead from bond ends that differ to the runbook, and its reboot into the other end's mode ends the finding", () => {
    const ofBond = (id: string) => findings(id).find(({ name }) => name === "bond-no-partner")?.found;
    report("a", { bonds: [{ ...healthyBond, mode: "balance-rr", lacp: null }] });
    report("b", { bonds: [{ ...healthyBond, lacp: { partner: null, ports: 1 } }] });
    const next = { when: expect.stringContaining("docs/runbooks/bond-flip.md"), command: "aether site status" };
    expect([ofBond("a"), ofBond("b")]).toMatchObject([{ next }, { next }]);
    contact("a", "suspected");
    expect(ofBond("a")).toBe("unknown");
    contact("a", "reachable");
    for (const id of ["a", "b"]) report(id);
    expect([ofBond("a"), ofBond("b"), sitePhase(bench.world)]).toEqual([null, null, "multi-node"]);
  });

  it.each<[string, Partial<Facts>, string[]]>([
    ["multi-node", {}, []],
    ["recovering", { drbd: [deviceWith({ replication: "SyncSource", disk: "Inconsistent", outOfSync: true })] }, []],
    ["upgrading", { tools: [{ name: "old", state: "Flipping", health: "busy", why: "" }] }, []],
    ["degraded", { drbd: [deviceWith({ outOfSync: true })] }, ["drbd-out-of-sync"]],
    ["degraded", { drbd: [deviceWith(apart)] }, ["drbd-degraded"]],
    ["degraded", { bonds: [{ ...healthyBond, lacp: { partner: null, ports: 1 } }] }, ["bond-no-partner"]],
    ["degraded", { bonds: [{ ...healthyBond, mode: "balance-rr", lacp: null }] }, ["bond-no-partner"]],
    ["degraded", { bonds: [{ ...healthyBond, lacp: { partner: "02:00:00:00:00:09", ports: 1 } }] }, ["bond-degraded"]],
    ["degraded", { drbd: { unknown: "drbdsetup is not installed" } }, ["facts-unreadable"]],
  ])("roll up to %s: %j", (phase, facts, raised) => {
    report("a", facts);
    expect([sitePhase(bench.world), alerts("a")]).toEqual([phase, raised]);
  });
});

it("a site begins as bootstrap, and has a single node then", () => {
  expect(sitePhase(bench.world)).toBe("bootstrap");
  join("a");
  report("a", { drbd: [] });
  expect(sitePhase(bench.world)).toBe("single-node");
});

it("a node that only observes is no candidate, is refused by name, and stays so in a restore", () => {
  join("a", { observeOnly: true });
  join("b");
  const { world } = bench;
  const refused = { message: expect.stringContaining("node a only observes") };
  expect([findCandidate(world, "a"), findCandidate(world, "b")?.name]).toEqual([undefined, "b"]);
  expect([targetRefusal(world, { name: "rollout" }, "a"), validateOrder(world, "a", "off")]).toMatchObject([refused, refused]);
  expect(bench.try({ type: "RequestFence", id: "a", because: "test" })).toMatchObject(refused);
  const restored = agentBackup.restore("a", undefined, agentBackup.wanted(world.get(agents, "a")!.row));
  expect(restored).toMatchObject([{ type: "AgentRestored" }, { type: "AgentLimitedToObserving" }]);
});
