/** An instance runs one job at a time, and the lock of a lost cluster keeps a backup waiting for up to 30 minutes. */
import { agentFeatureLevel as level } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { volumeBackupBlocked } from "@aether/core/internal/storage/backup/blocked";
import { volumeBackupFailing } from "@aether/core/internal/storage/backup/conditions";
import { formatLockStep, formatStoreStep, slotStep } from "@aether/core/internal/storage/job/waits";
import { jobsOf, volumeJobs } from "@aether/core/internal/storage/job/state";
import { VolumeBound, VolumeUsed } from "@aether/core/internal/storage/volume/events";
import { expect, it } from "vitest";
import type { Market } from "../../workloads/scheduler/testing/market.ts";
import { ask, everyMinute, id, made, report, restore, running } from "./testing/job-market.ts";

const locked = { progress: { step: formatLockStep("old-host", 0) } };
const list = { kind: "list", from: id };
const isCancelling = (site: Market, job: string) => site.world.get(volumeJobs, job)!.row.cancelling;

async function withScheduledBackup() {
  const site = await running({ schedule: everyMinute }, {}, level);
  await site.pass(61_000);
  return { site, backup: jobsOf(site.world, id)[0]!.id };
}

it("a restore cancels a scheduled backup that waits for a lock, and runs next", async () => {
  const { site, backup } = await withScheduledBackup();
  await report(site, backup, locked);
  const job = await ask(site, restore);
  expect(isCancelling(site, backup)).toBe(true);
  await report(site, backup, { outcome: { fault: "it was cancelled" } });
  expect(site.world.get(volumeJobs, job)!.row.state).toBe("running");
});

it("a restore waits for a scheduled backup that works", async () => {
  const { site, backup } = await withScheduledBackup();
  await report(site, backup, { progress: { step: "backing up" } });
  await ask(site, restore);
  expect(isCancelling(site, backup)).toBe(false);
});

it.for([slotStep, formatStoreStep("connection refused"), locked.progress.step])(
  "a restore also cancels a person's backup, and one that begins to wait after the request: %s",
  async (step) => {
    const site = await running({}, {}, level);
    const backup = await ask(site, { kind: "backup" });
    await ask(site, restore);
    expect(isCancelling(site, backup)).toBe(false);
    await report(site, backup, { progress: { step } });
    expect(isCancelling(site, backup)).toBe(true);
  },
);

it("the findings of a backup that waits for its store, and then fails, name the store", async () => {
  const { site, backup } = await withScheduledBackup();
  await report(site, backup, { progress: { step: formatStoreStep("") } });
  expect(volumeBackupBlocked.check(undefined, id, site.world, 0)).toMatchObject({
    summary: "the backup of volume db.0.data waits for the store of /backups, which does not answer",
    origin: "store//backups",
  });
  await report(site, backup, { outcome: { fault: "no progress for 60 s", silentStore: "/backups" } });
  expect(volumeBackupFailing.check(undefined, id, site.world, 0)).toMatchObject({
    summary: "the last backup of volume db.0.data has failed: the store of /backups does not answer",
    origin: "store//backups",
  });
});

it("a list of a volume that has its data cancels nothing", async () => {
  const { site, backup } = await withScheduledBackup();
  await report(site, backup, locked);
  await ask(site, list);
  expect(isCancelling(site, backup)).toBe(false);
});

it.for(["backup", "upkeep"])("the list of a lost volume cancels its sibling's %s, which may wait for a slot", async (what) => {
  const { site, backup } = await withScheduledBackup();
  if (what === "upkeep") await report(site, backup, { outcome: made });
  const inTheWay = jobsOf(site.world, id).findLast(({ row }) => row.state === "running")!.id;
  await report(site, inTheWay, { progress: { step: slotStep } });
  const lost = "db.0.logs";
  site.world.apply([
    VolumeBound.of(lost, { node: "old-cluster", driver: "folder", sizeBytes: 1, tenant: null }),
    VolumeUsed.of(lost, {}),
  ]);
  await ask(site, { kind: "list", from: lost }, lost);
  expect(isCancelling(site, inTheWay)).toBe(true);
});
