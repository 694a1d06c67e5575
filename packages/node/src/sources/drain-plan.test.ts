import { bidVersion } from "@aether/core/internal/workloads/bid/protocol";
import { expect, it } from "vitest";
import type { Question } from "../cluster/agent-sessions/questions.ts";
import { Market, memory } from "../workloads/scheduler/testing/market.ts";
import { planDrain, type PlanParts } from "./plan-handlers.ts";

/** The singleton `lock` and the service `web` run on a1. Each takes 4 GiB, and a node has room for 9. */
async function cluster(): Promise<Market> {
  const m = new Market("a1");
  await m.run("lock", { priority: 10 }, { singleton: true, ...memory(4) });
  await m.run("web", {}, memory(4));
  return m;
}

async function unplacedOf(m: Market) {
  const bidOf = (name: string) => ({ name, body: { v: bidVersion, offer: m.box(name).offer, bids: [], lacks: {} } });
  const agents = { ask: async ({ names }: Question) => names.map(bidOf) };
  return (await planDrain({ store: m.store, agents } as unknown as PlanParts, "a1")).unplaced;
}

it("the plan for a last node says which instance the drain then stops, and for which it waits", async () => {
  const m = await cluster();
  const reasons = ["nodes: no other is on duty"];
  expect(await unplacedOf(m)).toEqual([
    { instance: "web.0", stops: false, reasons },
    { instance: "lock.0", stops: true, reasons },
  ]);
  await m.order("DrainAgent", "a1");
  await m.pass(20_000);
  expect([m.where("web"), m.where("lock")]).toEqual([["a1 running"], []]);
});

it("each instance takes room from the next", async () => {
  const m = await cluster();
  m.join("a2");
  expect(await unplacedOf(m)).toEqual([]);
  await m.run("filler", {}, memory(3));
  expect(await unplacedOf(m)).toEqual([{ instance: "lock.0", stops: true, reasons: ["memory: 1 node short by 2 GiB"] }]);
});
