import { bidOrder } from "@aether/core/internal/workloads/auction/rank";
import { scoreWithLoad } from "@aether/core/internal/workloads/bid/load";
import type { Load } from "@aether/core/internal/workloads/bid/protocol";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const loaded = (percent: number, pressure: Load["pressure"] = 0) => ({ load: { percent, pressure, settledCpuMillis: 0 } });
const halfCore = { resources: { cpuMillis: 500, memoryBytes: GiB / 16, diskBytes: 0 } };
const countsOf = (m: Market, ...nodes: string[]) => nodes.map((node) => m.world.countBy(placements, "node", node));

/** The nodes a1, a2, … have eight cores each. Undefined stands for a node that reports no load. */
function marketOf(...loads: (ReturnType<typeof loaded> | undefined)[]): Market {
  const m = new Market();
  for (const [at, load] of loads.entries()) m.join(`a${at + 1}`, load);
  return m;
}

it.each([
  ["load", loaded(90)],
  ["pressure", loaded(5, 60)],
  ["load on a kernel without pressure", loaded(300, "unknown")],
])("a node with %s loses to an idle one with the same reservations, whatever its name", async (_, busy) => {
  expect((await marketOf(busy, loaded(5)).run("web")).node).toBe("a2");
  expect((await marketOf(loaded(5), busy).run("web")).node).toBe("a1");
});

it("the log has all that is needed to compute the bids and their order again", async () => {
  const m = marketOf(loaded(150, 70), loaded(60, 4), loaded(2), undefined);
  await m.run("web", { replicas: 12 }, halfCore);
  expect(m.won).toHaveLength(12);
  expect(m.won[0]).toMatchObject({ formula: 2, busy: { least: 1, mean: 39, most: 85 } });
  expect(m.won[0]?.bids.map(([node, score, , , , , term]) => [node, score, term])).toEqual([
    ["a3", 889, [889, 2, 0, 0]],
    ["a2", 796, [889, 60, 4, 0]],
    ["a4", 765, [889, null, null, 0]],
    ["a1", 561, [889, 150, 70, 0]],
  ]);
  for (const { bids, busy } of m.won) {
    expect(bids.map((bid) => scoreWithLoad(bid[6]!, busy!))).toEqual(bids.map(([, score]) => score));
    expect(bids.toReversed().toSorted(bidOrder("web"))).toEqual(bids);
  }
});

it.each([
  ["overloaded alike", [loaded(700, 95), loaded(700, 95), loaded(700, 95)]],
  ["nearly alike", [loaded(40, 3), loaded(52, 5), loaded(45, 0)]],
])("nodes that are %s bid as if they reported no load", async (_, loads) => {
  const markets = [marketOf(...loads), marketOf(undefined, undefined, undefined)];
  for (const m of markets) await m.run("web", { replicas: 20 }, halfCore);
  const [withLoad, without] = markets.map((m) => m.won.map(({ bids }) => bids.map((bid) => bid.slice(0, 6))));
  expect(withLoad).toHaveLength(20);
  expect(withLoad).toEqual(without);
});

it.each(["together", "one by one"])("workloads that come %s do not all go to the one idle node", async (pace) => {
  const m = marketOf(loaded(0), loaded(100), loaded(100));
  for (let at = 0; at < 12; at++) {
    m.declare(`w${at}`, {}, halfCore);
    if (pace === "one by one") await m.pass();
  }
  await m.pass();
  expect(countsOf(m, "a1", "a2", "a3")).toEqual([7, 2, 3]);
});

it("a node that stays idle with its instances wins again", async () => {
  const m = marketOf(loaded(0), loaded(100));
  await m.run("first", { replicas: 7 }, halfCore);
  const [before = 0] = countsOf(m, "a1");
  const box = m.box("a1");
  box.offer = { ...box.offer, load: { percent: 0, pressure: 0, settledCpuMillis: 500 * before } };
  for (const name of ["second", "third", "fourth"]) await m.run(name, {}, halfCore);
  expect(countsOf(m, "a1")).toEqual([before + 3]);
});

it("a busy node is not barred, and spread counts before load", async () => {
  const m = marketOf(loaded(0), loaded(1_000, 100));
  await m.run("web", { replicas: 2, spread: { by: "node", strict: false } });
  expect(m.where("web")).toEqual(["a1 running", "a2 running"]);
});

it("a load out of range is no valid bid", async () => {
  const m = marketOf(loaded(-50), loaded(100));
  await m.run("web");
  expect(m.won).toMatchObject([
    { bids: [["a2", expect.any(Number), 0, null, 0, null, expect.anything()]], others: [{ reason: "invalid" }] },
  ]);
});
