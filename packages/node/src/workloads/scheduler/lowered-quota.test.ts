/** A tenant's quota is lowered after successors have been chosen for its instances. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { expect, it } from "vitest";
import { Market, memory } from "./testing/market.ts";

const image = { kind: "container", image: { reference: `registry.example/api@sha256:${"1".repeat(64)}` } } as const;

const setQuota = (market: Market, gib: number): Promise<void> =>
  market.order("SetTenant", "shop", { tenant: { quota: { memoryBytes: gib * GiB }, vlan: null } });

const listReadyRevisions = (market: Market) =>
  market.show("api").instances.flatMap(({ ready, revision }) => (ready ? [revision] : []));

/** The instances of `api` have 1 GiB each, and their node loads an update to `gib`. */
async function beginUpdate(replicas: number, maxUnavailable: number, gib = 2): Promise<Market> {
  const market = new Market("a1");
  const spec = { tenant: "shop", replicas, maxUnavailable };
  market.apply([FeatureLevelRaised.of("home", { from: 1, level: 7 })]);
  market.reportAgent("a1", { level: 7 });
  await setQuota(market, 8);
  await market.run("api", spec, { ...image, ...memory(1) });
  await market.run("api", spec, { ...image, ...memory(gib) });
  expect(market.events("SuccessorChosen")).toHaveLength(replicas);
  return market;
}

async function finishLoads(market: Market): Promise<void> {
  for (const { id, row } of market.world.by(successors, "node", "a1"))
    market.receipt("a1", "ReportSuccessor", id, { index: row.chosen.index, fault: null });
  await market.pass();
}

async function lowerQuotaDuringStops(market: Market, gib: number): Promise<void> {
  market.stopsTo = "stopping";
  await finishLoads(market);
  await setQuota(market, gib);
  market.stopsTo = "stopped";
  await market.pass(10_000);
}

it("an instance runs on while the quota does not hold its update", async () => {
  const market = await beginUpdate(1, 1);
  await setQuota(market, 1);
  expect(market.why("api")).toEqual([expect.stringContaining("memory-quota")]);
  await finishLoads(market);
  expect(listReadyRevisions(market)).toEqual([1]);
  await setQuota(market, 2);
  await finishLoads(market);
  expect(listReadyRevisions(market)).toEqual([2]);
});

it("instances that have stopped do not keep each other from starting", async () => {
  const market = await beginUpdate(2, 2);
  await lowerQuotaDuringStops(market, 2);
  expect(listReadyRevisions(market)).toEqual([2]);
});

it("an instance that has stopped gets the quota before those that still run", async () => {
  const market = await beginUpdate(3, 1);
  await lowerQuotaDuringStops(market, 4);
  expect(listReadyRevisions(market)).toEqual([2, 1, 1]);
});

it("an update that needs no more than before keeps its successors", async () => {
  const market = await beginUpdate(2, 2, 0.5);
  await lowerQuotaDuringStops(market, 0.25);
  expect(listReadyRevisions(market)).toEqual([2, 2]);
  expect(market.events("SuccessorChosen")).toHaveLength(2);
});
