import { firstEntry } from "@aether/store/internal/log/start";
import { expect, it, onTestFinished } from "vitest";
import { Cluster } from "../cluster/cluster.ts";
import { initialise, insist, joinCluster } from "../cluster/newcomers.ts";
import { DiskFaultInjector } from "./disks.ts";
import { drawPlan, faultKinds } from "../plan/plan.ts";
import { addressOf, clusterId, clusterName } from "../world/names.ts";

/** One member that grows to three. Its disk is copied at that size, and all know since that it has held more. */
async function grownCluster(copiedAt: 1 | 3) {
  const cluster = new Cluster({ ...drawPlan({ seed: 1, without: faultKinds }), members: 1, flushMs: 5 });
  onTestFinished(() => cluster.nodes.forEach(({ process }) => process?.die()));
  const pass = (ms: number, met = () => false) => cluster.world.run(cluster.world.now + ms, met, () => undefined);
  const first = cluster.add();
  const copy = async (): Promise<void> => {
    await pass(500);
    first.crashAndImage("is copied");
    first.start();
  };
  void first.format(1, [1], [{ name: "n1", member: 1, address: addressOf("n1") }]);
  await pass(1_000, () => first.member !== null);
  cluster.history.holds(1, firstEntry([1]), 0);
  first.start();
  initialise(cluster, clusterId, () => undefined);
  await pass(1_000);
  if (copiedAt === 1) await copy();
  insist(cluster, { type: "ScaleCluster", id: clusterName, size: 3 });
  for (const node of [cluster.add(), cluster.add()]) joinCluster(cluster, node, () => undefined);
  expect(await pass(30_000, () => first.running?.store.membership.voters.length === 3)).toBe(true);
  if (copiedAt === 3) await copy();
  await pass(1_500);
  cluster.order({ type: "SetSetting", id: "later", value: 1 });
  await pass(2_500);
  return { cluster, first, pass };
}

it("a copy of a disk that names other voters is put back, and refused", async () => {
  const { cluster, first, pass } = await grownCluster(3);
  new DiskFaultInjector(cluster).putBack(first);
  expect(first.stale).toBe(true);
  first.start();
  await pass(2_000, () => first.member === null);
  expect({ refused: cluster.counts.refused, violation: cluster.violation }).toEqual({ refused: 1, violation: null });
});

// The limit is in docs/internals/cluster.md. When the product lifts it, this fails, and the simulator can demand more.
it("a copy from when its member was the only voter is not put back, because it would take part", async () => {
  const { cluster, first, pass } = await grownCluster(1);
  new DiskFaultInjector(cluster).putBack(first);
  expect({ stale: first.stale, violation: cluster.violation }).toEqual({ stale: false, violation: null });
  first.rollBack();
  first.start();
  await pass(2_000, () => cluster.violation !== null);
  expect(cluster.violation).toMatchObject({ rule: "an old copy of a disk takes no part" });
});
