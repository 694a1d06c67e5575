import { expect, it } from "vitest";
import { planFleet } from "@aether/core/internal/metal/fleet-file/plan";
import { fleetIn } from "@aether/core/internal/metal/fleet-file/testing/files";
import { Market } from "./testing/market.ts";

it("work leaves the nodes of a class that runs no workloads, and a plan says so first", async () => {
  const m = new Market();
  m.join("gate", {}, { class: "gateway", labels: { rack: "r7" } });
  await m.run("web");
  m.join("a");
  expect(m.where("web")).toEqual(["gate running"]);
  const objects = fleetIn('[classes.gateway]\nruns_workloads = false\n[pools.edge]\nselector.rack = "r7"');
  expect(planFleet(m.world, objects, false).warnings).toEqual([
    "workloads may have to leave nodes that change their pool: gate",
    "workloads must leave nodes whose class runs none: gate",
  ]);
  await m.pass();
  const idle = { ...objects, pools: {} };
  await m.order("ApplyFleet", "fleet", { objects: idle, prune: false, revision: planFleet(m.world, idle, false).revision });
  expect(m.where("web")).toEqual(["a running"]);
});
