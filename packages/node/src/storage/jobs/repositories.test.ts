/** Which keys a node gets below the address of `[volume_backup]`. repositories.process.test.ts of the agent runs the real restic. */
import { volumeBackupFailing } from "@aether/core/internal/storage/backup/conditions";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { repositoryKeyPath } from "@aether/core/internal/storage/job/repository-key-path";
import { volumeJobs, type VolumeJob } from "@aether/core/internal/storage/job/state";
import { backupRepository } from "@aether/core/internal/storage/backup/repositories/noun";
import { backupRepositories } from "@aether/core/internal/storage/repository/state";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { describe, expect, it } from "vitest";
import { applicationOf, ClusterStorage } from "./testing/cluster-storage.ts";
import { made, ordered, plain, refusal, report } from "./testing/job-market.ts";

const password = "${secrets:backup/password}";
const shop = "shop.0.data";
const tenantUser = { ...operator, name: "ann@acme" };
const namesOf = (job: VolumeJob | undefined) => job?.row.order?.storage?.repositories.map(({ name }) => name);

async function open(level = 9): Promise<ClusterStorage> {
  const site = new ClusterStorage(level);
  site.setSecret("backup/password", "tuna");
  await site.configure({ repository: "/backups" });
  await site.deploy(applicationOf("shop"));
  return site;
}

/** Resolves with the repositories of the backup and of its upkeep. */
async function backUp(site: ClusterStorage, volume: string, id: string, more: object = {}) {
  const job = await site.request(volume, { kind: "backup" });
  await report(site, job.id, { outcome: { backup: { ...made.backup, id }, ...more } });
  const [upkeep] = ordered(site);
  await report(site, upkeep!.id, { outcome: {} });
  return { backup: namesOf(job), upkeep: namesOf(upkeep) };
}

const mayHave = async (site: ClusterStorage, ...references: string[]) =>
  (await site.secretsFor("a1")(references)).map((answer) => "value" in answer);

describe("a node", () => {
  it("gets the key of the application that it backs up, and neither another's nor the operator's password", async () => {
    const site = await open();
    await site.deploy(applicationOf("bank"));
    await backUp(site, "bank.0.data", "00000001");
    const asked = [repositoryKeyPath("app.shop", password), repositoryKeyPath("app.bank", password), "backup/password"];
    const job = await site.request(shop, { kind: "backup" });
    expect(await mayHave(site, ...asked)).toEqual([true, false, false]);
    await site.order("CancelVolumeJob", job.id);
    await report(site, job.id, { outcome: { fault: "cancelled" } });
    expect(await mayHave(site, ...asked)).toEqual([false, false, false]);
  });

  it("gets the storage's keys, and not the password beside them in one secret", async () => {
    const site = await open();
    site.setSecret("s3", JSON.stringify({ id: "a", key: "b", password: "c" }));
    const keys = { access_key: "${secrets:s3#id}", secret_key: "${secrets:s3#key}", password: "${secrets:s3#password}" };
    await site.configure({ repository: "s3:https://s3.example.com/backups", ...keys });
    await site.request(shop, { kind: "backup" });
    expect(await mayHave(site, "s3#id", "s3#key", "s3#password", "s3")).toEqual([true, true, false, false]);
  });

  it("is not believed about a repository that it was not sent to", async () => {
    const site = await open();
    await backUp(site, shop, "00000001", { isSharedMissing: true });
    const backup = { id: "00000002", at: 1, bytes: null, consistency: "none" };
    const outcome = {
      backups: [backup, { ...backup, repository: "app.bank" }],
      repositories: ["shared", "app.shop", "app.bank"],
    };
    await report(site, (await site.request(shop, { kind: "list", from: shop })).id, { outcome });
    expect(catalogOf(site.world, shop).backups).toEqual([]);
    const names = namesOf(await site.request(shop, { kind: "list", from: shop }));
    expect(names?.filter((name) => !name.startsWith("app.shop"))).toEqual([]);
    expect(await mayHave(site, "backup/password")).toEqual([false]);
  });

  it("may open any generation of the owner in an operator's list, and is believed about no other owner's", async () => {
    const site = await open();
    const others = ["app.bank.2", "app.shop-b", "tenant.acme.app.shop.2", "workload.shop.2", "app.shop.02", "app.shop.10001"];
    const paths = ["app.shop.40", ...others].map((name) => repositoryKeyPath(name, password));
    const list = await site.request(shop, { kind: "list", from: shop });
    expect(await mayHave(site, ...paths)).toEqual([true, ...others.map(() => false)]);
    await report(site, list.id, { outcome: { backups: [], repositories: ["app.shop.40", ...others] } });
    expect(Array.from(site.world.all(backupRepositories), ({ id }) => id)).toEqual(["app.shop.40"]);

    expect(namesOf(await site.request(shop, { kind: "backup" }))).toEqual(["app.shop.40"]);
    expect(await mayHave(site, repositoryKeyPath("app.shop.39", password))).toEqual([false]);
  });

  it("that misses the repository of the last backup empties no catalog", async () => {
    const site = await open();
    await backUp(site, shop, "00000001");
    const { id } = await site.request(shop, { kind: "list", from: shop });
    await report(site, id, { outcome: { backups: [], repositories: ["shared"] } });
    expect(site.world.get(volumeJobs, id)?.row.outcome.fault).toContain("there is no repository at /backups/app.shop;");
    expect(catalogOf(site.world, shop).backups).toHaveLength(1);
  });

  it("of 0.8.0 goes on with the shared repository, but makes none where the cluster has none", async () => {
    const site = await open();
    site.reportAgent("a1", { level: 8 });
    expect(await backUp(site, shop, "00000001")).toEqual({ backup: undefined, upkeep: undefined });

    const fresh = await open();
    await backUp(fresh, shop, "00000001", { isSharedMissing: true });
    fresh.reportAgent("a1", { level: 8 });
    expect((await fresh.request(shop, { kind: "backup" })).row.outcome.fault).toContain("needs an agent of 0.9.0");
  });

  it("of 0.8.0 restores no backup that may be only the first of two parts", async () => {
    const site = await open();
    site.reportAgent("a1", { level: 8 });
    const backups = [
      { id: "00000001", at: 1, bytes: null, consistency: "frozen" },
      { id: "00000002", at: 2, bytes: null, consistency: "none" },
    ];
    await report(site, (await site.request(shop, { kind: "list", from: shop })).id, { outcome: { backups } });
    const restore = async (backup: string) => (await site.request(shop, { kind: "restore", from: shop, backup })).row;
    expect((await restore("00000002")).outcome.fault).toContain("may have a second part");
    expect((await restore("00000001")).state).toBe("running");
  });
});

it("the operator's password goes to an upkeep only when a backup of the shared repository is due", async () => {
  const site = await open(8);
  expect(await backUp(site, shop, "00000001")).toEqual({ backup: undefined, upkeep: undefined });
  site.upgrade(9);
  await site.deploy(applicationOf("shop"));
  expect(await backUp(site, shop, "00000002")).toEqual({ backup: ["app.shop"], upkeep: ["app.shop"] });
  expect(await backUp(site, shop, "00000003")).toEqual({ backup: ["app.shop"], upkeep: ["app.shop", "shared"] });
});

it("a renamed application gets another repository, and a new one under the old name a third", async () => {
  const site = await open();
  await backUp(site, shop, "00000001");
  await site.order("RenameApplication", "shop", { to: "store" });
  await site.settle();
  expect((await backUp(site, shop, "00000002")).backup).toEqual(["app.store"]);
  expect((await backUp(site, shop, "00000003")).upkeep).toEqual(["app.store", "app.shop"]);
  await site.deploy(applicationOf("shop", "db"), undefined, { confirmVolumes: ["db.0.data"] });
  expect((await backUp(site, "db.0.data", "00000004")).backup).toEqual(["app.shop.2"]);
});

it("a restore from another application's backup gets the key of that application alone", async () => {
  const site = await open();
  await site.deploy(applicationOf("copy"));
  await backUp(site, shop, "00000001");
  expect(namesOf(await site.request("copy.0.data", { kind: "restore", from: shop, backup: "00000001" }))).toEqual(["app.shop"]);
});

it("only an operator of the whole cluster opens the repository of a removed namesake", async () => {
  const site = await open();
  const volume = "db.0.data";
  site.must("SetTenant", "acme", { tenant: { quota: {}, vlan: null } });
  const blueprint = applicationOf("blog", "db");
  await site.deploy(blueprint, undefined, { tenant: "acme" });
  await backUp(site, volume, "00000001", { isSharedMissing: true });
  await site.purge("db");
  await site.deploy(blueprint, undefined, { tenant: "acme" });

  const list = await site.request(volume, { kind: "list", from: volume }, tenantUser);
  expect(namesOf(list)).toEqual(["tenant.acme.app.blog.2"]);
  await report(site, list.id, { outcome: { backups: [] } });
  const ofStranger = await site.request(volume, { kind: "list", from: shop }, tenantUser);
  expect(namesOf(ofStranger)).toEqual([]);
  await report(site, ofStranger.id, { outcome: { backups: [] } });
  const restore = { kind: "restore", from: volume, backup: "00000001" };
  expect((await site.request(volume, restore, tenantUser)).row.outcome.fault).toContain("only an operator of the whole cluster");
  const backup = await site.request(volume, { kind: "backup" });
  expect(backup.row.order?.storage).toMatchObject({
    repositories: [{ name: "tenant.acme.app.blog.2" }],
    unseenVolumes: [volume],
  });
  await report(site, backup.id, { outcome: { fault: "no" } });
  expect(namesOf(await site.request(volume, restore))).toEqual(["tenant.acme.app.blog"]);
});

it("a workload outside an application has a repository too, and one that names its own keeps that", async () => {
  const site = await open();
  await site.run("db", {}, { volumes: [plain] });
  expect((await backUp(site, "db.0.data", "00000001")).backup).toEqual(["workload.db"]);
  await site.deploy(applicationOf("bank").replace("backup = {", `backup = { repository = "/bank", password = "${password}",`));
  expect(namesOf(await site.request("bank.0.data", { kind: "backup" }))).toBeUndefined();
  expect(await mayHave(site, "backup/password")).toEqual([true]);
});

describe("a new volume whose address has a shared repository", () => {
  const bank = "bank.0.data";
  const refused = { outcome: { fault: "it may have earlier backups", faultKind: "unread-backups" } };
  const nothingFound = { outcome: { backups: [], repositories: ["shared"] } };
  const alertOf = (site: ClusterStorage) => volumeBackupFailing.check(undefined, shop, site.world, 0);
  const running = (site: ClusterStorage) => site.world.by(volumeJobs, "open", "running");

  /** Its first scheduled backup has just been refused. */
  async function refuse({ hasMember = true } = {}): Promise<ClusterStorage> {
    const site = await open();
    if (hasMember) {
      site.join("n1");
      site.reportAgent("n1", { level: 9 });
    }
    await site.configure({ repository: "/backups", schedule: "*/5 * * * *" });
    while (ordered(site).length === 0) await site.pass(10_000);
    await report(site, ordered(site)[0]!.id, refused);
    return site;
  }

  it("is searched for by a member, and then backed up at once without an alert", async () => {
    const site = await refuse();
    const [search] = ordered(site, "n1");
    expect([namesOf(search), await mayHave(site, "backup/password"), alertOf(site)]).toEqual([["shared"], [false], null]);
    await report(site, search!.id, nothingFound);
    const [{ row }] = ordered(site) as [VolumeJob];
    expect([row.task.kind, row.order?.storage?.unsearchedVolumes, alertOf(site)]).toEqual(["backup", undefined, null]);
    expect(row.dueAt).not.toBeNull();
  });

  it("goes on waiting if the search finds a backup of it", async () => {
    const site = await refuse();
    const backups = [{ id: "00000001", at: 1, bytes: null, consistency: "none" }];
    await report(site, ordered(site, "n1")[0]!.id, { outcome: { backups, repositories: ["shared"] } });
    expect([running(site), alertOf(site)]).toMatchObject([[], { needsPerson: true }]);
    expect((await site.request(shop, { kind: "backup" })).row.order?.storage?.unseenVolumes).toEqual([shop]);
  });

  it.each([
    ["fails", { fault: "wrong password" }],
    ["does not see that repository", { backups: [], repositories: [] }],
  ])("goes on waiting if the search %s", async (_name, outcome) => {
    const site = await refuse();
    await report(site, ordered(site, "n1")[0]!.id, { outcome });
    expect([running(site), alertOf(site)]).toMatchObject([[], { needsPerson: true }]);
  });

  it("gives no password to a node that reports such snapshots, and waits for an operator's list of this very volume", async () => {
    const site = await refuse({ hasMember: false });
    expect([running(site), alertOf(site)]).toMatchObject([[], { needsPerson: true }]);
    await report(site, (await site.request(shop, { kind: "list", from: shop })).id, nothingFound);
    await report(site, ordered(site)[0]!.id, { outcome: { fault: "the disk is full" } });
    await site.deploy(applicationOf("bank"));
    expect((await site.request(bank, { kind: "backup" })).row.order?.storage?.unsearchedVolumes).toEqual([bank]);
  });

  it("is searched for before its first backup in an upgraded cluster, by a node that has backups there", async () => {
    const site = await open(8);
    await site.configure({ repository: "/backups", schedule: "0 0 1 7 *" });
    await backUp(site, shop, "00000001");
    site.upgrade(9);
    await site.deploy(applicationOf("bank"));
    expect(ordered(site).map((job) => [job.row.volume, job.row.task.kind, namesOf(job)])).toEqual([[bank, "list", ["shared"]]]);
  });
});

describe("a new password", () => {
  async function change(): Promise<ClusterStorage> {
    const site = await open();
    await backUp(site, shop, "00000001", { isSharedMissing: true });
    site.setSecret("backup/new", "haddock");
    await site.configure({ repository: "/backups", password: "${secrets:backup/new}" });
    return site;
  }

  it("is tried again after a failure, and the former secret stays until then", async () => {
    const site = await change();
    await report(site, ordered(site)[0]!.id, { outcome: { fault: "the storage is away" } });
    await site.settle();
    expect(ordered(site)).toEqual([]);
    expect(refusal(site, "RemoveSecret", "backup/password", { force: true })).toContain("is still the password of 1");
    await site.settle(600_000);
    await report(site, ordered(site)[0]!.id, { outcome: {} });
    expect(refusal(site, "RemoveSecret", "backup/password", { force: true })).toBe("ok");
  }, 30_000);

  it("goes into the repository of a removed application on a member, and not on another application's node", async () => {
    const site = await open();
    await site.deploy(applicationOf("bank"));
    for (const volume of [shop, "bank.0.data"]) await backUp(site, volume, "00000001", { isSharedMissing: true });
    await site.purge("bank");
    site.join("n1");
    site.reportAgent("n1", { level: 9 });
    await site.configure({ repository: "/backups", password: "${secrets:backup/new}" });
    const done: string[] = [];
    for (let job; (job = site.world.by(volumeJobs, "open", "running")[0]) !== undefined; await site.settle()) {
      done.push(`${job.row.rekeys} on ${job.row.node}`);
      await report(site, job.id, { outcome: {} });
    }
    expect(done.toSorted()).toEqual(["app.bank on n1", "app.shop on a1"]);
  });

  it("is not undone by a restore of the cluster", async () => {
    const site = await change();
    const { wanted, restore } = backupRepository.backup!;
    const before = wanted(site.world.get(backupRepositories, "app.shop")!.row);
    await report(site, ordered(site)[0]!.id, { outcome: {} });
    expect(restore("app.shop", site.world.get(backupRepositories, "app.shop")!.row, before)).toEqual([]);
    expect(restore("app.shop", undefined, before)).toHaveLength(1);
  });
});
