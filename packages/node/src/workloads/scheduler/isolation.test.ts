import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { placementView } from "@aether/core/internal/workloads/placement/view";
import { beforeEach, expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const shop = { tenant: "shop" };
let m: Market;

const isolationOf = (workload: string): unknown =>
  m.world.by(placements, "workload", workload).map(({ row }) => Reflect.get(placementView.render(row, 9, m.world)!, "isolation"));

beforeEach(() => {
  m = new Market("a");
  m.box("a").lacks = { "isolation:process": "it has no root" };
  m.must("SetTenant", "shop", { tenant: { quota: {}, vlan: null } });
});

it("a tenant's process waits for a node that keeps tenants apart, and that node checks it again", async () => {
  await m.run("till", shop);
  expect(m.why("till")).toEqual(["isolation: 1 node cannot provide it (a: it has no root)"]);
  m.join("b");
  await m.pass();
  expect([m.where("till"), isolationOf("till")]).toEqual([["b running"], [["isolation:process"]]]);
});

it("a process without a tenant, or whose user an operator has named, runs on any node", async () => {
  await m.run("plain");
  await m.run("trusted", shop, { user: "nobody" });
  expect([...m.where("plain"), ...m.where("trusted")]).toEqual(["a running", "a running"]);
});

it("a workload from before level 6 is placed as before, also after a stop", async () => {
  m.apply([FeatureLevelRaised.of("home", { from: 6, level: 5 })]);
  m.declare("old", shop);
  m.apply([FeatureLevelRaised.of("home", { from: 5, level: 9 })]);
  await m.pass();
  expect(m.where("old")).toEqual(["a running"]);
  await m.order("StopWorkload", "old");
  await m.order("StartWorkload", "old");
  await m.run("new", shop);
  expect([m.where("old"), m.why("new")]).toEqual([["a running"], [expect.stringMatching(/^isolation/)]]);
  expect(isolationOf("old")).not.toContainEqual(["isolation:process"]);
});

it("a container of a tenant with a VLAN waits for a node that can join it, and a process does not", async () => {
  m.must("SetTenant", "shop", { tenant: { quota: {}, vlan: 20 } });
  m.box("a").lacks = { "vlan:20:container": "set AETHER_UPLINK" };
  await m.run("till", shop, { kind: "container", image: { reference: `registry.test/till@sha256:${"0".repeat(64)}` } });
  await m.run("script", shop);
  expect([m.why("till"), m.where("script")]).toEqual([["vlan: 1 node cannot provide it (a: set AETHER_UPLINK)"], ["a running"]]);
  m.join("b");
  await m.pass();
  expect(m.where("till")).toEqual(["b running"]);
});
