import { ClusterRecovered } from "@aether/core/internal/cluster/cluster/events";
import { GenerationBegun, GenerationSettled } from "@aether/core/internal/cluster/generation/events";
import { generationId } from "@aether/core/internal/cluster/generation/state";
import { holdStepMs, networkAddresses } from "@aether/core/internal/network/address/state";
import { blockOf } from "@aether/core/internal/network/addressing/blocks";
import { clusterId } from "@aether/core/internal/testing/rules-bench";
import { describe, expect, it } from "vitest";
import { Market } from "../workloads/scheduler/testing/market.ts";
import { NetworkBench } from "./testing/network-bench.ts";

const tiny = { resources: { cpuMillis: 1, memoryBytes: 2 ** 22, diskBytes: 0 } };
const on = (node: string) => ({ constraints: { pool: "default", classes: [], nodes: [node], labels: {}, notLabels: {} } });
const minuteMs = 60_000;

/** `old` has run on a, and has been stopped. */
async function withHeldAddress(before?: (bench: NetworkBench) => Promise<unknown>) {
  const bench = await new NetworkBench(new Market("a", "b")).start();
  await bench.market.run("old", on("a"));
  const address = bench.address("old")?.id ?? "";
  await before?.(bench);
  await bench.market.order("StopWorkload", "old");
  return { bench, market: bench.market, address, isHeld: () => bench.market.world.get(networkAddresses, address) !== undefined };
}

describe("an address", () => {
  it("is given to a running instance once its node has a router", async () => {
    const bench = new NetworkBench(new Market("a"));
    await bench.market.run("web");
    expect(bench.configure({ mode: "counting" })).toBe("accepted");
    await bench.market.pass();
    expect(bench.address("web")).toBeUndefined();
    bench.report("a");
    await bench.market.pass();
    expect(blockOf(bench.address("web")?.id ?? "")).toBe(bench.node("a")?.blocks[0]?.block);
  });

  it("comes from a further block when the first is full, which the node returns when it is empty", async () => {
    const bench = await new NetworkBench(new Market("a")).start();
    await bench.market.run("many", { replicas: 130 }, tiny);
    expect(bench.market.world.countBy(networkAddresses, "state", "used")).toBe(130);
    expect(bench.node("a")?.blocks).toHaveLength(3);
    await bench.market.order("StopWorkload", "many");
    await bench.market.pass(2 * holdStepMs + minuteMs);
    expect([bench.market.world.count(networkAddresses), bench.node("a")?.blocks.length]).toEqual([0, 1]);
  });

  it("is waited for while the range is used up, without a write", async () => {
    const names = Array.from({ length: 15 }, (_, index) => `a${index}`);
    const bench = await new NetworkBench(new Market(...names)).start({ mode: "enforcing", range: "10.200.0.0/22" });
    await bench.market.run("many", { replicas: 57, ...on("a0") }, tiny);
    await bench.market.run("late", on("a0"), tiny);
    const entries = bench.market.entries.length;
    await bench.market.pass(minuteMs);
    expect([bench.address("late"), bench.market.entries.length]).toEqual([undefined, entries]);
    await bench.market.order("RevokeAgent", "a1");
    expect(bench.address("late")).toBeDefined();
  });

  it("is released when its node is revoked", async () => {
    const bench = await new NetworkBench(new Market("a")).start();
    await bench.market.run("web");
    await bench.market.order("RevokeAgent", "a");
    expect([bench.node("a"), bench.market.world.countBy(networkAddresses, "state", "used")]).toEqual([undefined, 0]);
  });
});

describe("a released address", () => {
  it("goes to no other workload for ten minutes, and to its own at once", async () => {
    const { bench, market, address, isHeld } = await withHeldAddress();
    await market.run("other", on("a"));
    expect(bench.address("other")?.id).not.toBe(address);
    await market.order("StartWorkload", "old");
    expect(bench.address("old")?.id).toBe(address);
    await market.order("StopWorkload", "old");
    await market.pass(2 * holdStepMs - 5_000);
    expect(isHeld()).toBe(true);
    await market.pass(minuteMs);
    await market.run("third", on("a"));
    expect(bench.address("third")?.id).toBe(address);
  });

  it("is held while a node is lost that may know it, and until that has had time to catch up", async () => {
    const { market, isHeld } = await withHeldAddress((bench) => bench.market.contact("b", "lost"));
    await market.pass(2 * holdStepMs);
    const entries = market.entries.length;
    await market.pass(6 * holdStepMs);
    expect([isHeld(), market.entries.length]).toEqual([true, entries]);
    await market.contact("b", "reachable");
    await market.pass(holdStepMs - 5_000);
    expect(isHeld()).toBe(true);
    await market.pass(minuteMs);
    expect(isHeld()).toBe(false);
  });

  it("does not wait for a node that was lost after it had heard of the release", async () => {
    const { market, isHeld } = await withHeldAddress();
    await market.pass(holdStepMs + minuteMs);
    await market.contact("b", "lost");
    await market.pass(holdStepMs);
    expect(isHeld()).toBe(false);
  });

  it("waits for a node that is silent, and lost only later", async () => {
    const { bench, market, isHeld } = await withHeldAddress();
    bench.liveness.hasSilentNode = true;
    await market.pass(3 * holdStepMs);
    await market.contact("b", "lost");
    bench.liveness.hasSilentNode = false;
    await market.pass(3 * holdStepMs);
    expect(isHeld()).toBe(true);
  });

  it("is held while a router cannot apply its view", async () => {
    const { bench, market, isHeld } = await withHeldAddress();
    bench.report("b", { fault: "nft has failed" });
    await market.pass(3 * holdStepMs);
    expect(isHeld()).toBe(true);
    bench.report("b");
    await market.pass(holdStepMs + minuteMs);
    expect(isHeld()).toBe(false);
  });

  it("is not given again to its owner while the abandoned task may still run", async () => {
    const bench = await new NetworkBench(new Market("a")).start();
    await bench.market.run("web");
    const address = bench.address("web")?.id;
    await bench.market.contact("a", "lost");
    bench.market.apply([{ type: "PlacementAbandoned", v: 1, id: bench.placement("web").id }]);
    await bench.market.contact("a", "reachable");
    await bench.market.pass(minuteMs);
    expect(bench.address("web")?.id).toMatch(/^10\./);
    expect(bench.address("web")?.id).not.toBe(address);
  });
});

it("after a recovery, addresses come from a new block that no node reports", async () => {
  const { bench, market, address } = await withHeldAddress();
  const next = "cd".repeat(16);
  const recovery = {
    from: "n1",
    oldClusterId: clusterId,
    clusterId: next,
    member: 9,
    upTo: market.world.index,
    chain: next + next,
  };
  market.apply([ClusterRecovered.of("home", recovery), GenerationBegun.of(generationId, { generation: 2, clusterId: next })]);
  await market.pass(3 * holdStepMs);
  expect(market.world.get(networkAddresses, address)).toBeDefined();
  // The search for a block begins here, where the lost entries have given some to b.
  const lostBlocks = Array.from({ length: 64 }, (_, index) => `10.112.${index >> 2}.${(index % 4) * 64}`);
  bench.report("b", { blocks: lostBlocks });
  market.apply([GenerationSettled.of(generationId, { abandoned: 0 })]);
  await market.order("StartWorkload", "old");
  const given = bench.address("old")?.id ?? "";
  expect([blockOf(address), ...lostBlocks]).not.toContain(blockOf(given));
  expect(bench.node("a")?.blocks.at(-1)).toEqual({ block: blockOf(given), generation: 2 });
});
