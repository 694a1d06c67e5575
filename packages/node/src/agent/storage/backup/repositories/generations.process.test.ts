/** A cluster has lost its state, and the application `shop` has had several repositories. Its volumes begin empty. */
import * as fs from "node:fs";
import { join } from "node:path";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { BackupRepositoryRecorded } from "@aether/core/internal/storage/repository/events";
import { findClusterStorage } from "@aether/core/internal/storage/repository/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { describe, expect, it, onTestFinished } from "vitest";
import { applicationOf } from "../../../../storage/jobs/testing/cluster-storage.ts";
import { Cluster, makeFolder, shop } from "../testing/cluster.ts";
import { canRunS3, canRunSshd, makeSshKey, pathOf, startS3, startSshd } from "../testing/servers.ts";

const db = "db.0.data";

interface Store {
  readonly keys: object;
  readonly secrets: Readonly<Record<string, string>>;
}

async function openFolder(): Promise<Store & { readonly folder: string }> {
  const folder = makeFolder();
  return { keys: { repository: folder }, secrets: {}, folder };
}

async function openSftp(): Promise<Store> {
  const folder = makeFolder();
  const user = makeSshKey(join(folder, "user"));
  const host = makeSshKey(join(folder, "host"));
  const server = await startSshd(folder);
  onTestFinished(() => server.stop());
  const repository = `sftp://root@127.0.0.1:${server.port}/${folder}/backups`;
  const keys = { repository, ssh_key: "${secrets:ssh}", host_key: host.known };
  return { keys, secrets: { ssh: user.secret } };
}

async function openS3(): Promise<Store> {
  const folder = makeFolder();
  const server = await startS3(folder, "planted-id", "planted-key");
  onTestFinished(() => server.stop());
  const repository = `s3:http://127.0.0.1:${server.port}/bucket/backups`;
  const keys = { repository, access_key: "${secrets:id}", secret_key: "${secrets:key}" };
  return { keys, secrets: { id: "planted-id", key: "planted-key" } };
}

async function openCluster({ keys, secrets }: Store): Promise<Cluster> {
  const cluster = await Cluster.open({ ...keys, schedule: "*/5 * * * *" });
  for (const [path, value] of Object.entries(secrets)) cluster.setSecret(path, value);
  return cluster;
}

/** Purges `shop` with its only service, and deploys a new `shop`. */
async function replaceShop(cluster: Cluster, service: string, nextService: string): Promise<void> {
  await cluster.purge(service);
  await cluster.deploy(applicationOf("shop", nextService));
}

/** The volume begins empty, and its schedule comes due. Resolves with the repositories of its backups that the cluster knows then. */
async function runSchedule(cluster: Cluster, volume: string): Promise<readonly unknown[]> {
  await cluster.begin(volume);
  await cluster.pass(300_000);
  await cluster.work();
  return catalogOf(cluster.world, volume).backups.map(({ repository }) => repository);
}

describe.skipIf(pathOf("restic") === undefined)("a volume that began empty", { timeout: 240_000 }, () => {
  it("gets no scheduled backup while only an older repository has its backups, and another volume was listed", async () => {
    const store = await openFolder();
    const lost = await openCluster(store);
    const backup = await lost.backUp("real");
    await replaceShop(lost, "shop", "db");
    await lost.backUp("other", db);

    const next = await openCluster(store);
    const dbService = applicationOf("shop", "db").replace(/^.*?(?=\[\[services)/s, "");
    await next.deploy(`${applicationOf("shop")}${dbService}backup = { schedule = "none" }\n`);
    await next.carryOut(db, { kind: "list", from: db });
    expect(await runSchedule(next, shop)).toEqual([]);
    expect(next.alertOf(shop)).toContain("to find out: aether volume backup list shop");
    expect(await next.restore(backup)).toBe("real");
  });

  for (const [name, open, canRun] of [
    ["in a folder", openFolder, true],
    ["on SFTP", openSftp, canRunSshd()],
    ["on S3", openS3, canRunS3()],
  ] as const)
    it.skipIf(!canRun)(`gets none while a later one has them, behind a gap, and a list finds it ${name}`, async () => {
      const store = await open();
      const lost = await openCluster(store);
      // Somebody has deleted the repositories of twenty earlier owners. On a server not even the address exists.
      const record = { ...findClusterStorage(lost.world)!, state: "closed", volumes: [], heirs: [] } as const;
      lost.apply([BackupRepositoryRecorded.of("app.shop.20", { record })]);
      expect(await runSchedule(lost, shop)).toEqual(["app.shop.21"]);

      const next = await openCluster(store);
      expect(await runSchedule(next, shop)).toEqual([]);
      expect(next.alertOf(shop)).toContain("to find out: aether volume backup list shop");
      await next.carryOut(shop, { kind: "list", from: shop });
      expect(next.places).toEqual(["app.shop.21"]);
    });

  it("gets its first backup at once if the older and the later repositories have only other volumes' backups", async () => {
    const store = await openFolder();
    const lost = await openCluster(store);
    await lost.backUp("first");
    await replaceShop(lost, "shop", "db");
    expect(await runSchedule(lost, db)).toEqual(["app.shop.2"]);
    expect(lost.alertOf(db)).toBeUndefined();

    const next = await openCluster(store);
    await replaceShop(next, "shop", "cache");
    // What a failed `restic init` leaves.
    fs.mkdirSync(join(store.folder, "app.shop.7"));
    expect(await runSchedule(next, "cache.0.data")).toEqual(["app.shop"]);
    expect(next.alertOf("cache.0.data")).toBeUndefined();
  });

  it("gets its first backup at once although an application that was renamed has had a volume of its name", async () => {
    const store = await openFolder();
    const cluster = await openCluster(store);
    await cluster.backUp("first");
    await cluster.order("RenameApplication", "shop", { to: "store" });
    await cluster.settle();
    await cluster.deploy(applicationOf("shop"), undefined, { confirmVolumes: ["shop/shop.0.data"] });
    const volume = Array.from(cluster.world.all(volumes), ({ id }) => id).find((id) => id !== shop)!;
    expect(await runSchedule(cluster, volume)).toEqual(["app.shop.2"]);
  });

  it("gets none while an older repository cannot be read, and gets it once that is mended", async () => {
    const store = await openFolder();
    const cluster = await openCluster(store);
    await cluster.backUp("first");
    await replaceShop(cluster, "shop", "db");
    const older = join(store.folder, "app.shop");
    fs.renameSync(older, join(store.folder, "away"));
    fs.symlinkSync(older, older);
    expect(await runSchedule(cluster, db)).toEqual([]);
    expect(cluster.alertOf(db)).toContain("app.shop");

    fs.unlinkSync(older);
    fs.renameSync(join(store.folder, "away"), older);
    expect(await runSchedule(cluster, db)).toEqual(["app.shop.2"]);
  });
});
