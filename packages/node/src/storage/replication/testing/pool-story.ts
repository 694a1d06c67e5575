/** Stories of free space, and of LVM in the groups `thick` and `lean`. They run in the test guest, so they use no test runner. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { refuseIfLow } from "../../../agent/storage/backup/disk-space-guard.ts";
import { LvmDriver } from "../../../agent/storage/drivers/lvm.ts";
import { zfs, ZfsDriver } from "../../../agent/storage/drivers/zfs.ts";
import { StoragePools } from "../../../agent/storage/pools/storage-pools.ts";
import { Launcher } from "../../../agent/workloads/runtime/launcher.ts";
import type { DiskDriver } from "../../../agent/workloads/runtime/runtime.ts";
import { MiB, sh } from "../../../agent/workloads/runtime/testing/in-guest/stage.ts";
import { readAt, writeAt } from "./blocks.ts";
import { id, startPair } from "./pair.ts";
import { asideTimeOf } from "@aether/core/internal/storage/job/limits";

const sizeBytes = 16 * MiB;
const ignore = (): undefined => undefined;
const fill = (device: string, mib: number): string => `dd if=/dev/zero of=${device} bs=1M count=${mib} oflag=direct conv=fsync`;

/** An agent's measurements, with one volume in its view. */
function watch(driver: DiskDriver, name: "zfs" | "lvm") {
  let now = 0;
  const pools = new StoragePools({
    node: "a",
    clock: { now: () => now, after: () => ignore },
    log: { info: ignore, warn: (_event, { why }) => assert.fail(String(why)) },
    driver: async () => driver,
    volumes: () => new Map([[id, { driver: name, wanted: "kept", index: 1, sizeBytes }]]),
    onChange: ignore,
  });
  async function expectCapacity(mib: number): Promise<void> {
    now += 60_000;
    const offered = Number((await pools.offer([`driver:${name}`], 0)).storagePools?.[name]?.capacity) / MiB;
    assert.ok(Math.abs(offered - mib) < 2, `${offered} MiB are offered, and not ${mib}`);
  }
  return { pools, expectCapacity };
}

/** Of a pool of 128 MiB, a tenth is the reserve. Each round leaves 16 MiB to a snapshot. */
async function fillsWithSnapshots(
  driver: DiskDriver,
  name: "zfs" | "lvm",
  sync: string,
  take88MiB: () => Promise<unknown>,
): Promise<void> {
  const { pools, expectCapacity } = watch(driver, name);
  await expectCapacity(115);
  const { path } = await driver.attach(id, sizeBytes, "device");
  const overwrite = (): string => sh(`${fill(path, 16)}; ${sync}`);
  overwrite();
  await expectCapacity(115);
  await driver.takeSnapshot(id, "s");
  overwrite();
  await expectCapacity(99);
  await refuseIfLow(driver, { driver: name });
  assert.equal(pools.faults.length, 0);

  await take88MiB();
  await expectCapacity(11);
  await assert.rejects(refuseIfLow(driver, { driver: name }), /less than its reserve of 12.8 MiB/);
  assert.equal(pools.faults.at(0)?.isLow, true);
  await driver.deleteSnapshot(id, "s");
  sh(sync);
  await expectCapacity(27);
  assert.equal(pools.faults.length, 0);
  for (const volume of [id, "stranger"]) await driver.delete(volume);
}

export async function zfsRoom(): Promise<void> {
  sh("zfs create -o compression=off -o quota=128M tank/room");
  // Writes near a quota are very slow.
  const reserve = () => zfs("create", "-o", "reservation=88M", "tank/room/stranger");
  await fillsWithSnapshots(new ZfsDriver("tank/room"), "zfs", "zpool sync tank; zpool sync tank", reserve);
}

export async function lvmRoom(): Promise<void> {
  sh("lvchange -an lean/pool");
  const thin = new LvmDriver("lean/pool");
  await fillsWithSnapshots(thin, "lvm", ":", async () => sh(fill((await thin.attach("stranger", 88 * MiB, "device")).path, 88)));

  const driver = new LvmDriver("thick");
  const { pools, expectCapacity } = watch(driver, "lvm");
  await expectCapacity(508);
  const { path } = await driver.attach(id, sizeBytes, "device");
  // Aether's own snapshots have room for every block.
  sh(`lvcreate --snapshot -L 4M -n aether.${id}+small --addtag device thick/aether.${id}`);
  writeAt(path, 0, Buffer.alloc(8 * MiB, "live"));
  await expectCapacity(504);
  assert.deepEqual(pools.faults, [{ key: "lvm", name: "the volume group thick", isLow: false, lostSnapshots: [`${id}@small`] }]);
  await assert.rejects(driver.openSnapshot(id, "small"), /has overflowed/);
  sh("vgchange -an thick");
  await assert.rejects(driver.rollBack(id, "small"), /has overflowed/);
  await driver.deleteSnapshot(id, "small");
  assert.equal(readAt((await driver.attach(id, sizeBytes, "device")).path, 0, 4), "live");
  await driver.delete(id);
}

/** The guest has no QEMU, so the machine is stopped. machine-disk.process.test.ts copies the disk of a running one. */
export async function lvmReplica(): Promise<void> {
  const driverOn = (node: string) => new LvmDriver(node === "a" ? "thick" : "lean/pool");
  const diskOn = async (node: string) => (await driverOn(node).attach(id, sizeBytes, "device")).path;
  const { order, copy, wire, close } = await startPair({ driver: "lvm" }, (node) => ({
    dataDir: `/tmp/lvm-${node}`,
    launcher: new Launcher("/tmp"),
    driver: async () => driverOn(node),
    tasks: () => [],
  }));
  const disk = await diskOn("a");
  writeAt(disk, 0, randomBytes(3 * MiB));
  await order();
  await copy();
  writeAt(disk, 9 * MiB, "copied");
  wire.bytes = 0;
  await copy();
  assert.equal(Math.round(wire.bytes / MiB), 1);
  await driverOn("a").takeSnapshot(id, "mine");
  assert.equal((await order({ promoting: true })).b?.unpacked, true);
  sh(`cmp ${disk} ${await diskOn("b")}`);
  const { a } = await order({ primary: "b", replica: "a", promoted: { generation: 1, index: 3 } });
  assert.match(a?.leftovers.join() ?? "", new RegExp(`^thick/aether-aside.${id}\\+[^,+]*$`));
  assert.deepEqual([await driverOn("a").has(id), await driverOn("a").listSnapshots(id)], [false, []]);
  const aside = await driverOn("a").openAside(id, asideTimeOf(a?.leftovers[0] ?? "") ?? "");
  assert.equal(readAt(aside.path, 9 * MiB, 6), "copied");
  await driverOn("b").delete(id);
  await close();
}
