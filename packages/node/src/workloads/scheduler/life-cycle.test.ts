import { AgentHandedOver } from "@aether/core/internal/cluster/agent/events";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { GenerationBegun, GenerationSettled } from "@aether/core/internal/cluster/generation/events";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { placementView } from "@aether/core/internal/workloads/placement/view";
import { clusterId } from "@aether/core/internal/testing/rules-bench";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { workloadBackup } from "@aether/core/internal/workloads/workload/restore";
import { workloads, type WorkloadRow } from "@aether/core/internal/workloads/workload/state";
import { beforeEach, describe, expect, it } from "vitest";
import { auctions } from "@aether/core/internal/workloads/auction/state";
import { Market } from "./testing/market.ts";

let m: Market;
beforeEach(() => void (m = new Market("a1")));

const data = { volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" }] } as const;
const everyMinute = { type: "job", schedule: { cron: "* * * * *", timeZone: "UTC" } } as const;
const rowOf = (name: string) => m.world.get(workloads, name)?.row as WorkloadRow;
const views = () => Array.from(m.world.all(placements), ({ row }) => placementView.render(row, 3, m.world));

/** The fewest ready instances after any entry from now on. */
function lowWater(name: string): () => number {
  let low = Infinity;
  m.onEntry = () => void (low = Math.min(low, m.show(name).ready));
  return () => low;
}

describe("when a node is lost", () => {
  it("its instance is replaced, and keeps its reservation until the node says that it has stopped", async () => {
    await m.run("web");
    m.join("a2");
    await m.contact("a1", "suspected");
    expect(m.where("web")).toEqual(["a1 running"]);
    await m.contact("a1", "lost");
    await m.pass(3_600_000);
    expect(m.where("web")).toEqual(["a1 unknown", "a2 running"]);
    await m.contact("a1", "reachable");
    expect([m.where("web"), m.world.sumBy(placements, "node", "a1")]).toEqual([["a2 running"], {}]);
  });

  it("an instance that found no other node runs on", async () => {
    await m.run("web");
    await m.contact("a1", "lost");
    await m.contact("a1", "reachable");
    expect([m.won.length, m.show("web").state, m.world.count(auctions)]).toEqual([1, "running", 0]);
  });

  it("a singleton waits, also through a stop and a new spec, until an operator states that the node is off", async () => {
    await m.run("db", {}, { singleton: true });
    m.join("a2");
    await m.contact("a1", "lost");
    await m.order("StopWorkload", "db");
    await m.run("db");
    expect(m.why("db")).toEqual([expect.stringContaining("db.0 may still run on a1")]);
    await m.order("ShutDownAgent", "a1", { force: true, reason: "burnt" });
    expect(m.show("db").state).toBe("waiting");
    await m.order("ConfirmFence", "a1", { because: "burnt" });
    expect(m.show("db")).toMatchObject({ state: "running", node: "a2", earlier: [{ state: "fenced" }] });
  });

  it("another box of its name gets none of its placements", async () => {
    await m.run("db", {}, { singleton: true });
    await m.order("RevokeAgent", "a1");
    m.join("a1");
    await m.pass();
    expect([views(), m.show("db").state]).toEqual([[undefined], "waiting"]);
    expect(() => m.must("ConfirmFence", "a1", { because: "scrapped" })).toThrow("may not have run out");
    m.apply([AgentHandedOver.of("a1", {})]);
    await m.pass();
    expect(m.show("db").state).toBe("waiting");
    await m.order("ConfirmFence", "a1", { because: "scrapped" });
    expect(m.where("db")).toEqual(["a1 running"]);
  });
});

describe("changes keep the budget", () => {
  it("in an update and a restart", async () => {
    await m.run("web", { replicas: 5, maxUnavailable: 2 });
    const low = lowWater("web");
    await m.run("web", { replicas: 5, maxUnavailable: 2 }, { command: ["sleep", "1"] });
    // Without a health check, new instances have to stay up before the next ones go.
    expect(m.show("web").instances.map(({ revision }) => revision)).toEqual([2, 2, 1, 1, 1]);
    await m.pass(4_000);
    await m.order("RestartWorkload", "web");
    expect(m.show("web").instances.map(({ revision, run }) => `${revision}/${run}`)).toEqual(Array(5).fill("2/3"));
    expect([low(), m.won.length, rowOf("web").earlier]).toEqual([3, 10, []]);
  });

  it("and a revision that no node can start takes no instance", async () => {
    await m.run("web", { replicas: 3 });
    m.box("a1").lacks = { "program:typo": "not installed" };
    expect(await m.run("web", { replicas: 3 }, { command: ["typo"] })).toMatchObject({ ready: 3, state: "waiting" });
    expect(views()).toMatchObject([0, 1, 2].map(() => ({ template: specOf().template })));
    m.declare("web", { replicas: 3 });
    await m.pass(5_000);
    expect(m.show("web")).toMatchObject({ ready: 3, state: "running" });
  });

  it.each([
    [false, 3],
    [true, 2],
  ])("in a drain, with singleton = %s", async (singleton, ready) => {
    await m.run("web", { replicas: 3 }, { singleton });
    m.join("a2");
    const low = lowWater("web");
    await m.order("DrainAgent", "a1");
    expect([low(), m.where("web")]).toEqual([ready, Array(3).fill("a2 running")]);
  });
});

describe("a drain", () => {
  it("waits for room, stops daemons last, and only then tells the agent to carry nothing", async () => {
    await m.run("logs", { type: "daemon" });
    await m.run("web");
    await m.order("DrainAgent", "a1");
    expect([m.where("logs"), m.where("web"), m.world.get(agents, "a1")?.row.evacuating]).toEqual([
      ["a1 running"],
      ["a1 running"],
      true,
    ]);
    m.join("a2");
    await m.pass();
    expect([m.where("logs"), m.where("web"), m.world.get(agents, "a1")?.row.evacuating]).toEqual([
      ["a2 running"],
      ["a2 running"],
      false,
    ]);
    await m.order("UndrainAgent", "a1");
    expect(m.where("logs")).toEqual(["a1 running", "a2 running"]);
  });

  it("moves nothing more after an undrain", async () => {
    await m.run("web", { replicas: 3 });
    m.join("a2").reports = { phase: "starting" };
    await m.order("DrainAgent", "a1");
    m.box("a2").reports = {};
    await m.order("UndrainAgent", "a1");
    expect(m.where("web")).toEqual(["a1 running", "a1 running", "a2 running"]);
  });
});

describe("a job", () => {
  it("runs once, again after a start, and not in a cluster made from a backup", async () => {
    m.box("a1").reports = { phase: "failed" };
    expect(await m.run("once", { type: "job" })).toMatchObject({ state: "failed" });
    m.box("a1").reports = { phase: "succeeded" };
    await m.order("StartWorkload", "once");
    await m.pass(3_600_000);
    expect([m.won.length, m.show("once").state]).toEqual([2, "succeeded"]);
    expect(workloadBackup.restore("once", undefined, workloadBackup.wanted(rowOf("once")))).toMatchObject([
      { type: "WorkloadDeclared" },
      { type: "WorkloadStopped" },
    ]);
  });

  it("runs once for each due time, also for those without a leader, and keeps three placements", async () => {
    m.box("a1").reports = { phase: "succeeded" };
    expect(await m.run("tick", everyMinute)).toMatchObject({ state: "scheduled", nextRunAt: 60_000 });
    await m.pass(60_000);
    await m.run("tick", everyMinute, { command: ["true"] });
    m.store.become("follower", 2);
    await m.pass(180_000);
    m.store.become("leader", 3);
    m.store.announce([]);
    await m.pass(60_000);
    expect(m.events("PlacementMade").map((event) => event["dueAt"])).toEqual([1, 2, 3, 4, 5].map((minute) => minute * 60_000));
    expect(m.world.count(placements)).toBe(3);
  });
});

describe("a refusal", () => {
  it("does not hold up a scheduled job whose template was corrected", async () => {
    m.box("a1").reports = { phase: "refused" };
    await m.run("tick", everyMinute);
    await m.pass(600_000);
    m.box("a1").reports = {};
    expect(await m.run("tick", everyMinute, { command: ["true"] })).toMatchObject({ state: "running" });
  });

  it("sends the instance to another node", async () => {
    m.box("a1").reports = { phase: "refused", message: "no space left" };
    await m.run("web");
    m.join("a2", { cpuMillis: { total: 1_000, outside: 900 } });
    await m.pass();
    expect(m.where("web")).toEqual(["a2 running"]);
  });

  it("by all slows down", async () => {
    for (const box of [m.box("a1"), ...["a2", "a3", "a4"].map((name) => m.join(name))])
      box.reports = { phase: "refused", message: "bad image" };
    await m.run("web");
    expect(m.why("web")).toEqual([expect.stringMatching(/^refused: 3 times in a row, last by a.: bad image$/)]);
    await m.pass(3_600_000);
    expect(m.won).toHaveLength(13);
  });
});

describe("a volume", () => {
  it("ties its instance to the node, which must still have the data", async () => {
    await m.run("db", {}, data);
    m.join("a2");
    await m.order("DrainAgent", "a1");
    expect(m.why("db")).toEqual(["volume: db.0.data is on a1, which is not on duty"]);
    m.box("a1").lacks = { "volume:folder:db.0.data": "its data is missing" };
    await m.order("UndrainAgent", "a1");
    expect(m.why("db")).toEqual(["volume: 1 node cannot provide it (a1: its data is missing)"]);
  });

  it("outlives a removal, and goes only with consent and the node's receipt", async () => {
    await m.run("db", {}, data);
    await m.run("web");
    expect(() => m.must("DeleteVolume", "db.0.data")).toThrow("may be using");
    for (const name of ["db", "web"]) await m.order("RemoveWorkload", name);
    m.store.become("follower", 2);
    await m.pass(8 * 86_400_000);
    m.store.become("leader", 3);
    m.store.announce([]);
    await m.pass();
    expect([rowOf("web"), m.show("db").state]).toEqual([undefined, "removed"]);
    expect(() => m.must("RemoveWorkload", "db", { purge: true })).toThrow("has volumes");
    await m.order("RemoveWorkload", "db", { purge: true, volumes: true });
    m.receipt("a1", "ReportVolume", "db.0.data", { deleted: m.world.get(volumes, "db.0.data")?.row.index });
    await m.pass();
    expect([workloads, placements, volumes].map((table) => m.world.count(table))).toEqual([0, 0, 0]);
  });
});

it("after a recovery nothing changes until it is settled, and a singleton waits for its stray", async () => {
  await m.run("web");
  m.apply([GenerationBegun.of("current", { generation: 2, clusterId })]);
  m.reportAgent("a1", { strays: ["placement/db.0.12345678"] });
  await m.order("StopWorkload", "web");
  await m.run("db", {}, { singleton: true });
  expect([m.where("web"), m.where("db")]).toEqual([["a1 running"], []]);
  m.apply([GenerationSettled.of("current", { abandoned: 0 })]);
  await m.pass();
  expect([m.where("web"), m.where("db")]).toEqual([[], []]);
  m.reportAgent("a1");
  await m.pass();
  expect(m.where("db")).toEqual(["a1 running"]);
});

it("only its own node reports on a placement", async () => {
  await m.run("web");
  m.join("a2");
  const [placement] = m.world.all(placements);
  const answer = m.receipt("a2", "ReportPlacement", placement?.id ?? "", { ...placement?.row.report?.state, phase: "stopped" });
  expect(answer).toMatchObject({ rejection: { reason: "forbidden" } });
});

it("a placement's epoch names its generation, because indexes repeat after a recovery", async () => {
  await m.run("web");
  m.apply([GenerationBegun.of("current", { generation: 7, clusterId }), GenerationSettled.of("current", { abandoned: 1 })]);
  await m.run("web", { replicas: 2 });
  expect(views()).toMatchObject([{ generation: 1 }, { generation: 7 }]);
});

it("a spec cannot make the bids of its whole batch too large to send", () => {
  const content = Array.from({ length: 3_000 }, (_, n) => `\${secrets:s${n}}`).join("");
  expect(() => m.declare("web", {}, { files: [{ path: "all", content, mode: 0o600 }] })).toThrow("too many");
  expect(() => m.declare("web", {}, { command: ["x".repeat(5_000)] })).toThrow("too long");
});
