/** A workload with a volume and a repository, on nodes that report what the test says. */
import { operator } from "@aether/core/internal/testing/rules-bench";
import { showJob } from "@aether/core/internal/storage/backup/show";
import { jobsOf, volumeJobs } from "@aether/core/internal/storage/job/state";
import { defaultBackupPolicy, type BackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { Market } from "../../../workloads/scheduler/testing/market.ts";

export const id = "db.0.data";
export const plain = { name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const;
export const repository = { location: "/backups", password: "${secrets:restic}" };
export const policy: BackupPolicy = { ...defaultBackupPolicy, repository };
export const restore = { kind: "restore", from: id, backup: "b359aec7" };
export const made = { backup: { id: "b359aec7", bytes: 1, addedBytes: 1, consistency: "hook" } };
export const yearly = { cron: "0 0 1 7 *", timeZone: "UTC" };
export const everyMinute = { cron: "* * * * *", timeZone: "UTC" };

/** db runs on a1, and a2 is there too. */
export async function running(changes: Partial<BackupPolicy> = {}, volume: object = {}, level = 8): Promise<Market> {
  const m = new Market("a1");
  await m.run(
    "db",
    { backup: { ...policy, ...changes } },
    { singleton: "replication" in volume, volumes: [{ ...plain, ...volume }] },
  );
  m.join("a2");
  for (const node of ["a1", "a2"]) m.reportAgent(node, { level });
  await m.pass(2_000);
  return m;
}

export async function ask(m: Market, task: object, volume = id): Promise<string> {
  await m.order("RequestVolumeJob", volume, { task });
  return jobsOf(m.world, volume).at(-1)!.id;
}
export const shown = (m: Market, job: string) => showJob(m.world, m.world.get(volumeJobs, job)!);
export const ordered = (m: Market, node = "a1") => m.world.by(volumeJobs, "view", node);
export const refusal = (m: Market, type: string, thing: string, fields = {}, actor = operator): string => {
  const answer = m.try({ type, id: thing, ...fields }, actor);
  return answer.ok ? "ok" : `${answer.rejection.reason}: ${answer.rejection.message}`;
};

export async function report(m: Market, job: string, state: object): Promise<void> {
  const { order } = m.world.get(volumeJobs, job)!.row;
  m.receipt(order!.node, "ReportVolumeJob", job, { index: order!.index, ...state });
  await m.pass();
}
