import { expect, it } from "vitest";
import { planRestore } from "../../cluster/backup-format/testing/plan-restore.ts";
import type { WantedThing } from "../../cluster/backup-format/thing-files.ts";
import { ClusterConfigured } from "../../cluster/cluster/events.ts";
import { registry } from "../../registry.ts";
import { memberOf } from "../../testing/rules-bench.ts";
import { SetSecret } from "../../workloads/secret/commands.ts";
import { sealedSample } from "../../workloads/secret/testing/samples.ts";
import { backupKeys, blueprint, ci, ScopeBench, secretKeys, volumeKeys } from "../scope/testing/scope-bench.ts";
import { backupKey } from "./backup-key.ts";

const backedUp = blueprint("shop", backupKeys("shop/restic"));
const plain = blueprint("shop", volumeKeys());

function reconcile(bench: ScopeBench, ...changed: readonly string[]): void {
  const wakeup = { changed: new Set(changed), due: [], sweep: changed.length === 0 };
  for (const command of backupKey.controller!.reconcile(bench.world, wakeup, bench.now)) bench.must(command, memberOf("n1"));
}

function expectKeptFromScope(bench: ScopeBench): void {
  expect(bench.plan(blueprint("shop-pr-1", secretKeys("shop/restic")), { as: ci })).toEqual([
    expect.stringContaining("gain the secret shop/restic"),
  ]);
  expect(bench.setSecret("shop/restic", ci)).toMatchObject({ reason: "forbidden" });
}

it.for([[], ["workload/shop-web"], ["deployment/shop-web.1"]])(
  "a scope does not get a key that an operator has dropped, after a pass for %s",
  (changed) => {
    const bench = new ScopeBench();
    bench.run(backedUp);
    reconcile(bench, ...changed);
    bench.run(plain);
    expectKeptFromScope(bench);
  },
);

it("nor that of a former default policy", () => {
  const bench = new ScopeBench();
  const policy = { repository: "/srv/backups", password: "${secrets:shop/restic}" };
  bench.apply([ClusterConfigured.of("home", { configuration: { volume_backup: policy } })]);
  reconcile(bench);
  bench.apply([ClusterConfigured.of("home", { configuration: {} })]);
  expectKeptFromScope(bench);
});

it("nor an unused secret from before the records", () => {
  expectKeptFromScope(new ScopeBench((earlier) => earlier.must(SetSecret.of("shop/restic", { sealed: sealedSample("A") }))));
});

it("nor one whose backup the writer ends before the controller has seen it", () => {
  const bench = new ScopeBench();
  bench.applyFiles(backedUp);
  expectKeptFromScope(bench);
  bench.settle();
  bench.run(plain, { as: ci });
  expectKeptFromScope(bench);
});

it("a backup brings the record into a new cluster, and no restore removes it", () => {
  const bench = new ScopeBench();
  const restore = (things: readonly WantedThing[]) =>
    bench.apply(
      planRestore(registry, bench.world, things, (noun) => noun === backupKey.name).things.flatMap(({ events }) => events),
    );
  restore([{ noun: backupKey.name, id: "shop/restic", wanted: {} }]);
  restore([]);
  expectKeptFromScope(bench);
});
