import { bidOrder } from "@aether/core/internal/workloads/auction/rank";
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { registry } from "@aether/core/internal/registry";
import { batchBytesMax } from "@aether/core/internal/scheduling/auction/batch";
import { ScanComparison } from "@aether/core/internal/testing/full-scan";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { encodeEntry } from "@aether/store/internal/events/entry-codec";
import { describe, expect, it } from "vitest";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { Market, memory } from "./testing/market.ts";

const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `a${at + 1}`);
const only = (changes: object) => ({ constraints: { ...specOf().constraints, ...changes } });
const busy = (gib: number) => ({ memoryBytes: { total: 10 * GiB, outside: gib * GiB } });

describe("an auction", () => {
  it("goes to the node with most room, and the log has the ten best bids and counts the rest", async () => {
    const m = new Market();
    names(12).forEach((name, at) => m.join(name, busy(7 - at / 2)));
    m.join("full", busy(10));
    m.join("blind", { diskBytes: "unknown" });
    const shown = await m.run("web", {}, { ports: [{ name: "http", protocol: "http" }] });
    expect(shown).toMatchObject({ state: "running", node: "a12", address: "http://192.0.2.7:20000", waiting: null });
    expect(m.won[0]?.bids.map(([node]) => node)).toEqual(names(12).slice(2).toReversed());
    expect(m.won).toMatchObject([
      { asked: 14, others: [{ reason: "outbid", nodes: 2 }, { reason: "disk-unknown" }, { reason: "memory" }] },
    ]);
  });

  it("has the same winner in any order of nodes, and again from the logged bids", async () => {
    const markets = [new Market(...names(20)), new Market(...names(20).toReversed())];
    for (const m of markets) await m.run("web", { replicas: 30 });
    const [first = [], second] = markets.map((m) => m.won.map(({ bids }) => bids));
    expect(first).toHaveLength(30);
    expect(second).toEqual(first);
    expect(first.map((bids) => bids.toReversed().toSorted(bidOrder("web")))).toEqual(first);
  });

  it("places many workloads by one question and one entry, without herding", async () => {
    const m = new Market(...names(3));
    for (const name of names(6)) m.declare(name, {}, memory(2));
    await m.pass();
    expect(m.questions).toHaveLength(1);
    expect(m.entries.filter(([event]) => event?.type === "AuctionWon")).toHaveLength(1);
    expect(names(3).map((node) => m.world.sumBy(placements, "node", node)["memoryBytes"])).toEqual([4 * GiB, 4 * GiB, 4 * GiB]);
  });

  it("compares all of 64 nodes that tie, for workloads that are declared one after the other", async () => {
    const m = new Market(...names(64));
    for (const name of names(16)) m.declare(name, {}, { resources: { cpuMillis: 1, memoryBytes: 2 ** 20, diskBytes: 0 } });
    await m.pass();
    const ranked = new Set(m.won.flatMap(({ bids }) => bids.map(([node]) => node)));
    // With one set of 32 finalists, each winner would make room for one more at most.
    expect(ranked.size).toBeGreaterThan(32 + 16);
  });

  it("cuts a batch at 512 KiB and forgets nothing", async () => {
    const m = new Market(...names(40));
    expect(await m.run("web", { replicas: 2_000 })).toMatchObject({ ready: 2_000 });
    const sizes = m.entries.map((events) => encodeEntry({ at: 0, actor: operator, cause: "", request: null, events }).length);
    expect(Math.max(...sizes)).toSatisfy((bytes: number) => bytes > batchBytesMax / 2 && bytes <= batchBytesMax);
  });

  it("gives the last gigabyte to the higher priority, and to the other at once when it is free", async () => {
    const m = new Market("a1");
    await m.run("big", {}, memory(8));
    m.declare("low", {}, memory(1));
    await m.run("high", { priority: 90 }, memory(1));
    expect([m.where("high"), m.why("low")]).toEqual([["a1 running"], ["memory: 1 node short by 1 GiB"]]);
    await m.order("StopWorkload", "high");
    expect(m.show("low")).toMatchObject({ state: "running", waiting: null });
    expect(new ScanComparison(registry.nouns).indexes(m.world)).toBeNull();
  });

  it("says why nobody bid, retries without a new entry, and notices room that no row shows", async () => {
    const m = new Market("a1", "a2");
    for (const name of ["g1", "g2", "g3"]) m.join(name, busy(8), { class: "gpu" });
    await m.run("web", only({ classes: ["gpu"] }), memory(3.25));
    expect(m.why("web")).toEqual(["memory: 3 nodes short by 1.3 GiB", "class: 2 nodes do not match"]);
    const entries = m.entries.length;
    await m.pass(60_000);
    expect([m.entries.length, m.questions.length]).toEqual([entries, 5]);
    m.box("g2").offer = m.box("a1").offer;
    await m.pass(15_000);
    expect(m.where("web")).toEqual(["g2 running"]);
  });

  it("counts late, forged and unable bidders, and asks no suspected node", async () => {
    const m = new Market("late", "forger", "bare", "suspect");
    m.join("honest", busy(8));
    m.box("late").silent = true;
    m.box("forger").forges = { bids: [2_147_483_647] };
    m.box("bare").lacks = { "program:sleep": "sleep is not installed" };
    await m.contact("suspect", "suspected");
    expect(await m.run("web")).toMatchObject({ node: "honest" });
    expect(m.won[0]?.others.map(({ reason }) => reason)).toEqual(["contact", "invalid", "late", "program"]);
    expect(m.questions).toMatchObject([{ names: ["bare", "forger", "honest", "late"], withinMs: 250 }]);
  });

  it("asks again before it records that its only node is late", async () => {
    const m = new Market("a1");
    m.box("a1").silent = true;
    expect(await m.run("web")).toMatchObject({ state: "starting" });
    await m.pass(5_000);
    expect(m.why("web")).toEqual([expect.stringMatching(/^late: 1 node did not answer in time \(\w+\)$/)]);
  });

  it("waits longer for a slow node when no other takes the instance, and records no failure meanwhile", async () => {
    const m = new Market("far");
    m.box("far").bidMs = 1_400;
    m.declare("web");
    await m.pass(6_000);
    expect(m.questions.map(({ withinMs }) => withinMs)).toEqual([250, 250, 500, 1_000, 2_000]);
    expect([m.where("web"), m.events("AuctionFailed")]).toEqual([["far running"], []]);
  });

  it("holds up other auctions for a late node only once in each retry, however often room changes", async () => {
    const m = new Market("far", "full");
    m.box("far").bidMs = 3_000;
    m.box("full").lacks = { process: "no shell" };
    m.declare("web");
    await m.pass(20_000);
    m.questions.length = 0;
    for (let second = 0; second < 30; second++) {
      m.must("LabelAgent", "full", { labels: { second: String(second) } });
      await m.pass(1_000);
    }
    expect(m.questions.length).toBeGreaterThan(20);
    expect(m.questions.filter(({ withinMs }) => withinMs > 250)).toHaveLength(2);
    m.box("far").bidMs = 1_400;
    await m.pass(17_000);
    expect(m.where("web")).toEqual(["far running"]);
  });

  it("asks in turn beyond the pool's limit, until it finds the one node with room", async () => {
    const m = new Market();
    for (const name of names(20)) m.join(name, busy(name === "a9" ? 0 : 10));
    m.must("SetPool", "default", { pool: { ...defaultPool, biddersMax: 4 } });
    m.declare("web");
    await m.pass(5_000);
    expect(m.won).toMatchObject([
      {
        asked: 4,
        others: [
          { reason: "not-asked", nodes: 16 },
          { reason: "memory", nodes: 3 },
        ],
      },
    ]);
    expect(m.events("AuctionFailed")).toEqual([]);
  });

  it("skips a node that was drained in the window, and is held again by a new leader", async () => {
    const m = new Market("a1");
    m.declare("web");
    await m.pass(1);
    await m.order("DrainAgent", "a1");
    expect(m.why("web")).toEqual(["duty: 1 node is not on duty"]);
    m.must("UndrainAgent", "a1");
    await m.pass(1);
    m.store.become("leader", 2);
    m.store.announce([]);
    await m.pass();
    expect([m.won.length, m.where("web")]).toEqual([1, ["a1 running"]]);
  });

  it("gives a fixed port once on each node", async () => {
    const m = new Market("a1", "a2");
    await m.run("web", { replicas: 3 }, { ports: [{ name: "http", protocol: "http", host: 80 }] });
    expect(m.where("web")).toEqual(["a1 running", "a2 running"]);
    expect(m.why("web")).toEqual(["port: 2 nodes cannot provide it (another instance has 80/tcp)"]);
  });

  it("spreads over a label before it looks at scores", async () => {
    const m = new Market();
    for (const name of names(3)) m.join(name, busy(name === "a3" ? 8 : 0), { labels: { rack: name === "a3" ? "b" : "a" } });
    await m.run("web", { replicas: 4, spread: { by: "rack", strict: false } });
    expect(m.where("web")).toEqual(["a1 running", "a2 running", "a3 running", "a3 running"]);
    expect(await m.run("db", { replicas: 3, spread: { by: "rack", strict: true } })).toMatchObject({
      ready: 2,
      waiting: { instances: 1 },
    });
  });

  it("counts the instances beside, above and below a blade", async () => {
    const m = new Market();
    for (const slot of [7, 8, 9, 16])
      m.join(`b${slot}`, {}, { labels: { chassis: "c", slot: String(slot), "chassis-columns": "8" } });
    await m.run("load", { replicas: 2, ...only({ nodes: ["b8"] }) });
    expect(await m.run("web")).toMatchObject({ node: "b9" });
    expect(Object.fromEntries(m.won[2]?.bids.map((bid) => [bid[0], bid[4]]) ?? [])).toEqual({ b7: 2, b8: 0, b9: 0, b16: 2 });
  });
});

describe("pools and tenants", () => {
  it("a pool takes nodes by label, and its overcommit counts", async () => {
    const m = new Market("a1");
    m.join("a2", {}, { labels: { disk: "nvme" } });
    await m.run("web", { replicas: 3, ...only({ pool: "fast" }) }, memory(6));
    expect(m.why("web")).toEqual(["pool: 2 nodes are in other pools"]);
    await m.order("SetPool", "fast", { pool: { ...defaultPool, selector: { disk: "nvme" }, memoryOvercommit: 2 } });
    expect(m.where("web")).toEqual(["a2 running", "a2 running", "a2 running"]);
  });

  it("no auction exceeds a quota, and a tenant at its quota still gets over a loss and a drain", async () => {
    const m = new Market("a1");
    m.must("SetTenant", "shop", { tenant: { quota: { memoryBytes: 2 * GiB }, vlan: null } });
    m.onEntry = () => expect(m.world.countBy(placements, "tenant", "shop")).toBeLessThan(3);
    await m.run("web", { replicas: 3, tenant: "shop" }, memory(1));
    expect(m.why("web")).toEqual(["memory-quota: tenant shop would hold 3 GiB of 2 GiB"]);
    m.join("a2");
    await m.contact("a1", "lost");
    expect(m.show("web")).toMatchObject({ ready: 2, node: "a2" });
    await m.contact("a1", "reachable");
    await m.order("DrainAgent", "a2");
    expect(m.where("web")).toEqual(["a1 running", "a1 running"]);
  });

  it("a priority preempts only where the pool allows it, and stops the fewest and least important", async () => {
    const m = new Market("a1");
    await m.run("peer", { priority: 85 }, memory(3));
    await m.run("middle", { priority: 50 }, memory(2));
    await m.run("low", { priority: 10, replicas: 4 }, memory(1));
    expect(await m.run("high", { priority: 90 }, memory(3))).toMatchObject({ state: "waiting" });
    await m.order("SetPool", "default", { pool: { ...defaultPool, preemption: true } });
    expect(["peer", "middle", "low", "high"].map((name) => m.show(name).ready)).toEqual([1, 1, 1, 1]);
    expect(await m.run("huge", { priority: 90 }, memory(4))).toMatchObject({ state: "waiting" });
    expect(m.events("PlacementStopOrdered").map((event) => event["by"])).toEqual(["high", "high", "high"]);
  });
});
