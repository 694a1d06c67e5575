/** The cluster's rules order the jobs, a member gives out the keys, and the agent's jobs run the real restic. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { featureLevelOf } from "@aether/core/internal/cluster/cluster/state";
import { volumeBackupFailing } from "@aether/core/internal/storage/backup/conditions";
import { catalogOf } from "@aether/core/internal/storage/backup/state";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { volumeJobView } from "@aether/core/internal/storage/job/view";
import { expect, onTestFinished } from "vitest";
import { applicationOf, ClusterStorage } from "../../../../storage/jobs/testing/cluster-storage.ts";
import { report } from "../../../../storage/jobs/testing/job-market.ts";
import { DataNotes } from "../../drivers/data-notes.ts";
import { childProcesses } from "../../drivers/epoch-mark.ts";
import { folderDriver, volumeFolder } from "../../drivers/folder.ts";
import { startJob } from "./backup-story.ts";

export const shop = "shop.0.data";

export function makeFolder(): string {
  const folder = fs.mkdtempSync(join(tmpdir(), "aether-repositories-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  return folder;
}

export class Cluster extends ClusterStorage {
  readonly #folder = makeFolder();
  readonly #driver = folderDriver(this.#folder);
  /** The references that the volumes' node has asked for. */
  readonly asked = new Set<string>();

  static async open(keys: object, level = 9, password = "tuna"): Promise<Cluster> {
    const cluster = new Cluster(level);
    cluster.setSecret("backup/password", `${password}\n`);
    await cluster.configure(keys);
    await cluster.deploy(applicationOf("shop"));
    return cluster;
  }

  async fileOf(volume: string): Promise<string> {
    return join((await this.#driver.attach(volume, 1, "folder")).path, "file");
  }

  /** The volume has a file, but began empty on its node. */
  async begin(volume: string): Promise<void> {
    fs.writeFileSync(await this.fileOf(volume), "new");
    await new DataNotes({ place: volumeFolder(this.#folder, volume), files: childProcesses }).set("began", "empty");
  }

  /** Runs the jobs that are ordered, and those that follow from them. Only a scheduled one may fail, or the leader's search. */
  async work(): Promise<void> {
    for (let job; (job = this.world.by(volumeJobs, "open", "running")[0]) !== undefined; await this.settle()) {
      const order = volumeJobView.render(job.row, 9, this.world, job.id)!;
      const fetchSecrets = (references: readonly string[]) => {
        if (order.node === "a1") for (const reference of references) this.asked.add(reference);
        return this.secretsFor(order.node)(references);
      };
      const level = featureLevelOf(this.world);
      const setting = { folder: this.#folder, driver: this.#driver, instance: () => undefined, fetchSecrets, level };
      const outcome = await startJob(setting, order.task, { ...order, swap: { generation: 1, index: order.index } }).outcome;
      if (order.scheduled !== true && job.row.searchesShared !== true) expect(outcome.fault).toBeUndefined();
      if (order.task.kind === "restore") await report(this, job.id, { staged: true }).then(() => this.pass(5_000));
      await report(this, job.id, { outcome });
    }
  }

  async carryOut(volume: string, task: object): Promise<void> {
    await this.request(volume, task);
    await this.work();
  }

  async backUp(text: string, volume = shop): Promise<string> {
    fs.writeFileSync(await this.fileOf(volume), text);
    await this.carryOut(volume, { kind: "backup" });
    return catalogOf(this.world, volume).backups.at(-1)!.id;
  }

  async restore(backup: string): Promise<string> {
    await this.carryOut(shop, { kind: "restore", from: shop, backup });
    return fs.readFileSync(await this.fileOf(shop), "utf8");
  }

  alertOf(volume: string): string | undefined {
    const finding = volumeBackupFailing.check(undefined, volume, this.world, 0);
    return finding === "unknown" ? undefined : finding?.summary;
  }

  get places(): readonly string[] {
    return catalogOf(this.world, shop).backups.map(({ repository = "shared" }) => repository);
  }
}
