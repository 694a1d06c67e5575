/** Which upkeep checks and prunes a repository. The agent's stores.process.test.ts shows that restic does only that. */
import { volumeJobs, type VolumeJob } from "@aether/core/internal/storage/job/state";
import { expect, it } from "vitest";
import { applicationOf, ClusterStorage } from "./testing/cluster-storage.ts";
import { made, report, shown } from "./testing/job-market.ts";

const names = ["bank", "shop", "wiki"];
const ownRepository = 'repository = "/own", password = "${secrets:backup/password}", ';

class Site extends ClusterStorage {
  #backups = 0;

  /** `keysOf` gives further keys of an application's policy. */
  static async open(level: number, keysOf = (_name: string) => ""): Promise<Site> {
    const site = new Site(level);
    site.setSecret("backup/password", "tuna");
    await site.configure({ repository: "/backups" });
    for (const name of names) await site.deploy(applicationOf(name).replace("backup = { ", `backup = { ${keysOf(name)}`));
    return site;
  }

  listRunning(kind: string): readonly VolumeJob[] {
    return this.world.by(volumeJobs, "open", "running").filter(({ row }) => row.task.kind === kind);
  }

  async requestBackups(): Promise<void> {
    for (const name of names) await this.request(`${name}.0.data`, { kind: "backup" });
  }

  async finishBackup(job = this.listRunning("backup")[0]!): Promise<void> {
    await report(this, job.id, { outcome: { backup: { ...made.backup, id: String(++this.#backups).padStart(8, "0") } } });
  }

  /** Resolves with the repositories that the job has checked and pruned. */
  async finishUpkeep({ id, row: { order } }: VolumeJob = this.listRunning("verify")[0]!, fault?: string) {
    await report(this, id, { outcome: fault === undefined ? { verifiedPercent: order!.policy.verifyPercent } : { fault } });
    const opened = order!.storage?.repositories.map(({ name }) => name) ?? ["shared"];
    const except = (left: readonly string[] = []) => opened.filter((name) => !left.includes(name));
    return { checks: except(order!.round?.checked), prunes: except(order!.round?.prunedLater) };
  }

  /** Upkeeps are done as soon as they are ordered. */
  async runRound() {
    await this.requestBackups();
    const done = [];
    while (this.listRunning("backup").length > 0) {
      await this.finishBackup();
      while (this.listRunning("verify").length > 0) done.push(await this.finishUpkeep());
    }
    return { checks: done.flatMap(({ checks }) => checks).toSorted(), prunes: done.flatMap(({ prunes }) => prunes).toSorted() };
  }
}

const sharing = () => Site.open(9, () => ownRepository);

it("a repository that volumes share gets one check and one prune in each round", async () => {
  const site = await sharing();
  for (const _round of [1, 2]) expect(await site.runRound()).toEqual({ checks: ["shared"], prunes: ["shared"] });
});

it("so does the shared repository of an upgraded cluster, beside those of the applications", async () => {
  const site = await Site.open(8);
  expect((await site.runRound()).checks).toHaveLength(3);
  site.upgrade(9);
  for (const name of names) await site.deploy(applicationOf(name));
  await site.runRound();
  const all = ["app.bank", "app.shop", "app.wiki", "shared"];
  expect(await site.runRound()).toEqual({ checks: all, prunes: all });
});

it("an upkeep waits for no backup of another repository", async () => {
  const site = await Site.open(9);
  await site.requestBackups();
  await site.finishBackup();
  expect([site.listRunning("backup").length, site.listRunning("verify").length]).toEqual([2, 1]);
});

it("a check that has failed counts for no other volume, and neither does one that reads less", async () => {
  const site = await Site.open(9, (name) => `${ownRepository}verify_percent = ${name === "wiki" ? 50 : 2}, `);
  await site.requestBackups();
  for (const _name of names) await site.finishBackup();
  await site.finishUpkeep(undefined, "repository contains errors");
  expect([(await site.finishUpkeep()).checks, (await site.finishUpkeep()).checks]).toEqual([["shared"], ["shared"]]);
});

it("a backup passes its volume's waiting upkeep, which then needs a later check", async () => {
  const site = await sharing();
  await site.requestBackups();
  for (const _name of names) await site.finishBackup();
  const later = await site.request("wiki.0.data", { kind: "backup" });
  expect(shown(site, later.id).state).toBe("running");
  await site.finishUpkeep();
  await site.finishBackup(later);
  expect([(await site.finishUpkeep()).checks, (await site.finishUpkeep()).checks]).toEqual([[], ["shared"]]);
});
