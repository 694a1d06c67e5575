/** The labels of cloud machines, and data on spot machines, under the real scheduler. */
import * as machine from "@aether/core/internal/cluster/cloud-instance/events";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { agentView } from "@aether/core/internal/cluster/agent/view";
import { whyNotTarget } from "@aether/core/internal/migration/volume/plan";
import { findCandidate } from "@aether/core/internal/workloads/placement/eligibility";
import { barOfSpot } from "@aether/core/internal/workloads/placement/spot";
import { volumes as volumeTable } from "@aether/core/internal/storage/volume/state";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const data = { name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const;
const volumes = [data];
const anywhere = { pool: "default", classes: [], nodes: [], labels: {}, notLabels: {} };

function addMachine(m: Market, node: string, zone: string, spot: boolean, attempt = 1): void {
  const place = { attempt, zone: "r", size: "large", instance: `i-${node}`, address: "10.0.0.1:7400", provider: "aws" } as const;
  m.apply([machine.InstanceAdopted.of(node, place), machine.InstanceDescribed.of(node, { attempt, zone, spot })]);
}

/** a1 is a spot machine, and the others are not. */
function marketOf(...nodes: string[]): Market {
  const m = new Market(...nodes);
  for (const node of nodes) addMachine(m, node, node === "a3" ? "rb" : "ra", node === "a1");
  return m;
}

it("constraints and spread use a machine's labels, which follow a replacement and yield to an operator's", async () => {
  const m = marketOf("a1", "a2", "a3");
  await m.run("near", { constraints: { ...anywhere, labels: { zone: "ra", size: "large", spot: "false" } } });
  await m.run("apart", { replicas: 3, spread: { by: "zone", strict: true } });
  expect([m.where("near"), m.where("apart").length]).toEqual([["a2 running"], 2]);
  await m.order("LabelAgent", "a3", { labels: { size: "mine" } });
  m.apply([machine.InstanceGone.of("a3", { attempt: 1, how: "deleted", fruitless: 0 })]);
  addMachine(m, "a3", "rc", false, 2);
  expect(findCandidate(m.world, "a3")?.profile.labels).toEqual({ zone: "rc", size: "mine", spot: "false" });
});

it("local data waits rather than begin on a spot machine, unless its file asks", async () => {
  const m = marketOf("a1");
  await m.run("web");
  await m.run("db", {}, { volumes });
  await m.run("cache", { constraints: { ...anywhere, labels: { spot: "true" } } }, { volumes });
  expect([m.where("web"), m.where("cache")]).toEqual([["a1 running"], ["a1 running"]]);
  expect(m.why("db")).toEqual(["spot: 1 node is a spot machine, and could lose the data (a1)"]);
});

it("neither a replica nor a migration takes data to a spot machine", async () => {
  const m = marketOf("a1", "a2");
  await m.run("db", {}, { singleton: true, volumes: [{ ...data, replication: { everyMs: 60_000, maxPauseMs: 5_000 } }] });
  const replicaOf = () => m.world.get(volumeTable, "db.0.data")?.row.replica?.node;
  expect([m.where("db"), replicaOf()]).toEqual([["a2 running"], undefined]);
  const move = { id: "db.0.data", from: data, to: data, sizeBytes: GiB, tenant: null, isMachine: false };
  const plan = { from: "a2", volumes: [move] } as unknown as Parameters<typeof whyNotTarget>[1];
  expect(whyNotTarget(m.world, plan, "a1")).toContain("is a spot machine");
  m.join("a3");
  await m.clock.advance(120_000);
  await m.pass();
  expect(replicaOf()).toBe("a3");
});

it.each(["aws", "gcp", "azure"])("a spot machine at %s may have volumes that outlive it", (vendor) => {
  expect(["cloud", "nfs", "folder"].map((driver) => barOfSpot(vendor, anywhere, [{ driver }]))).toEqual([null, null, "spot"]);
});

it("only a spot machine's agent is told to poll, and its notice drains it at once, with a reason and a deadline", async () => {
  const m = marketOf("a1", "a2");
  const rowOf = (node: string) => m.world.get(agents, node)?.row ?? expect.unreachable();
  expect(["a1", "a2"].map((node) => agentView.render(rowOf(node), 9, m.world, node)?.spotVendor)).toEqual(["aws", undefined]);
  await m.run("web", { replicas: 2 });
  expect(m.where("web")).toContain("a1 running");
  for (const node of ["a1", "a2"]) m.reportAgent(node, { running: 1, isReclaimed: true });
  expect(rowOf("a1")).toMatchObject({
    duty: "draining",
    reason: "aws takes its spot machine back",
    deadline: m.clock.now() + 90_000,
  });
  expect(rowOf("a2").duty).toBe("on-duty");
  await m.pass();
  expect(m.where("web")).toEqual(["a2 running", "a2 running"]);
});
