/** The repositories below the address of `[volume_backup]`, with the real restic. */
import { execFile } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { describe, expect, it, onTestFinished } from "vitest";
import { applicationOf } from "../../../../storage/jobs/testing/cluster-storage.ts";
import { Cluster, makeFolder, shop } from "../testing/cluster.ts";
import { makeQuickRepository } from "../testing/quick-repository.ts";
import { canRunS3, canRunSshd, makeSshKey, pathOf, startS3, startSshd } from "../testing/servers.ts";

const bank = "bank.0.data";

async function restic(repository: string, password: string, line: string): Promise<string> {
  const env = { ...process.env, RESTIC_PASSWORD: password };
  return (await promisify(execFile)("restic", ["-r", repository, "--no-cache", ...line.split(" ")], { env })).stdout;
}

describe.skipIf(pathOf("restic") === undefined)("the repository of an application", { timeout: 240_000 }, () => {
  it("continues the shared one, whose backups stay restorable and age out by the policy", async () => {
    const address = makeFolder();
    makeQuickRepository(address, "tuna");
    const cluster = await Cluster.open({ repository: address }, 8);
    const old = await cluster.backUp("old");
    cluster.upgrade(9);
    await cluster.deploy(applicationOf("shop"));
    cluster.asked.clear();
    await cluster.backUp("new");
    expect(cluster.places).toEqual(["shared", "app.shop"]);
    expect(cluster.asked).not.toContain("backup/password");

    for (const line of ["check", "prune"]) await restic(address, "tuna", line);
    expect(await restic(join(address, "app.shop"), "tuna", "dump latest /file")).toBe("new");
    expect(await cluster.restore(old)).toBe("old");
    await cluster.backUp("newer");
    expect(cluster.places).not.toContain("shared");
    expect(fs.readdirSync(join(address, "snapshots"))).toEqual([]);
  });

  it("gets a new password with all others, and a new cluster that has only this finds each generation", async () => {
    const address = makeFolder();
    makeQuickRepository(address, "tuna");
    const cluster = await Cluster.open({ repository: address }, 8);
    const old = await cluster.backUp("shared");
    cluster.upgrade(9);
    await cluster.backUp("first");
    await cluster.purge("shop");
    await cluster.deploy(applicationOf("shop"));
    const last = await cluster.backUp("second");
    cluster.setSecret("backup/new", "haddock");
    await cluster.configure({ repository: address, password: "${secrets:backup/new}" });
    await cluster.work();
    for (const name of ["app.shop", "app.shop.2"]) {
      await expect(restic(join(address, name), "tuna", "snapshots")).rejects.toThrow("wrong password");
      expect(fs.readdirSync(join(address, name, "keys"))).toHaveLength(2);
    }
    cluster.must("RemoveSecret", "backup/password", { force: true });
    await cluster.carryOut(shop, { kind: "list", from: shop });
    expect(cluster.places).toEqual(["shared", "app.shop", "app.shop.2"]);
    expect(cluster.asked).not.toContain("backup/new");

    const next = await Cluster.open({ repository: address }, 9, "haddock");
    await next.pass(120_000);
    await next.carryOut(shop, { kind: "list", from: shop });
    expect(next.places).toEqual(["shared", "app.shop", "app.shop.2"]);
    expect([await next.restore(old), await next.restore(last)]).toEqual(["shared", "second"]);
  });

  /** A lost cluster has backed up shop into the shared repository. Its successor has a new, empty shop, and a bank that is new altogether. */
  async function replaceCluster(password = "tuna"): Promise<Cluster> {
    const address = makeFolder();
    makeQuickRepository(address, "tuna");
    await (await Cluster.open({ repository: address }, 8)).backUp("old");
    const next = await Cluster.open({ repository: address, schedule: "*/5 * * * *" }, 9, password);
    await next.deploy(applicationOf("bank"));
    for (const volume of [shop, bank]) await next.begin(volume);
    return next;
  }

  it("gets the first scheduled backup although the address has another volume's, and its node gets no password", async () => {
    const cluster = await replaceCluster();
    cluster.join("n1");
    cluster.reportAgent("n1", { level: 9 });
    await cluster.pass(300_000);
    await cluster.work();
    expect(catalogOf(cluster.world, bank).backups).toMatchObject([{ repository: "app.bank" }]);
    expect(cluster.places).toEqual(["shared"]);
    expect(cluster.asked).not.toContain("backup/password");
  });

  it("gets no scheduled backup over the volume's earlier ones after an operator has listed another volume's", async () => {
    const cluster = await replaceCluster();
    await cluster.carryOut(bank, { kind: "list", from: bank });
    await cluster.pass(300_000);
    await cluster.work();
    expect(catalogOf(cluster.world, bank).backups).toMatchObject([{ repository: "app.bank" }]);
    expect(cluster.places).not.toContain("app.shop");
  });

  it("raises an alert with the way on if the cluster's password does not open the shared one", async () => {
    const cluster = await replaceCluster("haddock");
    cluster.join("n1");
    cluster.reportAgent("n1", { level: 9 });
    await cluster.pass(300_000);
    await cluster.work();
    expect(cluster.alertOf(bank)).toContain("to go on with the new: aether volume backup create bank");
    await cluster.backUp("new", bank);
    expect(cluster.alertOf(bank)).toBeUndefined();
  });

  it.skipIf(!canRunSshd())("opens with the operator's password on SFTP", async () => {
    const folder = makeFolder();
    const user = makeSshKey(join(folder, "user"));
    const host = makeSshKey(join(folder, "host"));
    const server = await startSshd(folder);
    onTestFinished(() => server.stop());
    const repository = `sftp://root@127.0.0.1:${server.port}/${folder}/backups`;
    const cluster = await Cluster.open({ repository, ssh_key: "${secrets:ssh}", host_key: host.known });
    cluster.setSecret("ssh", user.secret);
    await cluster.backUp("text");
    expect(await restic(join(folder, "backups/app.shop"), "tuna", "dump latest /file")).toBe("text");
  });

  it.skipIf(!canRunS3())("opens with the operator's password on S3", async () => {
    const folder = makeFolder();
    const server = await startS3(folder, "planted-id", "planted-key");
    onTestFinished(() => server.stop());
    const repository = `s3:http://127.0.0.1:${server.port}/bucket/backups`;
    const cluster = await Cluster.open({ repository, access_key: "${secrets:id}", secret_key: "${secrets:key}" });
    for (const path of ["id", "key"]) cluster.setSecret(path, `planted-${path}`);
    await cluster.backUp("text");
    expect(await restic(join(folder, "bucket/backups/app.shop"), "tuna", "--no-lock dump latest /file")).toBe("text");
  });
});
