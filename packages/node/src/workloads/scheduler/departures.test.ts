/** What the removal of a node must not do to volumes and singletons. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { workloadBackup } from "@aether/core/internal/workloads/workload/restore";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const volume = { name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const;

/** The provider has made a1 and a2, and db runs on a2. */
async function scaledTo2(template: Parameters<typeof specOf>[1]): Promise<Market> {
  const m = new Market();
  m.must("ScaleAgents", "test", { count: 2 });
  m.join("a2");
  await m.run("db", {}, template);
  m.join("a1");
  return m;
}

it("scaling down spares the nodes that hold volumes", async () => {
  const m = await scaledTo2({ volumes: [volume] });
  expect(m.try({ type: "ScaleAgents", id: "test", count: 1 })).toMatchObject({ answer: { surplus: ["a1"] } });
  expect(() => m.must("ScaleAgents", "test", { count: 0 })).toThrow("only a2 has the data of db.0.data");
});

it("scaling down does not give up a lost node that may run a singleton", async () => {
  const m = await scaledTo2({ singleton: true });
  m.must("ScaleAgents", "test", { count: 0 });
  await m.contact("a2", "lost");
  expect(() => m.must("ScaleAgents", "test", { count: 1 })).toThrow("a2 is lost, and may still run a singleton");
});

it("a drained node with a volume is shut down only by force, or when the volume is deleted", async () => {
  const m = await scaledTo2({ volumes: [volume] });
  await m.order("DrainAgent", "a2");
  m.reportAgent("a2", { obeys: m.world.get(agents, "a2")?.row.since.index });
  expect(() => m.must("ShutDownAgent", "a2")).toThrow("only a2 has the data");
  m.must("DeleteVolume", "db.0.data");
  await m.order("ShutDownAgent", "a2");
});

it("nor is a member shut down whose agent has a volume", async () => {
  const m = new Market("n1");
  await m.run("db", {}, { volumes: [volume] });
  expect(() => m.must("ShutDownNode", "n1")).toThrow("only n1 has the data");
});

it("the volume of an agent that was shut down by force waits, and is used again when its host joins under that name", async () => {
  const m = new Market("box");
  await m.run("db", {}, { volumes: [volume] });
  m.join("other");
  await m.contact("box", "lost");
  await m.order("ShutDownAgent", "box", { force: true, reason: "silent" });
  await m.pass(60_000);
  expect(m.where("db")).toEqual([]);

  m.join("box");
  const since = m.world.get(agents, "box")?.row.handover;
  if (since != null) m.must("CompleteHandover", "box", { since }, memberOf("n1"));
  await m.pass(60_000);
  expect([m.where("db"), m.why("db")]).toEqual([["box running"], undefined]);
  expect(m.events("VolumeBound")).toHaveLength(1);
});

it("a singleton waits for its stray on a node that was thrown out, until that node is fenced", async () => {
  const m = new Market("a1", "a2");
  m.reportAgent("a1", { running: 1, strays: ["placement/db.0.12345678"] });
  await m.run("db", {}, { singleton: true });
  m.must("ShutDownAgent", "a1", { force: true, reason: "cut off" });
  await m.pass(10_000);
  m.must("ExpireAgent", "a1", {}, memberOf("n1"));
  await m.pass();
  await m.contact("a1", "lost");
  expect(m.where("db")).toEqual([]);
  await m.order("ConfirmFence", "a1", { because: "unplugged" });
  expect(m.where("db")).toEqual(["a2 running"]);
});

it("a restored spec with another driver does not start on an empty volume beside the data", async () => {
  const m = await scaledTo2({ volumes: [{ ...volume, driver: "zfs" }] });
  const wanted = { spec: specOf({}, { volumes: [volume] }), state: "running" };
  const events = workloadBackup.restore("db", m.world.get(workloads, "db")?.row, wanted);
  if (typeof events === "string") throw new Error(events);
  m.apply(events);
  await m.pass();
  expect(m.why("db")).toEqual(["volume: db.0.data has the driver zfs, and the spec names another"]);
});
