/** A batch should use each bid that it has asked for, and must not hold up the leader's other work for long. */
import { Spread } from "@aether/core/internal/scheduling/auction/spread";
import { findCandidate } from "@aether/core/internal/workloads/placement/eligibility";
import { expect, it, vi } from "vitest";
import { Market, memory } from "./testing/market.ts";

const listBatches = ({ entries }: Market) =>
  entries.map((events) => events.filter(({ type }) => type === "PlacementMade")).filter((made) => made.length > 0);

it("one round of bids gives each asked node one instance, and no node two while others were not asked", async () => {
  const market = new Market(...Array.from({ length: 300 }, (_, number) => `a${number}`));
  await market.run("web", { replicas: 300 }, memory(1));
  expect(listBatches(market).map((made) => made.length)).toEqual([256, 44]);
  expect(market.questions).toHaveLength(2);
  expect(new Set(market.won.map(({ bids }) => bids[0]?.[0])).size).toBe(300);
});

it("a round in which some nodes are late gives no other node a second instance", async () => {
  const market = new Market(...Array.from({ length: 300 }, (_, number) => `a${number}`));
  for (let number = 100; number < 110; number++) market.box(`a${number}`).silent = true;
  await market.run("web", { replicas: 280 }, memory(1));
  const firstBatch = market.won.slice(0, listBatches(market)[0]?.length);
  expect(new Set(firstBatch.map(({ bids }) => bids[0]?.[0])).size).toBe(firstBatch.length);
  expect(firstBatch.length).toBeGreaterThan(240);
});

it("a burst of small workloads is decided 200 at a time", async () => {
  const market = new Market("a1", "a2", "a3");
  const resources = { cpuMillis: 10, memoryBytes: 2 ** 22, diskBytes: 0 };
  for (let number = 0; number < 250; number++) market.declare(`work-${number}`, {}, { resources });
  await market.pass();
  expect(listBatches(market).map((made) => made.length)).toEqual([200, 50]);
});

it("the default spread counts a workload's instances without reading their nodes", () => {
  const { world } = new Market("a1");
  const node = findCandidate(world, "a1")!;
  const get = vi.spyOn(world, "get");
  const staying = ["a1", "a1", "gone"].map((name) => ({ row: { node: name } }));
  expect(new Spread(world, "node", staying).countAt(node)).toBe(2);
  expect(get).not.toHaveBeenCalled();
});
