/** What a restore leaves in the repository, with the real restic. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findNewest } from "@aether/core/internal/storage/backup/newest";
import type { JobTask } from "@aether/core/internal/storage/job/shapes";
import type { JobOrder } from "@aether/core/internal/storage/job/view-key";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { describe, expect, it, onTestFinished } from "vitest";
import { folderDriver } from "../drivers/folder.ts";
import { startJob } from "./testing/backup-story.ts";
import { makeQuickRepository } from "./testing/quick-repository.ts";
import { pathOf } from "./testing/servers.ts";

const volume = "story.0.data";
const hourMs = 3_600_000;
const firstDay = Date.parse("2026-03-02T00:00:00Z");

async function setUp() {
  const folder = fs.mkdtempSync(join(tmpdir(), "aether-timeline-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  makeQuickRepository(join(folder, "repository"), "password");
  const driver = folderDriver(folder);
  fs.writeFileSync(join((await driver.attach(volume, 1, "folder")).path, "rows"), "rows");
  const policy = { ...defaultBackupPolicy, keep: { daily: 2 } };
  const run = (hour: number, task: JobTask, changes: Partial<JobOrder> = {}) =>
    startJob({ folder, driver, instance: () => undefined }, task, { policy, at: firstDay + hour * hourMs, ...changes }).outcome;
  return {
    run,
    countSnapshots: () => fs.readdirSync(join(folder, "repository/snapshots")).length,
    backUp: async (hour: number, more: object = {}) => (await run(hour, { kind: "backup", ...more })).backup!.id,
    restore: (hour: number, last: string, newest: string, cluster = "c1") =>
      run(hour, { kind: "restore", from: volume, backup: newest }, { cluster, timeline: [{ volume, last, newest }] }),
    readNewest: async () => findNewest((await run(99, { kind: "list", from: volume }, { cluster: "rebuilt" })).backups!)?.id,
  };
}

describe.skipIf(pathOf("restic") === undefined)("the repository", { timeout: 120_000 }, () => {
  it("tells a new cluster of a restore that no backup has followed, and of its undo", async () => {
    const { backUp, restore, readNewest } = await setUp();
    const good = await backUp(1);
    const ruined = await backUp(2);
    await restore(3, ruined, good, "on-trial");
    expect(await readNewest()).toBe(ruined);
    await restore(4, ruined, good);
    expect(await readNewest()).toBe(good);
    await restore(5, ruined, ruined);
    expect(await readNewest()).toBe(ruined);
    await restore(6, ruined, good);
    const later = await backUp(7);
    expect(await readNewest()).toBe(later);
  });

  it("keeps the day's backup beside the one that ends a restore, and drops both in time", async () => {
    const { run, backUp, restore, countSnapshots } = await setUp();
    const upkeep = async (hour: number) => (await run(hour, { kind: "verify", upkeep: true })).backups?.map(({ id }) => id);
    const night = await backUp(2);
    await restore(14, night, night);
    const afterRestore = await backUp(15, { afterRestore: true });
    const secondNight = await backUp(26);
    expect(await upkeep(27)).toEqual([night, afterRestore, secondNight]);
    const thirdNight = await backUp(50);
    expect(await upkeep(51)).toEqual([secondNight, thirdNight]);
    expect(countSnapshots()).toBe(2);
  });
});
