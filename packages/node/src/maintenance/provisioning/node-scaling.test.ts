import { addedAgents } from "@aether/core/internal/maintenance/node-scaling/state";
import { InstanceGone } from "@aether/core/internal/cluster/cloud-instance/events";
import { abandonedByRecovery } from "@aether/core/internal/cluster/cloud-instance/state";
import { changeOf } from "@aether/core/internal/config/changes";
import { memberOf, operator } from "@aether/core/internal/testing/rules-bench";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { workloadConditions } from "@aether/core/internal/scheduling/workload/conditions";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { describe, expect, it } from "vitest";
import { memory } from "../../workloads/scheduler/testing/market.ts";
import { configurationOf, PoolMarket } from "./testing/pool-market.ts";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { deployCommand } from "../../delivery/deployments/testing/site.ts";
import { estimateFit } from "@aether/core/internal/sources/apply/fit";
import { answerWhy } from "../../monitoring/why/answer-why.ts";
import type { LogSource } from "../../monitoring/why/read-back.ts";

const minute = 60_000;
const pool = (keys = "max = 3", name = "default"): string => `[[pools]]\nname = "${name}"\n${keys}\n`;
const where = (more: Partial<WorkloadSpec["constraints"]>) => ({ constraints: { ...specOf().constraints, ...more } });
const nodesOf = (m: PoolMarket, name: string) => m.show(name).instances.map(({ node }) => node);
const reasonsOf = (m: PoolMarket, type: string) => m.events(type).map((event) => (event as { because?: string }).because);

/** What `aether why` says, with a log that is compacted. */
async function askWhy({ world, clock }: PoolMarket, thing: string): Promise<string> {
  const first = world.index + 1;
  const source: LogSource = {
    world,
    applied: world.index,
    stats: () => ({ first, historyFirst: first, rows: 0, inFlight: 0, sessions: 0, flushed: 0 }),
    entries: async () => ({ compacted: true, first }),
  };
  const answer = await answerWhy(source, { thing, caller: operator, now: clock.now(), trafficOf: () => undefined });
  return "rejected" in answer ? answer.message : answer.chain.map(({ text }) => text).join("\n");
}

/** n1 has room for two instances of 3 GiB, and so has each agent. */
async function grown(replicas: number, file = pool()): Promise<PoolMarket> {
  const m = new PoolMarket(file);
  await m.run("web", { replicas }, memory(3));
  await m.pass(2 * minute);
  expect(m.show("web").ready).toBe(replicas);
  return m;
}

describe("adding agents", () => {
  it("orders within five seconds, and once for a burst that goes on while the machines start", async () => {
    const m = new PoolMarket(pool("max = 9"));
    await m.run("web", { replicas: 5 }, memory(3));
    await m.pass(4_000);
    expect(m.billed).toHaveLength(2);
    expect(reasonsOf(m, "AgentAddedForDemand")).toEqual(["no node has room for web (2)", "no node has room for web"]);
    expect(m.why("web")).toContain("machine-starting: a1 is starting in pool default");

    await m.run("api", {}, memory(3));
    m.changeLeader();
    await m.pass(3 * minute);
    expect([m.show("web").ready, m.show("api").ready, m.machines.size - 3]).toEqual([5, 1, 2]);
  });

  it("counts the instances that a plan does not list, and the daemons that each new node gets", async () => {
    const m = new PoolMarket(pool("max = 30"));
    await m.run("logs", { type: "daemon" }, memory(1));
    await m.run("web", { replicas: 45 }, memory(1));
    await m.pass(4_000);
    expect(m.billed).toHaveLength(8);
    await m.pass(4 * minute);
    expect([m.show("web").ready, m.billed.length]).toEqual([45, 8]);
  });

  it("orders nothing that no machine of the pool could run, nor without max", async () => {
    const m = new PoolMarket(pool() + pool("", "manual"));
    await m.run("huge", {}, memory(9));
    await m.run("gpu", where({ labels: { gpu: "yes" } }));
    await m.run("pinned", where({ nodes: ["n1"] }), memory(7));
    await m.run("far", where({ labels: { zone: "r-z" } }));
    await m.run("manual", where({ pool: "manual" }));
    await m.pass(minute);
    expect(m.agents).toEqual([]);
    expect(m.why("huge")).toEqual([
      expect.stringContaining("memory: 1 node short"),
      "no-machine-fits: no pool with max has a size, zone and labels that fit, so no machine is ordered",
    ]);
  });

  it("orders the pool, zone and size that the work needs", async () => {
    const m = new PoolMarket(pool('max = 3\nother_instance_types = ["large"]') + pool('max = 1\nlabels = ["gpu=yes"]', "batch"));
    await m.run("big", {}, memory(20));
    await m.run("render", where({ pool: "batch", labels: { gpu: "yes", zone: "r-c" } }));
    await m.pass(2 * minute);
    expect(m.billed).toMatchObject([{ size: "large" }, { size: "medium", zone: "r-c" }]);
    expect([m.show("big").ready, m.show("render").ready]).toEqual([1, 1]);
  });

  it("gives a strict spread a machine in each zone that it lacks", async () => {
    const m = new PoolMarket(pool("max = 9"));
    await m.run("etcd", { replicas: 4, spread: { by: "zone", strict: true } });
    await m.pass(20 * minute);
    expect(m.billed.map(({ zone }) => zone)).toEqual(["r-b", "r-c"]);
    expect(m.show("etcd").ready).toBe(3);
  });

  it("keeps one machine that turns out not to run the work, and orders no other", async () => {
    const m = new PoolMarket(pool("max = 3", "batch"));
    m.onJoin = (name) => (m.box(name).lacks = { "program:sleep": "sleep is not installed" });
    await m.run("web", where({ pool: "batch" }));
    await m.pass(60 * minute);
    expect(m.machines.size - 3).toBe(1);
    expect(m.why("web")?.join()).toContain("sleep is not installed");
  });

  it("says that the pool has its max, and follows a new one at once", async () => {
    const m = new PoolMarket(pool("max = 1"));
    await m.run("web", { replicas: 6 }, memory(3));
    await m.pass(2 * minute);
    expect(m.why("web")?.at(-1)).toMatch(/^pool-max: pool default has its max of 1; .*aether cluster apply FILE$/);
    expect(await askWhy(m, "workload/web")).toMatch(
      /no node takes 2 instances: memory: .*; pool-max: pool default has its max of 1/,
    );
    const unplaced = workloadConditions.find(({ name }) => name === "workload-unplaced")!;
    expect(unplaced.check(m.world.get(workloads, "web")!.row, "web", m.world, m.clock.now())).toMatchObject({
      summary: expect.stringContaining("pool default has its max of 1"),
      delayFactor: 0,
    });
    m.configure(pool("max = 2"));
    await m.pass(2 * minute);
    expect(m.show("web").ready).toBe(6);
    expect(["min", "max", "remove_after", "spot"].map((key) => changeOf(`pools.default.${key}`))).toEqual([
      "now",
      "now",
      "now",
      "machines",
    ]);
  });

  it("gives a cluster whose members have no agents its first one", async () => {
    const m = new PoolMarket(`[members]\nagents = false\n${pool()}`, 0);
    await m.run("web", { replicas: 3 }, memory(3));
    await m.pass(5_000);
    expect(m.billed).toHaveLength(2);
  });

  it("orders nothing for a cluster that was recovered on another computer, and has given up its machines", async () => {
    const m = new PoolMarket(pool("min = 1\nmax = 3"));
    const how = `${abandonedByRecovery} at entry 1`;
    m.apply(["n1", "n2", "n3"].map((node) => InstanceGone.of(node, { attempt: 1, how, fruitless: 0 })));
    await m.run("web", { replicas: 3 }, memory(3));
    await m.pass(minute);
    expect([m.agents, m.why("web")]).toEqual([[], [expect.stringContaining("memory")]]);
  });

  it("tells a plan that the pool would add the room, unless no machine could have the instance", () => {
    const m = new PoolMarket(pool());
    const answers = { n1: { v: 1, offer: m.box("n1").offer, bids: [], lacks: {} } };
    const reasonsFor = (gib: number) =>
      estimateFit(m.world, [{ name: "web", workload: "web", spec: specOf({ replicas: 3 }, memory(gib)), needs: [] }], answers)
        .waiting[0]?.reasons;
    expect(reasonsFor(3)?.at(-1)).toBe("pool default would add machines, up to its max of 3");
    expect(reasonsFor(9)).toHaveLength(1);
  });

  it("refuses an order that was planned for another number of agents, or beyond max", async () => {
    const m = await grown(4, pool("max = 2"));
    const add = (count: number, orders: number) =>
      m.try(
        { type: "AddAgents", id: "default", count, orders: Array.from({ length: orders }, () => ({ because: "" })) },
        memberOf("n1"),
      ).ok;
    expect([add(0, 1), add(1, 2), add(1, 1)]).toEqual([false, false, true]);
  });

  it("refuses a file whose min is above its max", () => {
    expect(() => configurationOf(pool("min = 2\nmax = 1"))).toThrow("min is above max");
    expect(() => configurationOf(pool("min = 1"))).toThrow("the pool has no max");
  });
});

describe("a vendor that refuses", () => {
  it.each([
    ["Capacity", /^sold-out: the vendor has no medium in r-a, medium in r-b, medium in r-c; /],
    ["Quota", /^vendor-limit: the vendor's quota allows no machine for a1 \(NoQuota\)/],
  ] as const)("%s: says so, tries again by itself, and leaves nothing once the demand is gone", async (refusal, why) => {
    const m = new PoolMarket(pool());
    m.launch = () => refusal;
    await m.run("web", { replicas: 3 }, memory(3));
    await m.pass(minute);
    expect(m.why("web")?.at(-1)).toMatch(why);
    await m.run("web", { replicas: 2 }, memory(3));
    await m.pass(5_000);
    expect([m.agents, m.world.count(addedAgents)]).toEqual([[], 0]);

    await m.run("web", { replicas: 3 }, memory(3));
    await m.pass(minute);
    m.launch = () => "boots";
    await m.pass(12 * minute);
    expect([m.show("web").ready, m.agents]).toEqual([3, ["a2"]]);
  });

  it("tries again for min after a quota's refusal", async () => {
    const m = new PoolMarket(pool("min = 1\nmax = 1"));
    m.launch = () => "Quota";
    await m.pass(minute);
    m.launch = () => "boots";
    await m.pass(12 * minute);
    expect(m.billed).toHaveLength(1);
  });

  it("does not let other work wait for a zone that is sold out", async () => {
    const m = new PoolMarket(pool());
    m.launch = ({ zone }) => (zone === "r-b" ? "Capacity" : "boots");
    await m.run("bound", where({ labels: { zone: "r-b" } }));
    await m.run("web", { replicas: 3 }, memory(3));
    await m.pass(2 * minute);
    expect([m.show("bound").ready, m.show("web").ready]).toEqual([0, 3]);
  });
});

describe("removing agents", () => {
  it("moves the work to the members after the quiet time, without a gap, and deletes the machine", async () => {
    const m = await grown(4);
    await m.run("web", { replicas: 3 }, memory(3));
    await m.pass(30 * minute);
    expect(m.agents).toEqual(["a1"]);
    await m.run("web", { replicas: 3 }, memory(1));
    await m.pass(2.5 * minute);
    expect(nodesOf(m, "web")).toContain("a1");

    let fewestReady = 3;
    m.onEntry = () => (fewestReady = Math.min(fewestReady, m.show("web").ready));
    await m.pass(2 * minute);
    expect([m.agents, m.billed, fewestReady]).toEqual([[], [], 3]);
    expect(reasonsOf(m, "AddedAgentReleased")).toEqual(["its work fits on other nodes"]);
  });

  it("keeps min, and orders up to it", async () => {
    const m = await grown(8, pool("min = 1\nmax = 3"));
    await m.run("web", { replicas: 1 }, memory(3));
    await m.pass(30 * minute);
    expect(m.agents).toHaveLength(1);
    m.configure(pool("min = 2\nmax = 3"));
    await m.pass(30 * minute);
    expect(m.billed).toHaveLength(2);
    expect(() => m.must("ScaleAgents", "home", { count: 1 })).toThrow("pool default has min = 2");
  });

  it("never removes the agents that a person has asked for", async () => {
    const m = await grown(4);
    await m.order("ScaleAgents", "home", { count: 2 });
    await m.run("web", { replicas: 8 }, memory(3));
    await m.pass(2 * minute);
    expect(m.agents).toEqual(["a1", "a2", "a3"]);
    await m.run("web", { replicas: 1 }, memory(3));
    await m.pass(60 * minute);
    expect(m.agents).toEqual(["a1", "a2"]);
  });

  it("keeps its agents when the pool loses its max", async () => {
    const m = await grown(4);
    m.configure(pool(""));
    await m.run("web", { replicas: 1 }, memory(3));
    await m.pass(60 * minute);
    expect([m.agents, m.world.count(addedAgents)]).toEqual([["a1"], 0]);
  });

  /** `kept` runs on a1, and would fit on n1. */
  async function besideEmptyMember(...spec: Parameters<typeof specOf>): Promise<PoolMarket> {
    const m = new PoolMarket(pool());
    await m.run("filler", {}, memory(6));
    await m.run("kept", spec[0], { ...memory(2), ...spec[1] });
    await m.pass(2 * minute);
    expect(nodesOf(m, "kept")).toEqual(["a1"]);
    await m.order("StopWorkload", "filler");
    return m;
  }
  const data = { name: "data", driver: "folder", sizeBytes: GiB, path: "data" } as const;

  it.each([
    ["the only copy of a volume", {}, { volumes: [data] }],
    ["an instance that stays", {}, { stay: true }],
    ["a long job", { type: "job" }, {}],
  ] as const)("never drains an agent with %s", async (_what, spec, template) => {
    const m = await besideEmptyMember(spec, template);
    await m.pass(60 * minute);
    expect([m.agents, m.events("AgentDrainStarted")]).toEqual([["a1"], []]);
  });

  it("refuses to remove an agent that is on duty, or that is lost with data", async () => {
    const m = await besideEmptyMember({}, { volumes: [data] });
    const tryCommand = (type: string, more = {}) => m.try({ type, id: "a1", ...more }, memberOf("n1")).ok;
    expect(tryCommand("DrainSpareAgent")).toBe(false);
    await m.contact("a1", "lost");
    expect(tryCommand("RemoveAddedAgent", { because: "test" })).toBe(false);
    const other = await grown(4);
    expect(other.try({ type: "RemoveAddedAgent", id: "a1", because: "test" }, memberOf("n1")).ok).toBe(false);
  });

  it("does not drain a new node before its work has started", async () => {
    const m = new PoolMarket(pool());
    m.onJoin = (name) => (m.box(name).reports = { phase: "starting" });
    await m.run("filler", {}, memory(6));
    await m.run("slow", {}, memory(2));
    await m.pass(2 * minute);
    await m.order("StopWorkload", "filler");
    await m.pass(30 * minute);
    expect(m.events("AgentDrainStarted")).toEqual([]);
    m.box("a1").reports = {};
    await m.pass(minute);
    expect(m.agents).toEqual([]);
  });

  it("waits while a member is down on purpose", async () => {
    const m = await besideEmptyMember();
    await m.order("BeginDisruption", "members", { purpose: "restart", node: "n2", forMs: 10 * minute });
    await m.pass(9 * minute);
    expect(m.agents).toEqual(["a1"]);
  });

  it("does not count on a node that lacks what the work needs", async () => {
    const m = await besideEmptyMember();
    m.box("n1").lacks = { "program:sleep": "sleep is not installed" };
    await m.pass(60 * minute);
    expect(m.events("AgentDrainStarted")).toEqual([]);
  });

  it("undoes a drain whose work does not fit after all, orders nothing for it, and tries ever more rarely", async () => {
    const m = await besideEmptyMember();
    // n1 has room until the drain begins.
    m.onEntry = () => {
      const isDraining = m.entries.at(-1)?.some(({ type }) => type === "AgentDrainStarted");
      const isUndone = m.entries.at(-1)?.some(({ type }) => type === "AgentDrainCancelled");
      if (isDraining === true) m.box("n1").lacks = { "program:sleep": "sleep is not installed" };
      if (isUndone === true) m.box("n1").lacks = {};
    };
    await m.pass(240 * minute);
    expect(reasonsOf(m, "SpareAgentKept")).toEqual(Array.from({ length: 3 }, () => "no other node takes kept"));
    expect([m.machines.size - 3, m.where("kept")]).toEqual([1, ["a1 running"]]);
  });
});

describe("applications", () => {
  const blueprint = (more: string): string => `[[services]]\nname = "web"\ncommand = ["shop"]\nmemory = "3GiB"\n${more}\n`;
  const states = (m: PoolMarket) => [...m.world.all(deployments)].map(({ row }) => row.state);

  it.each([
    ["boots", "completed"],
    ["Capacity", "rolled-back"],
  ] as const)("a deployment outlasts its deadline only for a machine that is starting: %s", async (launch, state) => {
    const m = new PoolMarket(pool());
    m.bootMs = 14 * minute;
    m.launch = () => launch;
    expect(m.try(deployCommand(m.world, blueprint("instances = 3"))).ok).toBe(true);
    await m.pass(30 * minute);
    expect(states(m)).toEqual([state]);
  });

  it.each([
    ["", []],
    ["min_available = 1", ["a1"]],
  ])("a singleton with the key %j leaves the agents %j", async (key, left) => {
    const m = new PoolMarket(pool());
    await m.run("filler", {}, memory(6));
    expect(m.try(deployCommand(m.world, blueprint(`singleton = true\n${key}`))).ok).toBe(true);
    await m.pass(3 * minute);
    await m.order("StopWorkload", "filler");
    await m.pass(20 * minute);
    expect([m.agents, m.events("AgentDrainStarted").length]).toEqual([left, 1 - left.length]);
  });
});

describe("lost agents", () => {
  it.each(["deleted", "silent"])("one that is %s does not use up max, and is removed", async (how) => {
    const m = await grown(4, pool("max = 1"));
    await (how === "deleted" ? m.deleteMachine("a1") : m.contact("a1", "lost"));
    await m.pass(2 * minute);
    expect(m.show("web").ready).toBe(4);
    await m.pass(5 * minute);
    expect([m.agents, m.billed.map(({ node }) => node)]).toEqual([["a2"], ["a2"]]);
  });

  it.each([
    ["work that hangs its machines", "max = 2", 6],
    ["min", "min = 2\nmax = 2", 0],
  ])("%s orders no more than twice max while the lost machines cannot be deleted", async (_what, keys, replicas) => {
    const m = new PoolMarket(pool(keys));
    if (replicas > 0) await m.run("web", { replicas }, memory(3));
    for (let round = 0; round < 6; round++) {
      await m.pass(2 * minute);
      for (const name of m.agents) if (!m.box(name).silent) await m.contact(name, "lost");
    }
    await m.pass(2 * minute);
    expect(m.billed).toHaveLength(4);
    if (replicas > 0) expect(m.why("web")?.at(-1)).toMatch(/^pool-max: pool default has 4 lost agents whose machines/);
  });

  it("one with a singleton stays until its fence is proven", async () => {
    const m = new PoolMarket(pool("max = 1", "batch"));
    await m.run("one", where({ pool: "batch" }), { singleton: true });
    await m.pass(2 * minute);
    await m.contact("a1", "lost");
    await m.pass(30 * minute);
    expect(m.agents).toEqual(["a1"]);
    await m.order("ConfirmFence", "a1", { because: "it is off" });
    await m.pass(10 * minute);
    expect([m.agents, m.show("one").ready]).toEqual([["a2"], 1]);
  });
});
