import { showSnapshots } from "@aether/core/internal/storage/backup/sets/routes";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { volumeJobView } from "@aether/core/internal/storage/job/view";
import { describe, expect, it } from "vitest";
import { ask, report } from "./testing/job-market.ts";
import { all, blueprint, Shop } from "./testing/shop.ts";

const snapshot = "first";
const taken = { outcome: { snapshot: { name: snapshot, consistency: "frozen" }, snapshots: [snapshot] } };
const listed = (site: Shop) => showSnapshots(site.world, { application: "shop" }).snapshots;

async function deployedWithoutRepository(agentLevel = 8): Promise<Shop> {
  const site = new Shop();
  for (const node of ["a1", "a2"]) site.reportAgent(node, { level: agentLevel });
  await site.deploy(blueprint().slice(blueprint().indexOf("[[volumes]]")));
  await site.pass(20_000);
  return site;
}

async function withSnapshot(): Promise<Shop> {
  const site = await deployedWithoutRepository();
  await site.order("SnapshotApplication", "shop", { snapshot });
  for (const state of [{ reached: "prepared" }, { reached: "captured" }, taken])
    await site.reportAll(site.open("snapshot"), state);
  return site;
}

async function revertUntilSwap(site: Shop) {
  await site.order("RevertApplication", "shop", { snapshot });
  await site.reportAll(site.open("rollback"), { staged: true });
  await site.pass(2_000);
  return site.open("rollback");
}

describe("the snapshot of an application", () => {
  it("is taken in step, runs an instance's hook once, and fails as a whole", async () => {
    const site = await deployedWithoutRepository();
    await site.order("SnapshotApplication", "shop", { snapshot });
    await site.reportAll(site.open("snapshot"), { reached: "prepared" });
    const orders = site.open("snapshot").map(({ row }) => volumeJobView.render(row, 8, site.world));
    expect(orders.filter((order) => order?.set?.passed === "prepared")).toHaveLength(5);
    expect(orders.filter((order) => order?.policy.before !== undefined)).toHaveLength(2);
    await report(site, site.open("snapshot")[0]!.id, { outcome: { fault: "a disk is full" } });
    expect([site.open("snapshot"), listed(site)]).toEqual([[], []]);
  });

  it("names a volume that its node's fault quotes by id", async () => {
    const site = await deployedWithoutRepository();
    await site.order("SnapshotApplication", "shop", { snapshot });
    const { id, row } = site.open("snapshot")[0]!;
    await report(site, id, { outcome: { fault: `the volume ${row.volume} has other copies` } });
    expect(site.world.get(volumeJobs, id)?.row.outcome.fault).toMatch(/^the volume shop\/\S+ has other copies$/);
  });

  it("is restored while all instances are stopped, and that can be undone", async () => {
    const site = await withSnapshot();
    expect(listed(site)).toMatchObject([{ name: snapshot, volumes: { length: 5 }, obstacle: null }]);
    const jobs = await revertUntilSwap(site);
    expect(site.running()).toBe("");
    await site.finishSwaps(jobs);
    expect(site.running()).toBe(all);
    await site.order("RestoreApplication", "shop", { backup: site.sets().undo?.id, undo: true });
    expect(site.open("rollback")).toHaveLength(5);
  });

  it("keeps the instances stopped after a failed swap, until that is accepted", async () => {
    const site = await withSnapshot();
    const [last, ...others] = await revertUntilSwap(site);
    await report(site, last!.id, { outcome: { fault: "an I/O error" } });
    await site.finishSwaps(others);
    expect(site.sets()).toMatchObject({ restoring: { length: 5 }, undo: null });
    await site.order("AcceptPartialRestore", "shop");
    await site.pass(3_000);
    expect(site.running()).toBe(all);
  });

  it("takes no later snapshot of the same name for one of its parts", async () => {
    const site = await withSnapshot();
    await report(site, await ask(site, { kind: "remove-snapshot", name: snapshot }), { outcome: { snapshots: [] } });
    await report(site, await ask(site, { kind: "snapshot", name: snapshot }), taken);
    expect(site.refusal({ type: "RevertApplication", id: "shop", snapshot })).toContain("lacks db.0.data");
  });

  it("has a name that no other service's snapshot has", async () => {
    const site = await deployedWithoutRepository();
    await site.order("SnapshotApplication", "shop", { snapshot, service: "web" });
    await site.reportAll(site.open("snapshot"), taken);
    expect(site.refusal({ type: "SnapshotApplication", id: "shop", service: "db", snapshot })).toContain("already");
  });

  it("is refused with an agent below the floor", async () => {
    const site = await deployedWithoutRepository(7);
    expect(site.refusal({ type: "SnapshotApplication", id: "shop", snapshot })).toContain("is too old");
  });
});
