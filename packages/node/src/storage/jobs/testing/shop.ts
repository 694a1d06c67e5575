/** An application with five volumes, whose nodes report what the test says. */
import { showSets } from "@aether/core/internal/storage/backup/sets/routes";
import { keptSnapshotName } from "@aether/core/internal/storage/job/limits";
import { isOpen, volumeJobs, type VolumeJob } from "@aether/core/internal/storage/job/state";
import { Site } from "../../../delivery/deployments/testing/site.ts";
import { report } from "./job-market.ts";

export const blueprint = (backup = "") => `
[backup]
repository = "/backups"
password = "\${secrets:restic}"
method = "snapshot"
${backup}
[[volumes]]
name = "uploads"
size = "1GiB"
[[services]]
name = "db"
command = ["run"]
cpu = 0.1
instances = 2
volumes = [{ name = "data", path = "data", size = "1GiB" }, { name = "wal", path = "wal", size = "1GiB" }]
backup = { before = "checkpoint" }
[[services]]
name = "web"
command = ["run"]
cpu = 0.1
volumes = [{ name = "uploads", path = "uploads" }]
`;
export const all = "db ×2, web ×1";

export class Shop extends Site {
  #backups = 0;

  open(kind: string): readonly VolumeJob[] {
    return [...this.world.all(volumeJobs)].filter(({ row }) => isOpen(row) && row.task.kind === kind);
  }

  sets(service?: string) {
    return showSets(this.world, { application: "shop", service });
  }

  async reportAll(jobs: readonly VolumeJob[], state: object): Promise<void> {
    for (const { id } of jobs) await report(this, id, state);
  }

  /** One after the other, since each may be making the repository. */
  async prepare(): Promise<void> {
    for (;;) {
      const job = this.open("backup").find(({ row }) => row.order !== null && row.set?.reached === undefined);
      if (job === undefined) return;
      await report(this, job.id, { reached: "prepared" });
    }
  }

  async upload(jobs: readonly VolumeJob[]): Promise<void> {
    for (const { id } of jobs) {
      const backup = { id: (++this.#backups).toString(16).padStart(8, "0"), bytes: 1, addedBytes: 1, consistency: "frozen" };
      await report(this, id, { outcome: { backup } });
    }
  }

  /** Resolves with the sets that each upkeep was told to keep. */
  async finishUpkeep(): Promise<ReadonlyMap<string, readonly string[] | undefined>> {
    const kept = new Map<string, readonly string[] | undefined>();
    for (;;) {
      const job = this.open("verify").find(({ row }) => row.order !== null);
      if (job === undefined) return kept;
      kept.set(job.row.volume, job.row.order?.keptSets);
      await report(this, job.id, { outcome: {} });
    }
  }

  async backUp(): Promise<string> {
    await this.order("BackUpApplication", "shop");
    await this.prepare();
    await this.reportAll(this.open("backup"), { reached: "captured" });
    await this.upload(this.open("backup"));
    await this.finishUpkeep();
    return this.sets().backups.at(-1)!.id;
  }

  /** Each node keeps the replaced data, if it is told to. */
  async finishSwaps(jobs: readonly VolumeJob[]): Promise<void> {
    for (const { id, row } of jobs) {
      const kept = { name: keptSnapshotName(id), volumes: [row.volume] };
      await report(this, id, { outcome: row.order?.keepAs === undefined ? {} : { kept } });
    }
    await this.pass(5_000);
  }

  /** Resolves with the jobs, when all are told to swap. */
  async restoreUntilSwap(backup: string): Promise<readonly VolumeJob[]> {
    await this.order("RestoreApplication", "shop", { backup });
    await this.reportAll(this.open("restore"), { staged: true });
    await this.pass(2_000);
    return this.open("restore");
  }
}
