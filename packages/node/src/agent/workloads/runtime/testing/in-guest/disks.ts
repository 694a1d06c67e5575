import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { LvmDriver } from "../../../../storage/drivers/lvm.ts";
import { keepsLinkedClones } from "../../../../storage/drivers/testing/clone-story.ts";
import { ZfsDriver } from "../../../../storage/drivers/zfs.ts";
import type { DiskDriver } from "../../runtime.ts";
import { MiB, sh, untilMatch } from "./stage.ts";

const id = "web.0.data";

/** `reboot` leaves the volume as a boot would. */
async function keepsFolder(driver: DiskDriver, reboot: string): Promise<void> {
  assert.equal(await driver.probe(), null);
  const { path } = await driver.attach(id, 8 * MiB, "folder");
  assert.deepEqual(readdirSync(path), []);
  const fill = () => sh(`for n in 1 2 3; do dd if=/dev/zero of=${path}/$n bs=5M count=1 conv=fsync; done`);
  sh(`echo kept >${path}/file`);
  assert.throws(fill, /No space left|quota exceeded/);
  sh(reboot);
  assert.equal(await driver.has(id), true);
  assert.deepEqual(await driver.attach(id, 40 * MiB, "device"), { type: "folder", path });
  assert.equal(readFileSync(`${path}/file`, "utf8"), "kept\n");
  fill();
  await driver.delete(id);
  await driver.delete(id);
  assert.equal(await driver.has(id), false);
}

export async function lvm(): Promise<void> {
  assert.match((await new LvmDriver("pool").probe()) ?? "", /"pool" not found/);
  sh(`truncate -s 128M /tmp/lvm; vgcreate pool $(losetup --find --show /tmp/lvm); lvcreate -L 4M -n aether_${id} pool`);
  const driver = new LvmDriver("pool");
  await keepsFolder(driver, "umount /run/aether-lvm/pool/*; vgchange -an pool");
  for (const bytes of [8 * MiB, 16 * MiB]) {
    const { path } = await driver.attach(id, bytes - 1, "device");
    sh(`cmp -n ${bytes} ${path} /dev/zero`);
  }
  await assert.rejects(driver.attach(id, MiB, "folder"), /cannot be a folder/);

  sh("lvcreate --config 'global/thin_check_executable=\"\"' --thin -L 16M pool/thin");
  const thin = await new LvmDriver("pool/thin").attach("big.0.data", 1_024 * MiB, "device");
  assert.equal(sh(`blockdev --getsize64 ${thin.path}`), String(1_024 * MiB));
}

export async function zfs(): Promise<void> {
  sh("mkdir -p /var/lock /run/lock; zfs-fuse --no-kstat-mount --pidfile /run/zfs.pid >/dev/null 2>&1; truncate -s 256M /tmp/zfs");
  await untilMatch(() => sh("zpool list || :"), /no pools/);
  assert.match((await new ZfsDriver("tank").probe()) ?? "", /does not exist/);
  await assert.rejects(new ZfsDriver("tank").delete(id));
  sh("zpool create tank /tmp/zfs");
  await keepsFolder(new ZfsDriver("tank"), `zfs snapshot tank/${id}@old; zfs unmount tank/${id}`);
  await keepsLinkedClones(new ZfsDriver("tank"), "folder");
}
