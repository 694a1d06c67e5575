/** An application's backups and snapshots from before one of its volumes was added. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { showSnapshots } from "@aether/core/internal/storage/backup/sets/routes";
import { formatSetRestorePlan } from "@aether/core/internal/storage/backup/sets/plan-text";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { describe, expect, it } from "vitest";
import { ask, report } from "./testing/job-market.ts";
import { blueprint, Shop } from "./testing/shop.ts";

const added = "web.0.cache";

async function deployed(level = 9): Promise<Shop> {
  const site = new Shop();
  site.apply([FeatureLevelRaised.of("home", { from: featureLevelOf(site.world), level })]);
  await site.deploy(blueprint());
  await site.pass(20_000);
  return site;
}

async function addVolume(site: Shop): Promise<void> {
  await site.deploy(blueprint().replace('path = "uploads" }', '$&, { name = "cache", path = "cache", size = "1GiB" }'));
  await site.pass(120_000);
  expect(site.sets().volumes.map(({ volume }) => volume)).toContain(added);
}

async function list(site: Shop, volume: string, backups: readonly object[]): Promise<void> {
  await report(site, await ask(site, { kind: "list", from: volume }, volume), { outcome: { backups } });
}

describe("a backup from before a volume was added", () => {
  it("stays whole, and its restore leaves that volume as it is", async () => {
    const site = await deployed();
    const backup = await site.backUp();
    await addVolume(site);
    for (const service of [undefined, "web"])
      expect(site.sets(service).backups).toMatchObject([{ id: backup, missing: [], obstacle: null }]);
    const { volumes } = site.sets();
    const restored = (await site.restoreUntilSwap(backup)).map(({ row }) => row.volume);
    expect(restored.toSorted()).toEqual(["db.0.data", "db.0.wal", "db.1.data", "db.1.wal", "shop._app.uploads"]);
    expect(formatSetRestorePlan(volumes, restored)).toContain("the restore has no data for shop/web.0.cache");
  });

  it("is not whole without one of its parts, although another volume has two", async () => {
    const site = await deployed();
    await site.backUp();
    await addVolume(site);
    const [part] = catalogOf(site.world, "db.0.data").backups;
    await list(site, "db.0.data", [part!, { ...part, id: "000000ff" }]);
    await list(site, "db.1.wal", []);
    expect(site.sets().backups[0]?.missing).toContain("db.1.wal");
  });

  it("is not whole if it was of one service", async () => {
    const site = await deployed();
    await site.order("BackUpApplication", "shop", { service: "web" });
    await site.upload(site.open("backup"));
    expect(site.sets().backups).toMatchObject([{ volumes: { length: 1 }, missing: { length: 4 } }]);
  });

  it("is not whole if its labels do not count its volumes, which a cluster below level 9 does not store", async () => {
    const site = await deployed(8);
    await site.backUp();
    await addVolume(site);
    const [part] = catalogOf(site.world, "db.0.data").backups;
    await list(site, "db.0.data", [{ ...part, set: { ...part?.set, volumeCount: 5 } }]);
    expect(site.sets().backups[0]?.missing).toEqual([added]);
  });
});

it("a snapshot from before a volume was added can be restored", async () => {
  const site = await deployed();
  const snapshot = "first";
  const taken = { outcome: { snapshot: { name: snapshot, consistency: "frozen" }, snapshots: [snapshot] } };
  await site.order("SnapshotApplication", "shop", { snapshot });
  for (const state of [{ reached: "prepared" }, { reached: "captured" }, taken])
    await site.reportAll(site.open("snapshot"), state);
  await addVolume(site);
  expect(showSnapshots(site.world, { application: "shop" }).snapshots).toMatchObject([{ obstacle: null }]);
  await site.order("RevertApplication", "shop", { snapshot });
  expect(site.open("rollback")).toHaveLength(5);
});
