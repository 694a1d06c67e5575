/** What does not move an instance that stays, and what does. */
import { FenceLevelStarted, FenceProven } from "@aether/core/internal/fencing/fence/events";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import { Market, memory } from "./testing/market.ts";

const stay = { stay: true, ...memory(6) } as const;
const updated = { ...stay, command: ["sleep", "2"] };
const on = (node: string) => ({ constraints: { ...specOf().constraints, nodes: [node] } });

/** till runs on a2, and a1 would win any auction. */
async function site(template: Parameters<typeof specOf>[1] = stay): Promise<Market> {
  const m = new Market();
  m.must("ScaleAgents", "test", { count: 2 });
  m.join("a2");
  await m.run("till", {}, template);
  m.join("a1", { memoryBytes: { total: 100 * GiB, outside: 0 } });
  return m;
}

it("an update that outgrows the node moves other instances, but not one that gets stay with it", async () => {
  const plain = await site(memory(6));
  const staying = await site(memory(6));
  expect((await plain.run("till", {}, memory(20))).node).toBe("a1");
  expect(await staying.run("till", {}, { ...stay, ...memory(20) })).toMatchObject({ node: "a2", state: "waiting", ready: 1 });
});

it("it starts on its node again after a stop, and after many refusals", async () => {
  const m = await site();
  await m.order("StopWorkload", "till");
  m.box("a2").reports = { phase: "refused" };
  await m.order("StartWorkload", "till");
  await m.pass(60_000);
  m.box("a2").reports = {};
  await m.pass(120_000);
  expect(m.won.length).toBeGreaterThan(5);
  expect(m.where("till")).toEqual(["a2 running"]);
});

it("a node that refuses its first placement is not its home", async () => {
  const m = new Market("a2");
  m.box("a2").reports = { phase: "refused" };
  await m.run("till", {}, stay);
  m.join("a1");
  await m.pass();
  expect(m.where("till")).toEqual(["a1 running"]);
});

it("a drain stops it until the node is back on duty", async () => {
  const m = await site();
  await m.order("DrainAgent", "a2");
  expect(m.why("till")).toEqual(["stay: till.0 stays on a2, which is not on duty. To go on: aether node undrain a2"]);
  await m.order("UndrainAgent", "a2");
  expect(m.where("till")).toEqual(["a2 running"]);
});

it("it is not moved, preempted or scaled away", async () => {
  const m = await site();
  expect(() => m.must("MovePlacement", m.show("till").instances[0]?.placement ?? "")).toThrow("cannot move");
  m.must("SetPool", "default", { pool: { ...defaultPool, preemption: true } });
  expect((await m.run("urgent", { priority: 100, ...on("a2") }, memory(6))).state).toBe("waiting");
  expect(m.try({ type: "ScaleAgents", id: "test", count: 1 })).toMatchObject({ answer: { surplus: ["a1"] } });
  expect(() => m.must("ScaleAgents", "test", { count: 0 })).toThrow("a2 runs a workload that stays there");
  expect(m.where("till")).toEqual(["a2 running"]);
});

it("of all constraints only the list of nodes moves it", async () => {
  const m = await site();
  m.must("LabelAgent", "a1", { labels: { site: "mall" } });
  await m.run("till", { constraints: { ...specOf().constraints, labels: { site: "mall" } } }, stay);
  expect(m.why("till")?.[0]).toContain("stays on a2, which does not match");
  await m.run("till", on("a1"), stay);
  expect(m.where("till")).toEqual(["a1 running"]);
});

it.each([false, true])(
  "it waits for its lost node, even a fenced one, until that is given up (singleton: %s)",
  async (singleton) => {
    const m = await site({ ...stay, singleton });
    await m.contact("a2", "lost");
    await m.order("ConfirmFence", "a2", { because: "unplugged" });
    expect(m.where("till")).toEqual(["a2 unknown"]);
    expect(m.why("till")?.[0]).toContain("aether node shutdown a2 --force");
    await m.order("ShutDownAgent", "a2", { force: true, reason: "closed" });
    expect(m.where("till").includes("a1 running")).toBe(!singleton);
  },
);

it("a singleton starts elsewhere only when its host is wiped: one that is merely off would start it at its next boot", async () => {
  const m = await site({ ...stay, singleton: true });
  await m.contact("a2", "lost");
  await m.order("ShutDownAgent", "a2", { force: true, reason: "closed" });
  await m.order("ConfirmFence", "a2", { because: "unplugged" });
  expect(m.where("till")).not.toContain("a1 running");
  expect(m.why("till")?.[0]).toContain("aether fence confirm a2 --wiped");
  expect(() => m.must("ConfirmFence", "a2", { because: "unplugged" })).toThrow("whenever it boots");
  await m.order("ConfirmFence", "a2", { because: "scrapped", wiped: true });
  expect(m.where("till")).toEqual(["a1 running"]);
});

it("the statement that a host is wiped also counts when its node is given up afterwards", async () => {
  const m = await site({ ...stay, singleton: true });
  await m.contact("a2", "lost");
  await m.order("ConfirmFence", "a2", { because: "scrapped", wiped: true });
  await m.order("ShutDownAgent", "a2", { force: true, reason: "closed" });
  expect(m.where("till")).toEqual(["a1 running"]);
});

describe("a singleton whose placement a recovery has lost", () => {
  async function confirmedOff(): Promise<Market> {
    const m = new Market("a1", "a2");
    m.reportAgent("a2", { running: 1, strays: ["placement/till.0.12345678"] });
    await m.run("till", {}, { ...stay, singleton: true });
    await m.contact("a2", "lost");
    await m.order("ConfirmFence", "a2", { because: "unplugged" });
    return m;
  }

  it("starts elsewhere only when its host is wiped", async () => {
    const m = await confirmedOff();
    expect(m.where("till")).toEqual([]);
    expect(m.why("till")?.[0]).toContain("aether fence confirm a2 --wiped");
    await m.order("ConfirmFence", "a2", { because: "scrapped", wiped: true });
    expect(m.where("till")).toEqual(["a1 running"]);
  });
});

it("the end of a lease does not prove that such a singleton has ended", async () => {
  const m = await site({ ...stay, singleton: true });
  await m.contact("a2", "lost");
  m.must("RequestFence", "a2", { because: "silent" });
  m.apply([
    FenceLevelStarted.of("a2", { step: 1, position: 0, level: "lease" }),
    FenceProven.of("a2", { by: "lease", evidence: "over" }),
  ]);
  await m.order("ShutDownAgent", "a2", { force: true, reason: "closed" });
  expect(m.why("till")?.[0]).toContain("aether fence confirm a2");
  await m.order("ConfirmFence", "a2", { because: "scrapped", wiped: true });
  expect(m.where("till")).toEqual(["a1 running"]);
});

it("a site that is cut off holds up no update, and gets it when it returns", async () => {
  const m = await site();
  const revisions = () => m.show("till").instances.map(({ node, revision }) => `${node} ${revision}`);
  await m.run("till", { replicas: 2 }, stay);
  await m.contact("a2", "lost");
  await m.run("till", { replicas: 2 }, updated);
  expect(revisions()).toEqual(["a2 1", "a1 2"]);
  await m.contact("a2", "reachable");
  await m.pass(5_000);
  expect(revisions()).toEqual(["a2 2", "a1 2"]);
});
