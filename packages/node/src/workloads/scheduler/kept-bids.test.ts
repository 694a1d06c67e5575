import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { KeptBids } from "@aether/core/internal/scheduling/auction/kept-bids";
import { expect, it, onTestFinished, vi } from "vitest";
import { Market, memory } from "./testing/market.ts";

async function holdBatch() {
  const market = new Market();
  for (let slot = 1; slot <= 12; slot++) {
    const bay = slot <= 4 && { chassis: "c1", slot: String(slot) };
    market.join(`a${slot}`, {}, { labels: { rack: `r${slot % 3}`, ...bay } });
  }
  const spread: WorkloadSpec["spread"] = { by: "rack", strict: false };
  market.declare("racks", { replicas: 10, spread }, memory(1));
  market.declare("alike", { replicas: 20, type: "job" }, memory(1));
  market.declare("larger", { replicas: 10 }, memory(2));
  await market.pass();
  return market.won;
}

it("a batch keeps most bids from one auction to the next, and records what it would without that", async () => {
  const find = vi.spyOn(KeptBids.prototype, "find");
  onTestFinished(() => find.mockRestore());
  const won = await holdBatch();
  expect(won).toHaveLength(40);
  expect(find.mock.results.filter(({ value }) => value !== undefined).length).toBeGreaterThan(200);
  find.mockReturnValue(undefined);
  expect(await holdBatch()).toEqual(won);
});
