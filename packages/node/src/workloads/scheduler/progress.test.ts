/** Situations in which the scheduler could stall, or never come to rest. */
import { defaultPool } from "@aether/core/internal/workloads/pool/state";
import { describe, expect, it } from "vitest";
import { Market, memory } from "./testing/market.ts";

describe("with more nodes than one auction asks", () => {
  function largePool(): Market {
    const m = new Market("a1", "a2", "a3", "a4", "a5", "a6");
    m.must("SetPool", "default", { pool: { ...defaultPool, biddersMax: 2, preemption: true } });
    return m;
  }

  it("a waiting workload logs nothing more, although each selection has other reasons", async () => {
    const m = largePool();
    m.box("a3").lacks = { "program:sleep": "not installed" };
    m.box("a6").lacks = { process: "no shell" };
    await m.run("huge", {}, memory(20));
    await m.pass(120_000);
    const entries = m.entries.length;
    await m.pass(120_000);
    expect(m.entries).toHaveLength(entries);
  });

  it("every node has its turn, although it is also asked for a waiting daemon", async () => {
    const m = largePool();
    for (const name of ["a1", "a2", "a3", "a4", "a5", "a6"]) m.box(name).lacks = { "program:sleep": "not installed" };
    m.declare("logs", { type: "daemon" }, memory(20));
    m.declare("web");
    await m.pass(60_000);
    await m.order("LabelAgent", "a1", { labels: { rack: "a" } });
    m.box("a6").lacks = {};
    await m.pass(120_000);
    expect(m.where("web")).toEqual(["a6 running"]);
  });

  it("a preemption takes no more victims while the first use their grace", async () => {
    const m = largePool();
    await m.run("low", { priority: 10, replicas: 6 }, memory(9));
    await m.pass(60_000);
    m.stopsTo = "stopping";
    await m.run("high", { priority: 90 }, memory(9));
    await m.pass(120_000);
    expect(m.events("PlacementStopOrdered")).toHaveLength(1);
  });
});

it("a preemption takes no more victims because the node of the first is late", async () => {
  const m = new Market("a1", "a2");
  m.must("SetPool", "default", { pool: { ...defaultPool, preemption: true } });
  await m.run("low", { priority: 10, replicas: 2 }, memory(9));
  m.stopsTo = "stopping";
  await m.run("high", { priority: 90 }, memory(9));
  await m.pass(60_000);
  m.box("a1").silent = true;
  m.must("LabelAgent", "a2", { labels: { rack: "a" } });
  await m.pass(300);
  expect(m.events("PlacementStopOrdered")).toHaveLength(1);
});

it("a move whose new placement fails leaves the old one serving, and is tried again later", async () => {
  const m = new Market("a1");
  await m.run("web");
  m.join("a2").reports = { phase: "failed" };
  await m.order("DrainAgent", "a1");
  expect([m.won.length, m.show("web").ready]).toEqual([2, 1]);
  m.box("a2").reports = {};
  await m.pass(60_000);
  expect(m.where("web")).toEqual(["a2 running"]);
});
