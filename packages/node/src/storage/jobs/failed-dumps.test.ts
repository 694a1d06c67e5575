/** An agent of 0.8.0 makes a backup although its dump has failed, and reports that as a warning. */
import { volumeBackupFailing } from "@aether/core/internal/storage/backup/conditions";
import { findNewest } from "@aether/core/internal/storage/backup/newest";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { expect, it } from "vitest";
import { ask, id, made, report, shown } from "./testing/job-market.ts";
import { blueprint, Shop } from "./testing/shop.ts";

const ofFailedDump = { backup: { ...made.backup, id: "0000dead" }, hookWarning: "a command in a pipe exited with code 1" };

async function withGoodBackup() {
  const shop = new Shop();
  await shop.deploy(blueprint());
  await shop.backUp();
  await shop.pass(1_000);
  const newest = () => findNewest(showCatalog(shop.world, id).backups)?.id;
  return { shop, newest, good: newest() };
}

it("such a job fails, raises an alert and removes no old backup", async () => {
  const { shop } = await withGoodBackup();
  const job = await ask(shop, { kind: "backup" });
  await report(shop, job, { outcome: ofFailedDump });
  expect(shown(shop, job)).toMatchObject({ state: "failed", outcome: { fault: ofFailedDump.hookWarning } });
  expect(volumeBackupFailing.check({}, id, shop.world, shop.clock.now())).not.toBeNull();
  expect(shop.open("verify")).toEqual([]);
});

it("its backup is not the newest, however many jobs follow", async () => {
  const { shop, newest, good } = await withGoodBackup();
  await report(shop, await ask(shop, { kind: "backup" }), { outcome: ofFailedDump });
  for (let jobs = 0; jobs < 15; jobs++)
    await report(shop, await ask(shop, { kind: "backup" }), { outcome: { fault: "no dump" } });
  expect(showCatalog(shop.world, id).backups.at(-1)).toMatchObject({ id: "0000dead", isIncomplete: true });
  expect(newest()).toBe(good);
});

it("the application's backup with such a part is not whole", async () => {
  const { shop } = await withGoodBackup();
  await shop.order("BackUpApplication", "shop");
  await shop.prepare();
  await shop.reportAll(shop.open("backup"), { reached: "captured" });
  await shop.upload(shop.open("backup").filter(({ row }) => row.volume !== id));
  await shop.reportAll(shop.open("backup"), { outcome: ofFailedDump });
  expect(shop.sets().backups.map(({ missing }) => missing)).toEqual([[], [id]]);
});
