import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { expect, it } from "vitest";
import { Rack } from "./testing/rack.ts";

const because = "a test";

async function silence(r: Rack, nodes: number): Promise<Rack> {
  for (let n = nodes; n >= 1; n--) await r.contact(`a${n}`, "suspected");
  await r.pass(15_000);
  return r;
}

it.each([
  [2, 3, "proven"],
  [3, 10, "proven"],
  [3, 9, "requested"],
  [4, 10, "requested"],
])("with %i of %i nodes silent a fence is %s", async (silent, all, state) => {
  expect((await silence(await Rack.withDatabase(all), silent)).fence()?.state).toBe(state);
});

it("the last nodes to return from an outage get another minute", async () => {
  const r = await silence(await Rack.withDatabase(4), 3);
  await r.contact("a3", "reachable");
  await r.pass(58_000);
  expect(r.orders).toEqual([]);
  await r.pass(2_000);
  expect(r.orders).toEqual(["a1 off"]);
});

it("an operator overrides the pool's guard", async () => {
  const r = await silence(await Rack.withDatabase(4), 3);
  await r.order("RequestFence", "a1", { because });
  expect(r.orders).toEqual(["a1 off"]);
});

it("a node in maintenance is not switched off", async () => {
  const r = await Rack.withDatabase();
  r.box("a1").silent = true;
  await r.order("DrainAgent", "a1");
  expect([(await silence(r, 1)).fence()?.hold?.hold, r.orders]).toEqual(["maintenance", []]);
});

it("a lock holds against operators, too, until it is taken away", async () => {
  const r = await Rack.withDatabase();
  await r.order("LockFencing", "a1", { because: "new firmware" });
  await silence(r, 1);
  expect(() => r.must("RequestFence", "a1", { because })).toThrow("ops has locked it: new firmware");
  expect(r.orders).toEqual([]);
  await r.order("UnlockFencing", "a1");
  expect(r.orders).toEqual(["a1 off"]);
});

it("of three members only one is fenced at a time, and of two none", () => {
  const bench = readyCluster(3);
  for (const id of ["n2", "n3"]) bench.try({ type: "RequestFence", id, because });
  const start = (id: string) => bench.outcome({ type: "StartFenceLevel", id }, memberOf("n1"));
  expect([start("n2"), start("n3")]).toEqual([["FenceLevelStarted"], ["FenceHeld"]]);
  expect(readyCluster(2).outcome({ type: "RequestFence", id: "n2", because })).toBe("conflict");
});
