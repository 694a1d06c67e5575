/** The cluster's rules order the scheduled backup of a machine that has got a further disk, and the node's guard judges that order. */
import { imageUploaded, machineRecord, machineTemplate } from "@aether/core/internal/migration/vm/testing/machine";
import { volumeBackupFailing } from "@aether/core/internal/storage/backup/conditions";
import { volumeJobView } from "@aether/core/internal/storage/job/view";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { ClusterStorage } from "../../../storage/jobs/testing/cluster-storage.ts";
import { made, ordered, report } from "../../../storage/jobs/testing/job-market.ts";
import { refuseOverEarlier } from "./backup.ts";
import type { Job } from "./job.ts";
import { orderOf } from "./testing/backup-story.ts";

const root = { name: "root", path: "/", sizeBytes: GiB, driver: "qcow2" } as const;
const data = { name: "data", path: "/data", sizeBytes: GiB, driver: "folder" } as const;
const oldDisk = "pc.0.root";
const newDisk = "pc.0.data";
const nothingFound = { outcome: { backups: [], repositories: ["shared"] } };

/** The old disk has a backup in the shared repository, and the leader's search for the new one is ordered. */
async function addDisk(): Promise<ClusterStorage> {
  const site = new ClusterStorage(8);
  site.apply([imageUploaded]);
  site.box("a1").reports = { machine: machineRecord };
  site.box("edge").silent = true;
  site.setSecret("backup/password", "tuna");
  await site.configure({ repository: "/backups", schedule: "*/5 * * * *" });
  await site.run("pc", {}, { ...machineTemplate, volumes: [root] });
  await report(site, (await awaitJob(site)).id, { outcome: made });
  await report(site, (await awaitJob(site)).id, { outcome: {} });
  site.upgrade(9);
  await site.run("pc", {}, { ...machineTemplate, volumes: [root, data] });
  return site;
}

async function awaitJob(site: ClusterStorage) {
  for (let tries = 0; tries < 60 && ordered(site).length === 0; tries++) await site.pass(10_000);
  return ordered(site)[0]!;
}

/** The node sees snapshots in the shared repository. */
async function awaitBackup(site: ClusterStorage): Promise<Job> {
  const { id, row } = await awaitJob(site);
  expect([row.task.kind, row.vm?.disks]).toEqual(["backup", [oldDisk, newDisk]]);
  const repositories = { hasSnapshots: async () => true, listOtherGenerations: async () => [] };
  return { id, order: volumeJobView.render(row, 9, site.world, id), repositories, outcome: {} } as unknown as Job;
}

it("an old disk's backups in the shared repository do not hold back a new disk", async () => {
  const site = await addDisk();
  await report(site, (await awaitJob(site)).id, nothingFound);
  const job = await awaitBackup(site);
  await expect(refuseOverEarlier(job, [], newDisk)).resolves.toBeUndefined();
  await expect(refuseOverEarlier(job, [], oldDisk)).rejects.toMatchObject({ tags: { faultKind: "earlier-backups" } });
});

it("a refusal says how to search for the new disk, and is repeated once a search has found only the old one's backups", async () => {
  const site = await addDisk();
  await report(site, (await awaitJob(site)).id, { outcome: { fault: "wrong password" } });
  const job = await awaitBackup(site);
  await expect(refuseOverEarlier(job, [], newDisk)).rejects.toThrow(`to find out: aether volume backup list ${newDisk};`);
  await report(site, job.id, { outcome: { fault: "it waits", faultKind: "unread-backups" } });
  expect(volumeBackupFailing.check(undefined, oldDisk, site.world, 0)).toMatchObject({
    alternatives: [{ command: "aether workload backup create pc.0" }],
  });

  const backups = [{ id: made.backup.id, at: 1, bytes: null, consistency: "none", machine: "pc.0" }];
  for (let count = 0; count < 2; count++) {
    const { id, row } = await awaitJob(site);
    await report(site, id, row.volume === oldDisk ? { outcome: { backups, repositories: ["shared"] } } : nothingFound);
  }
  expect(ordered(site).map(({ row }) => row.task.kind)).toEqual(["backup"]);
});

it("a backup under the first disk's name is none of a new disk", async () => {
  const owner = { application: "office", fullName: "office/pc.0.root", formerNames: [], renamedVolumes: [] };
  const order = orderOf({ kind: "backup" }, { volume: oldDisk, owner });
  const stored = { id: "b359aec7".repeat(8), at: 1, host: oldDisk, tags: new Map([["volume-name", owner.fullName]]) };
  const job = { order, outcome: {} } as Job;
  await expect(refuseOverEarlier(job, [stored], newDisk)).resolves.toBeUndefined();
  await expect(refuseOverEarlier(job, [stored], oldDisk)).rejects.toThrow("has backups of an earlier one");
});
