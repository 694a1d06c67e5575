/** A cluster has lost its state, and the application `shop` has had several repositories. Its volumes begin empty. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { jobsOf } from "@aether/core/internal/storage/job/state";
import { BackupRepositoryRecorded } from "@aether/core/internal/storage/repository/events";
import { findClusterStorage } from "@aether/core/internal/storage/repository/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { describe, expect, it, onTestFinished } from "vitest";
import { applicationOf } from "../../../../storage/jobs/testing/cluster-storage.ts";
import { Cluster, makeFolder, shop } from "../testing/cluster.ts";
import { makeQuickRepository } from "../testing/quick-repository.ts";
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

/** As a person does it with the password `password`. */
function runRestic(repository: string, password: string, words: readonly string[]): void {
  execFileSync("restic", ["-r", repository, "--no-cache", ...words], { env: { ...process.env, RESTIC_PASSWORD: password } });
}

/** Somebody else's repository, with one snapshot. */
function makeStrangersRepository(repository: string): void {
  makeQuickRepository(repository, "haddock");
  runRestic(repository, "haddock", ["backup", join(repository, "config")]);
}

/** Resolves with the repositories that the operator's list could not read. */
async function listShop(cluster: Cluster): Promise<readonly string[] | undefined> {
  const { id } = await cluster.request(shop, { kind: "list", from: shop });
  await cluster.work();
  return jobsOf(cluster.world, shop).find((job) => job.id === id)?.row.outcome.unreadableRepositories;
}

describe.skipIf(pathOf("restic") === undefined)("a repository with another password", { timeout: 240_000 }, () => {
  it.for([
    { name: "app.shop.3", path: "app.shop.3" },
    { name: "shared", path: "" },
  ])(
    "in the place of $name hides no readable backup, and still holds back an empty volume's schedule",
    async ({ name, path }) => {
      const store = await openFolder();
      makeStrangersRepository(join(store.folder, path));
      const backup = await (await openCluster(store)).backUp("real");

      const next = await openCluster(store);
      expect(await listShop(next)).toEqual([name]);
      expect(next.places).toEqual(["app.shop"]);
      expect(await next.restore(backup)).toBe("real");

      const dbService = applicationOf("shop", "db").replace(/^.*?(?=\[\[services)/s, "");
      await next.deploy(`${applicationOf("shop")}${dbService}`);
      await next.carryOut(db, { kind: "list", from: db });
      expect(await runSchedule(next, db)).toEqual([]);
    },
  );

  it("takes no backup out of the catalog", async () => {
    const store = await openFolder();
    const cluster = await openCluster(store);
    await cluster.backUp("first");
    await replaceShop(cluster, "shop", "shop");
    await cluster.backUp("second");
    await listShop(cluster);
    fs.rmSync(join(store.folder, "app.shop.2"), { recursive: true });
    makeStrangersRepository(join(store.folder, "app.shop.2"));
    expect(await listShop(cluster)).toEqual(["app.shop.2"]);
    expect(cluster.places).toEqual(["app.shop", "app.shop.2"]);
  });
});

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

  it("gets none while the repository of its application's former name has its backups, and a list finds them", async () => {
    const store = await openFolder();
    const backup = await (await openCluster(store)).backUp("real");

    const next = await openCluster(store);
    await next.order("RenameApplication", "shop", { to: "store" });
    await next.settle();
    expect(await runSchedule(next, shop)).toEqual([]);
    await listShop(next);
    expect(next.places).toEqual(["app.shop"]);
    expect(await next.restore(backup)).toBe("real");
  });

  /** The lost cluster's repository is the second generation. */
  async function openSecondGeneration(store: Store): Promise<Cluster> {
    const lost = await openCluster(store);
    const record = { ...findClusterStorage(lost.world)!, state: "closed", volumes: [], heirs: [] } as const;
    lost.apply([BackupRepositoryRecorded.of("app.shop", { record })]);
    return lost;
  }

  it("gets its first backup at once if all backups of the other repository are forgotten", async () => {
    const store = await openFolder();
    const backup = await (await openSecondGeneration(store)).backUp("real");
    runRestic(join(store.folder, "app.shop.2"), "tuna", ["forget", backup]);
    expect(await runSchedule(await openCluster(store), shop)).toEqual(["app.shop"]);
  });

  it("gets none over a backup whose marker could not be written, which has not failed that backup", async () => {
    const store = await openFolder();
    const lost = await openSecondGeneration(store);
    await lost.backUp("first");
    const markers = join(store.folder, "app.shop.2/volume-markers");
    fs.rmSync(markers, { recursive: true });
    fs.writeFileSync(markers, "no folder");
    await lost.backUp("second");
    expect(lost.alertOf(shop)).toBeUndefined();
    expect(await runSchedule(await openCluster(store), shop)).toEqual([]);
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
