import { NodeRoleAssigned, NodeRoleReported } from "@aether/core/internal/bundles/node-role/events";
import { agents } from "@aether/core/internal/cluster/agent/state";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { Market } from "./testing/market.ts";

const labels = { "role-bundle": "gnb" };
const waits = "role: 1 node has yet to install its role (see: aether bundle status a1)";

async function report(m: Market, state: "failed" | "installed"): Promise<void> {
  const installed = state === "installed" ? { id: `sha256:${"1".repeat(64)}`, role: "gnb", version: "1" } : null;
  const stamp = { epoch: { generation: 1, index: m.world.index }, boot: "boot", sequence: 1 };
  m.apply([
    NodeRoleAssigned.of("a1", { role: "gnb", bundle: null, incarnation: m.world.get(agents, "a1")!.row.incarnation }),
    NodeRoleReported.of("a1", { report: { state, why: "", installed, drift: [], driftCount: 0 }, stamp }),
  ]);
  await m.pass();
}

async function marketWithWork(): Promise<Market> {
  const m = new Market();
  m.join("a1", {}, { labels });
  await m.run("logs", { type: "daemon" });
  await m.run("web");
  return m;
}

it("a node that joins with a role gets no work, not even a daemon, until it has installed it", async () => {
  const m = await marketWithWork();
  expect([m.where("logs"), m.why("web")]).toEqual([[], [waits]]);
  await report(m, "failed");
  expect([m.where("logs"), m.why("web")]).toEqual([[], [waits]]);
  await report(m, "installed");
  expect([m.where("logs"), m.where("web")]).toEqual([["a1 running"], ["a1 running"]]);
});

it("an operator takes the role from a node that fails to install it, and it gets work", async () => {
  const m = await marketWithWork();
  await report(m, "failed");
  await m.order("LabelAgent", "a1", { labels: { "role-bundle": "" } });
  expect([m.where("logs"), m.where("web")]).toEqual([["a1 running"], ["a1 running"]]);
});

it("a node that is given a role keeps what it runs, and an instance whose data is there can be updated", async () => {
  const m = new Market("a1");
  const volumes = [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const];
  await m.run("logs", { type: "daemon" });
  await m.run("db", {}, { volumes });
  await m.order("LabelAgent", "a1", { labels });
  await m.run("db", {}, { volumes, command: ["db", "--new"] });
  await m.run("web");
  await m.pass(30_000);
  expect([m.where("logs"), m.where("db"), m.why("web")]).toEqual([["a1 running"], ["a1 running"], [waits]]);
});
