/** Instances that wait for a node must cost the members no time, and those that run little. Work is counted in reads of the world. */
import { DeclareWorkload } from "@aether/core/internal/workloads/workload/commands";
import { workloadConditions } from "@aether/core/internal/scheduling/workload/conditions";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { planWorkload } from "@aether/core/internal/scheduling/plan/plan";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it, vi } from "vitest";
import { Market, memory } from "./testing/market.ts";

const volumes = [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const];

/** Declares the workload, lets the scheduler retry it twice, checks its alerts and shows it. */
async function countReads(replicas: number): Promise<number> {
  const m = new Market("a1");
  const reads = [vi.spyOn(m.world, "get"), vi.spyOn(m.world, "by")];
  await m.run("web", { replicas }, { ...memory(4), volumes });
  await m.pass(35_000);
  const workload = m.world.get(workloads, "web")!;
  for (const { check } of workloadConditions) check(workload.row, "web", m.world, m.clock.now());
  expect(m.show("web")).toMatchObject({ state: "waiting", ready: 2, desired: replicas, waiting: { instances: replicas - 2 } });
  expect(planWorkload(m.world, workload, m.clock.now()).instances.length).toBeLessThan(20);
  return reads.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
}

it("5,000 replicas of which two fit cost as much as 50", async () => {
  expect(await countReads(5_000)).toBe(await countReads(50));
});

async function countReadsOfPlan(replicas: number): Promise<number> {
  const m = new Market("a1");
  expect(await m.run("web", { replicas }, memory(1 / 8))).toMatchObject({ state: "running", ready: replicas });
  const workload = m.world.get(workloads, "web")!;
  const reads = [vi.spyOn(m.world, "get"), vi.spyOn(m.world, "by"), vi.spyOn(m.world, "all")];
  planWorkload(m.world, workload, m.clock.now());
  return reads.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
}

it("a plan that changes nothing reads at most ten rows for each instance", async () => {
  const readsOfTwenty = (await countReadsOfPlan(40)) - (await countReadsOfPlan(20));
  expect(readsOfTwenty / 20).toBeLessThanOrEqual(10);
});

it("all instances of a large workload come before those of a less important one", async () => {
  const m = new Market("a1");
  m.declare("high", { replicas: 100, priority: 90 }, memory(1 / 8));
  m.declare("low", { replicas: 100, priority: 10 }, memory(1 / 8));
  await m.pass();
  expect([m.show("high").ready, m.show("low").ready]).toEqual([72, 0]);
});

it("instances that wait for their volumes' node do not hold up the instances after them", async () => {
  const m = new Market("a1");
  await m.run("db", { replicas: 40 }, { ...memory(1 / 8), volumes });
  await m.run("db", { replicas: 0 }, { ...memory(1 / 8), volumes });
  await m.contact("a1", "lost");
  m.join("a2");
  await m.run("db", { replicas: 100 }, { ...memory(1 / 8), volumes });
  expect(m.show("db")).toMatchObject({ ready: 60, waiting: { instances: 40 } });
});

describe("a tenant's people", () => {
  const deploy = { name: "deploy@shop", role: "operator" } as const;
  const container = { kind: "container", image: { reference: `registry.example/app@sha256:${"ab".repeat(32)}` } } as const;

  function marketWith(quota: object) {
    const m = new Market("a1");
    m.must("SetTenant", "shop", { tenant: { quota, vlan: null } });
    m.must("AddOperator", deploy.name, { role: "operator" });
    const declare = (replicas: number): string => {
      const answer = m.try(
        DeclareWorkload.unparsed("web", { spec: specOf({ replicas }, { ...container, ...memory(1) }) }),
        deploy,
      );
      return answer.ok ? "ok" : answer.rejection.message;
    };
    return { m, declare };
  }

  it("may want more instances than their quota holds, but not far more", () => {
    const { declare } = marketWith({ instances: 3 });
    expect(declare(5_000)).toBe("web wants 5000 instances, and the quota of tenant shop holds 3 of them");
    expect(declare(100)).toBe("ok");
  });

  it("are also held to what their memory holds", () => {
    const { declare } = marketWith({ memoryBytes: 50 * GiB });
    expect([declare(501), declare(500)]).toEqual([expect.stringContaining("holds 50 of them"), "ok"]);
  });

  it("can still change and shrink a workload that is far beyond the quota", () => {
    const { m, declare } = marketWith({ instances: 3 });
    m.declare("web", { replicas: 5_000, tenant: "shop" }, container);
    expect([declare(5_000), declare(4_000), declare(4_001)]).toEqual(["ok", "ok", expect.stringContaining("holds 3")]);
  });
});
