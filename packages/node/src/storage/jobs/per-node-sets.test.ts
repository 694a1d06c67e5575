/** The volumes of a service with `per_node`, in the backups and snapshots of its application. */
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { repeatPlan } from "@aether/core/internal/storage/backup/restore-consent";
import { formatSetRestorePlan, planUndo } from "@aether/core/internal/storage/backup/sets/plan-text";
import { showSnapshots } from "@aether/core/internal/storage/backup/sets/routes";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { VolumeJobForgotten } from "@aether/core/internal/storage/job/events";
import { volumeJobs, type VolumeJob } from "@aether/core/internal/storage/job/state";
import { describe, expect, it } from "vitest";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { listMissedSets } from "../../agent/storage/backup/ownership.ts";
import { setTags, storedIn } from "../../agent/storage/backup/restic-output.ts";
import { blueprint, Shop } from "./testing/shop.ts";
import { listKeptSets } from "@aether/core/internal/storage/backup/sets/retention";
import { ask, refusal, report } from "./testing/job-market.ts";

const logs = `[[services]]\nname = "logs"\ncommand = ["run"]\ncpu = 0.1\nper_node = true
constraints.nodes = ["a1", "a3"]\nvolumes = [{ name = "spool", path = "spool", size = "1GiB" }]\n`;
const listSpools = (jobs: readonly VolumeJob[]): readonly string[] =>
  jobs
    .map(({ row }) => row.volume)
    .filter((volume) => volume.startsWith("logs."))
    .toSorted();

async function deployed(): Promise<Shop> {
  const site = new Shop();
  site.apply([FeatureLevelRaised.of("home", { from: 9, level: 8 })]);
  await site.deploy(blueprint() + logs);
  await site.pass(20_000);
  return site;
}

async function addNode(site: Shop, name = "a3"): Promise<void> {
  site.join(name);
  site.reportAgent(name, { level: 8 });
  await site.pass(5_000);
}

it("the volume of each node is backed up and restored with the application", async () => {
  const site = await deployed();
  await addNode(site);
  const jobs = await site.restoreUntilSwap(await site.backUp());
  expect([listSpools(jobs), site.running()]).toEqual([["logs.a1.spool", "logs.a3.spool"], ""]);
  await site.finishSwaps(jobs);
  expect(site.running()).toContain("logs ×2");
});

it("a node that is away holds up no backup and no restore, and is named", async () => {
  const site = await deployed();
  await addNode(site);
  const backup = await site.backUp();
  await site.contact("a3", "lost");
  await site.backUp();
  expect(site.sets()).toMatchObject({ leftOut: ["logs.a3.spool"], backups: [{ missing: [] }, { missing: [] }] });
  const jobs = await site.restoreUntilSwap(backup);
  await site.finishSwaps(jobs);
  expect([listSpools(jobs), site.sets().restoring]).toEqual([["logs.a1.spool"], []]);
});

it("a node that has joined since a backup keeps its data through the restore and its undo", async () => {
  const site = await deployed();
  const backup = await site.backUp();
  await addNode(site);
  const jobs = await site.restoreUntilSwap(backup);
  expect(listSpools(jobs)).toEqual(["logs.a1.spool"]);
  const restored = jobs.map(({ row }) => row.volume);
  expect(formatSetRestorePlan(site.sets().volumes, restored)).toContain("no data for shop/logs.a3.spool,");
  await site.finishSwaps(jobs);
  await site.order("RestoreApplication", "shop", { backup: site.sets().undo?.id, undo: true });
  expect(listSpools(site.open("rollback"))).toEqual(["logs.a1.spool"]);
});

describe("a node that returns between the plan of a restore and its request", () => {
  const refused =
    "conflict: the restore would now replace shop/logs.a3.spool too, which its plan did not name; nothing was replaced";

  async function withTwoNodes(): Promise<Shop> {
    const site = await deployed();
    await addNode(site);
    return site;
  }

  async function expectRefusalOnReturn(site: Shop, type: string, plan: () => object): Promise<void> {
    await site.contact("a3", "lost");
    const withoutNode = plan();
    await site.contact("a3", "reachable");
    await site.pass(20_000);
    expect(refusal(site, type, "shop", withoutNode)).toBe(refused);
    expect(refusal(site, type, "shop", plan())).toBe("ok");
  }

  it("keeps its data from a backup", async () => {
    const site = await withTwoNodes();
    const backup = await site.backUp();
    await expectRefusalOnReturn(site, "RestoreApplication", () => {
      const sets = site.sets();
      const restored = sets.backups[0]!.volumes.map(({ volume }) => volume);
      return { backup, ...repeatPlan(sets.volumes, restored) };
    });
  });

  it("keeps its data from an undo", async () => {
    const site = await withTwoNodes();
    await site.finishSwaps(await site.restoreUntilSwap(await site.backUp()));
    await expectRefusalOnReturn(site, "RestoreApplication", () => {
      const sets = site.sets();
      return { backup: sets.undo?.id, undo: true, ...repeatPlan(sets.volumes, planUndo(sets).volumes) };
    });
  });

  it("keeps its data from a snapshot", async () => {
    const site = await withTwoNodes();
    const snapshot = "first";
    for (const node of ["a1", "a2"]) site.reportAgent(node, { level: 8 });
    await site.order("SnapshotApplication", "shop", { snapshot });
    const outcome = { snapshot: { name: snapshot, consistency: "frozen" }, snapshots: [snapshot] };
    for (const state of [{ reached: "prepared" }, { reached: "captured" }, { outcome }])
      await site.reportAll(site.open("snapshot"), state);
    await expectRefusalOnReturn(site, "RevertApplication", () => {
      const shown = showSnapshots(site.world, { application: "shop" });
      return { snapshot, ...repeatPlan(shown.volumes, shown.snapshots[0]!.volumes) };
    });
  });
});

async function withFailedUpload() {
  const site = await deployed();
  await site.backUp();
  await site.pass(1_000);
  await site.order("BackUpApplication", "shop");
  await site.prepare();
  await site.reportAll(site.open("backup"), { reached: "captured" });
  await site.upload(site.open("backup").filter(({ row }) => row.volume !== "logs.a1.spool"));
  await report(site, site.open("backup")[0]!.id, { outcome: { fault: "no route" } });
  await site.finishUpkeep();
  return { site, backup: site.sets().backups.at(-1)!.id };
}

it("a set is incomplete if a node finds in the repository that its volume's part is missing", async () => {
  const site = await deployed();
  const backup = await site.backUp();
  await addNode(site);
  const volume = "logs.a3.spool";
  await report(site, await ask(site, { kind: "list", from: volume }, volume), { outcome: { backups: [], missedSets: [backup] } });
  expect(site.sets().backups).toMatchObject([{ missing: [volume] }]);
});

describe("a backup whose upload from one node has failed", () => {
  function expectIncomplete(site: Shop, backup: string): void {
    expect(site.sets().backups.map(({ missing }) => missing)).toEqual([[], ["logs.a1.spool"]]);
    expect(refusal(site, "RestoreApplication", "shop", { backup })).toBe(`conflict: backup ${backup} lacks shop/logs.a1.spool`);
  }

  it("is neither listed nor restored as whole", async () => {
    const { site, backup } = await withFailedUpload();
    expectIncomplete(site, backup);
  });

  it("stays incomplete when its job is forgotten", async () => {
    const { site, backup } = await withFailedUpload();
    site.apply([VolumeJobForgotten.of(`logs.a1.spool.${backup}`, {})]);
    expectIncomplete(site, backup);
  });

  it("stays incomplete while that node is away", async () => {
    const { site, backup } = await withFailedUpload();
    await site.contact("a1", "lost");
    expectIncomplete(site, backup);
  });
});

describe("a backup of many nodes", () => {
  const nodes = Array.from({ length: 20 }, (_, number) => `n${number + 10}`);

  async function backedUpPool(): Promise<Shop> {
    const site = await deployed();
    for (const node of nodes) await addNode(site, node);
    await site.deploy(blueprint() + logs.replace('"a3"', [...nodes, "a3"].map((node) => `"${node}"`).join(", ")));
    await site.pass(60_000);
    await site.backUp();
    return site;
  }

  async function withFailedUploads(isFailing: (volume: string) => boolean): Promise<Shop> {
    const site = await backedUpPool();
    await site.pass(1_000);
    await site.order("BackUpApplication", "shop");
    await site.prepare();
    await site.reportAll(site.open("backup"), { reached: "captured" });
    expect(listSpools(site.open("backup"))).toHaveLength(21);
    await site.upload(site.open("backup").filter(({ row }) => !isFailing(row.volume)));
    await site.reportAll(site.open("backup"), { outcome: { fault: "no route" } });
    await site.finishUpkeep();
    return site;
  }

  it("has labels that do not grow with them", async () => {
    const site = await backedUpPool();
    for (const { volume } of site.sets().volumes)
      expect(catalogOf(site.world, volume).backups[0]?.set?.nodeVolumes).toHaveLength(8);
  });

  it("tells a new cluster of each failed upload by any one part that is left", async () => {
    const site = await backedUpPool();
    site.apply([FeatureLevelRaised.of("home", { from: featureLevelOf(site.world), level: 9 })]);
    for (const node of ["a1", "a2"]) site.reportAgent(node, { level: 9 });
    await site.order("BackUpApplication", "shop");
    await site.prepare();
    const jobs = site.open("backup");
    const { set, order } = jobs.find(({ row }) => row.volume === "db.0.data")!.row;
    const tags = setTags(set, undefined, order?.setNodeVolumes);
    const repository = storedIn(
      JSON.stringify([{ id: "a".repeat(64), time: "2026-12-25T10:00:00Z", hostname: "db.0.data", tags }]),
    );
    const unaware = listSpools(jobs).filter(
      (volume) => listMissedSets({ volume, tenant: null, cluster: "new" }, repository, volume).length === 0,
    );
    expect([listSpools(jobs).length, unaware]).toEqual([21, []]);
  });

  it("stays whole when one node is replaced by another", async () => {
    const site = await backedUpPool();
    await site.order("RevokeAgent", "n20");
    await addNode(site);
    expect(site.sets().volumes.map(({ volume }) => volume)).toContain("logs.a3.spool");
    expect(site.sets().backups).toMatchObject([{ missing: [] }]);
  });

  it.for(["logs.a1.spool", "logs.n20.spool", "logs.n29.spool"])("names %s if its upload has failed", async (failed) => {
    const site = await withFailedUploads((volume) => volume === failed);
    for (const service of [undefined, "logs"])
      expect(site.sets(service).backups).toMatchObject([{ missing: [] }, { missing: [failed] }]);
  });

  it("stays incomplete when all nodes whose parts name the failed one have gone, and its job is forgotten", async () => {
    const failed = "logs.n20.spool";
    const site = await withFailedUploads((volume) => volume === failed);
    const backup = site.sets().backups[1]!.id;
    for (const node of nodes.filter((each) => each !== "n20")) await site.order("RevokeAgent", node);
    expect(site.sets().backups[1]?.missing).toEqual([failed]);
    for (let count = 0; site.world.get(volumeJobs, `${failed}.${backup}`) !== undefined && count < 20; count++)
      await site.backUp();
    expect(site.world.get(volumeJobs, `${failed}.${backup}`)).toBeUndefined();
    expect(site.sets().backups[1]?.missing).toEqual([failed]);
  });

  it("is incomplete if the uploads of all nodes have failed", async () => {
    const site = await withFailedUploads((volume) => volume.startsWith("logs."));
    expect(site.sets().backups[1]?.missing).toContain("logs.a1.spool");
  });

  it("stays incomplete while the failed node and all others are away", async () => {
    const site = await withFailedUploads((volume) => volume === "logs.n20.spool");
    for (const node of nodes) await site.contact(node, "lost");
    expect(site.sets().backups).toMatchObject([{ missing: [] }, { missing: ["logs.n20.spool"] }]);
  });
});

it("the last backup with all nodes is kept beside newer ones without one", async () => {
  const site = await deployed();
  await addNode(site);
  const withAll = await site.backUp();
  await site.contact("a3", "lost");
  await site.pass(1_000);
  const newest = await site.backUp();
  await site.contact("a3", "reachable");
  expect(listKeptSets(site.world, "db.0.data", { last: 1 })).toEqual([newest, withAll]);
});

it("it is also kept while the node is away, and until a newer one has that node", async () => {
  const site = await deployed();
  await addNode(site);
  const listKept = (volume: string) => listKeptSets(site.world, volume, { last: 1 });
  const withAll = await site.backUp();
  await site.contact("a3", "lost");
  await site.pass(1_000);
  const newest = await site.backUp();
  expect(listKept("db.0.data")).toEqual([newest, withAll]);
  expect(listKept("logs.a1.spool")).toEqual([newest, withAll]);
  expect(listKept("logs.a3.spool")).toEqual([withAll]);

  await site.contact("a3", "reachable");
  await site.pass(20_000);
  const afterReturn = await site.backUp();
  expect(listKept("db.0.data")).toEqual([afterReturn]);
});

it("the last backup with an absent node outlasts the arrival of another, but not its own revocation", async () => {
  const site = await deployed();
  const listKept = () => listKeptSets(site.world, "db.0.data", { last: 1 });
  await site.deploy(blueprint() + logs.replace('"a3"', '"a3", "a4"'));
  await addNode(site);
  await site.pass(60_000);
  const withAbsent = await site.backUp();
  await site.contact("a3", "lost");
  await addNode(site, "a4");
  const newest = await site.backUp();
  expect(site.sets().volumes.map(({ volume }) => volume)).toContain("logs.a4.spool");
  expect(listKept()).toEqual([newest, withAbsent]);
  await site.order("RevokeAgent", "a3");
  expect(listKept()).toEqual([newest]);
});
