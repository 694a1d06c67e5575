/** What changes the disk below DRBD, and so is allowed only with one copy: restores, and migrations of the writer's volume. */
import assert from "node:assert/strict";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { boxesOf, id, showVolume } from "./drbd-story.ts";
import type { EmulatedSite } from "./emulated-site.ts";

/** The counts of acknowledged records before and after a backup or a snapshot. */
type Moment = readonly [least: number, most: number];

const backups = new WeakMap<EmulatedSite, Moment>();
const migration = ["volume", "migrate", id, "--keep-source", "0s"];

/** The writer goes on afterwards, so a restore must lose records. */
async function capture(site: EmulatedSite, ...command: readonly string[]): Promise<Moment> {
  const least = site.writes.acknowledged;
  await site.aether(...command);
  const most = site.writes.acknowledged + 1;
  await site.writesGoOn();
  return [least, most];
}

async function returnTo(site: EmulatedSite, [least, most]: Moment, ...flags: readonly string[]): Promise<void> {
  const { writes } = site;
  const { starts } = site.writes;
  await site.aether("volume", "restore", id, "--yes", ...flags);
  await site.until("the writer starts again", () => writes.starts > starts);
  const losses = writes.losses.splice(0);
  const found = Number(/^found (\d+) of \d+$/.exec(losses.join())?.[1]);
  assert.ok(found >= least && found <= most, `the writer tells [${losses.join()}], and should find ${least} to ${most}`);
  writes.acknowledged = found;
  await site.writesGoOn();
}

/** The backup is made while the volume has two copies. It stays in a folder of the primary. */
export async function restore(site: EmulatedSite): Promise<void> {
  const [primary, secondary] = await boxesOf(site);
  const { folder } = site.operator;
  const file = join(folder, "writer.toml");
  const password = join(folder, "password");
  writeFileSync(password, "of-the-backups");
  appendFileSync(file, '[backup]\nrepository = "/data/backups"\npassword = "${secrets:backup}"\n');
  await primary.run("mkdir /data/backups");
  await site.aether("secret", "set", "backup", `@${password}`);
  await site.aether("run", file, "--detach");
  const backup = await capture(site, "volume", "backup", "create", id);
  backups.set(site, backup);
  assert.match((await site.operator.run("volume", "restore", id, "--yes")).stderr, /is restored only while it has one copy/);
  assert.match((await site.operator.run(...migration, "--driver", "lvm")).stderr, /has synchronous copies/);
  // It is refused while an emulated agent is late with its heartbeats.
  await site.until("the removal is ordered", () => site.aether("volume", "remove", id, "--copy", secondary.name, "--yes"));
  await returnTo(site, backup);
  // With the replaced data in it, the source of the next migration would keep its copy for a day.
  const listed = await site.aether("volume", "backup", "list", id);
  for (const kept of listed.match(/before-restore-\w{8}/g) ?? [])
    await site.aether("volume", "remove", id, "--snapshot", kept, "--yes");
}

export async function migrate(site: EmulatedSite): Promise<void> {
  const [first, other] = await boxesOf(site);
  for (const [driver, box] of [["lvm", first] as const, ["drbd", other] as const]) {
    const { starts } = site.writes;
    await site.aether(...migration, "--driver", driver, "--to", box.name);
    await site.until("the writer starts again", () => site.writes.starts > starts);
    await site.writesGoOn();
    await site.until("the old data is deleted", async () => (await showVolume(site)).spareCopy === undefined);
    const shown = await showVolume(site);
    assert.deepEqual([shown.driver, shown.node], [driver, box.name]);
    assert.doesNotMatch(await first.run("drbdsetup events2 --now; ls /dev/data || :"), /aether.drbd|resource/);
  }
  assert.match(await other.run("cat /proc/mounts"), /^\/dev\/drbd\d+ /m);
}

/** On the box that has the repository. */
export async function restoreElsewhere(site: EmulatedSite): Promise<void> {
  const [former, next] = await boxesOf(site);
  await returnTo(site, backups.get(site) ?? assert.fail("there is no backup"), "--node", next.name);
  assert.equal((await showVolume(site)).node, next.name);
  await site.until("the former box has set its data aside", async () =>
    (await showVolume(site)).leftovers.some(({ node, folders }) => node === former.name && folders?.length === 1),
  );
  assert.doesNotMatch(await former.run("drbdsetup events2 --now"), /resource/);
}

export async function rollBack(site: EmulatedSite): Promise<void> {
  await returnTo(site, await capture(site, "volume", "snapshot", "create", id, "--name", "then"), "--snapshot", "then");
}
