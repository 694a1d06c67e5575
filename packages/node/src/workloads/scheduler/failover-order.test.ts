import { expect, it } from "vitest";
import { Market, memory } from "./testing/market.ts";

/** Resolves with the winners of all auctions in their order. `newcomer` is declared at the moment of the loss. */
async function loseNodeDuringBurst(newcomersPriority: number): Promise<readonly string[]> {
  const market = new Market("a1");
  await market.run("shop");
  market.join("a2").bidMs = 20;
  await market.contact("a1", "suspected");
  // Each has a size of its own, so they take many batches.
  for (let number = 1; number <= 200; number++) market.declare(`burst-${number}`, {}, memory(number / 8_192));
  await market.pass(10);
  market.declare("shop", { labels: { changed: "after-the-burst" } });
  market.declare("newcomer", { priority: newcomersPriority });
  const loss = { contact: "lost", names: ["a1"], asOf: market.world.index };
  market.must("RecordAgentContact", "a1", loss, { name: "n1", role: "member" });
  await market.pass();

  expect(market.where("shop")).toContain("a2 running");
  expect(market.won).toHaveLength(203);
  return market.won.map(({ id }) => id);
}

it("an instance that has lost its node does not wait for the auctions of a burst", async () => {
  const winners = await loseNodeDuringBurst(50);
  expect(winners.lastIndexOf("shop")).toBeLessThan(100);
});

it("a more important workload goes ahead with it", async () => {
  const winners = await loseNodeDuringBurst(90);
  expect(winners.lastIndexOf("shop")).toBeGreaterThan(winners.indexOf("newcomer"));
  expect(winners.lastIndexOf("shop")).toBeLessThan(100);
});
