/** Pools that follow demand, with databases on cloud disks. Each member is alone in its zone, as with the file from `cluster init`. */
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { memory } from "../../workloads/scheduler/testing/market.ts";
import { PoolMarket } from "./testing/pool-market.ts";

const minute = 60_000;
const volumes = [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" }] as const;
const on = (node: string) => ({ constraints: { ...specOf().constraints, nodes: [node] } });
const open = (members: number, max = 3) =>
  new PoolMarket(`volumes = "cloud"\n[[pools]]\nname = "default"\nmax = ${max}\n`, members);
const zonesOf = (m: PoolMarket) => m.billed.map(({ node, zone }) => `${node} ${zone}`);
const stopsOf = (m: PoolMarket) => m.events("PlacementStopOrdered").filter(({ id }) => id.startsWith("db."));

/** db runs on a1, which is in the zone of n1. n1 is empty. */
async function besideEmptyMember(): Promise<PoolMarket> {
  const m = open(1, 1);
  await m.run("filler", {}, memory(6));
  await m.run("db", {}, { ...memory(2), volumes });
  await m.pass(2 * minute);
  expect([m.where("db"), zonesOf(m)]).toEqual([["a1 running"], ["a1 r-a"]]);
  await m.order("StopWorkload", "filler");
  return m;
}

it("a database returns in its zone whenever that zone's only machine is deleted, also with max = 1, and then stays", async () => {
  const m = open(3, 1);
  await m.run("on-n1", on("n1"), memory(6));
  await m.run("on-n2", on("n2"), memory(6));
  await m.run("db", {}, { ...memory(2), volumes });
  await m.pass(5_000);
  expect(m.where("db")).toEqual(["n3 running"]);
  await m.order("StopWorkload", "on-n1");

  await m.deleteMachine("n3");
  await m.pass(5_000);
  expect(zonesOf(m)).toEqual(["a1 r-c"]);
  expect(m.why("db")).toContain("machine-starting: a1 is starting in pool default");
  await m.pass(2 * minute);
  expect(m.where("db")).toEqual(["a1 running"]);

  await m.deleteMachine("a1");
  await m.pass(60 * minute);
  expect([m.where("db"), m.agents, zonesOf(m), m.events("AgentDrainStarted")]).toEqual([["a2 running"], ["a2"], ["a2 r-c"], []]);
});

it("orders a machine for disks that no node can attach", async () => {
  const m = open(1);
  await m.run("db", { replicas: 5 }, { volumes });
  await m.pass(5_000);
  expect(m.billed).toHaveLength(2);
  await m.pass(20 * minute);
  expect([m.show("db").ready, m.machines.size - 3]).toEqual([5, 2]);
});

it("moves a database to a node of its zone, and deletes its machine", async () => {
  const m = await besideEmptyMember();
  await m.pass(7 * minute);
  expect([m.where("db"), m.agents, m.billed, stopsOf(m).length]).toEqual([["n1 running"], [], [], 1]);
});

it("does not restart a database while other work would keep the machine", async () => {
  const m = await besideEmptyMember();
  await m.run("filler", on("n1"), memory(3));
  await m.run("web", {}, memory(3));
  expect(m.where("web")).toEqual(["a1 running"]);
  await m.pass(60 * minute);
  expect([m.events("AgentDrainStarted"), stopsOf(m)]).toEqual([[], []]);
});

it("does not stop a database whose disk finds no node after all", async () => {
  const m = await besideEmptyMember();
  m.onEntry = () => {
    if (m.events("AgentDrainStarted").length > 0) m.box("n1").lacks = { "program:sleep": "sleep is not installed" };
  };
  await m.pass(10 * minute);
  expect([m.events("SpareAgentKept").length, stopsOf(m), m.where("db"), m.agents]).toEqual([1, [], ["a1 running"], ["a1"]]);
});
