/** Stories of OpenZFS, in the pool `tank`. They run in the test guest, so they use no test runner. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Disk } from "../../../agent/storage/drivers/content.ts";
import { property, zfs, ZfsDriver } from "../../../agent/storage/drivers/zfs.ts";
import { Launcher } from "../../../agent/workloads/runtime/launcher.ts";
import { MiB, sh } from "../../../agent/workloads/runtime/testing/in-guest/stage.ts";
import { readAt, writeAt } from "./blocks.ts";
import { id, startPair } from "./pair.ts";
import { asideTimeOf } from "@aether/core/internal/storage/job/limits";

export async function keepsZvols(): Promise<void> {
  const driver = new ZfsDriver("tank");
  const attach = async (mib = 32) => (await driver.attach("vm", mib * MiB, "device")).path;
  // One partition, of the type Linux, from sector 2,048 on.
  const table = Buffer.from(`0000000083000000000800000008000${"0".repeat(97)}55aa`, "hex");
  writeAt(await attach(), 446, table);
  for (const name of ["one", "two"]) {
    writeAt(await attach(), 9 * MiB, name);
    await driver.takeSnapshot("vm", name);
  }
  writeAt(await attach(), 20 * MiB, "later");
  const clone = await driver.openSnapshot("vm", "one");
  assert.equal(readAt(clone.path, 9 * MiB, 3), "one");
  assert.throws(() => writeAt(clone.path, 0, "x"), /EROFS|EACCES|EPERM/);
  assert.equal(sh("ls /dev | grep '^zd.*p' || :"), "");
  await clone.close();

  for (const name of ["two", "one"]) {
    await driver.rollBack("vm", name);
    const path = await attach();
    assert.deepEqual([readAt(path, 9 * MiB, 3), readAt(path, 20 * MiB, 1)], [name, "\0"]);
    writeAt(path, 20 * MiB, "later");
  }
  sh("zpool sync tank");
  const referenced = Number(await property("referenced", "tank/vm"));
  assert.ok(referenced < 4 * MiB, `a rollback has made the zvol hold ${referenced} bytes`);
  assert.equal(sh(`blockdev --getsize64 ${await attach(48)}`), String(48 * MiB));

  // Without snapshots a restore is a rename, after which the link must lead to the new device.
  for (const name of ["one", "two"]) await driver.deleteSnapshot("vm", name);
  await driver.replace("vm", 48 * MiB, "device", async ({ path }) => writeAt(path, 9 * MiB, "new"));
  assert.equal(readAt(await attach(), 9 * MiB, 3), "new");
  await driver.delete("vm");
  assert.deepEqual(
    (await driver.datasets()).filter((name) => name.startsWith("tank/vm")),
    [],
  );
}

/** Between two datasets of the pool. Those of a zvol are encrypted. */
export async function sendsZfsStreams(type: Disk["type"]): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "aether-zfs-"));
  const parent = `tank/${type}`;
  const driverOn = (node: string) => new ZfsDriver(`${parent}/${node}`);
  const fileOn = async (node: string): Promise<string> => {
    const { path } = await driverOn(node).attach(id, 32 * MiB, type);
    return type === "folder" ? join(path, "file") : path;
  };
  const snapshotsOn = async (node: string) =>
    (await driverOn(node).snapshotsOf(`${parent}/${node}/${id}`)).map(({ name }) => name);
  writeFileSync(join(dir, "key"), randomBytes(32));
  const encryption = ["encryption=on", "keyformat=raw", `keylocation=file://${dir}/key`].flatMap((each) => ["-o", each]);
  await zfs("create", ...(type === "device" ? encryption : []), parent);
  for (const node of ["a", "b"]) await zfs("create", `${parent}/${node}`);
  const { order, copy, wire, close } = await startPair({ driver: "zfs" }, (node) => ({
    dataDir: join(dir, node),
    launcher: new Launcher(dir),
    driver: async () => driverOn(node),
    tasks: () => [],
  }));
  const file = await fileOn("a");
  writeAt(file, MiB, randomBytes(3 * MiB));
  await order();
  await copy();
  assert.ok(wire.bytes > 3 * MiB);

  // A promotion that is given up keeps the copy, so the next stream is incremental, past an operator's snapshot.
  assert.equal((await order({ promoting: true })).b?.unpacked, true);
  assert.deepEqual((await order()).b?.leftovers, []);
  writeAt(file, 0, "copied");
  await driverOn("a").takeSnapshot(id, "mine");
  wire.bytes = 0;
  await copy();
  assert.ok(wire.bytes < MiB, `${wire.bytes} bytes for a small change`);

  writeAt(file, 0, randomBytes(3 * MiB));
  wire.breaksAt = wire.bytes + MiB;
  await assert.rejects(copy(), /broke off/);
  wire.breaksAt = Infinity;
  await order();
  // Between copies the primary holds no snapshot of replication, which would grow while the replica is away.
  assert.deepEqual(await snapshotsOn("a"), ["mine"]);
  await driverOn("a").rollBack(id, "mine");
  assert.equal((await order({ promoting: true })).b?.unpacked, true);
  const { a } = await order({ primary: "b", replica: "a", promoted: { generation: 1, index: 3 } });
  assert.equal(readAt(await fileOn("b"), 0, 6), "copied");
  if (type === "device") assert.equal(await property("volmode", `${parent}/b/${id}`), "dev");
  assert.match(a?.leftovers.join() ?? "", new RegExp(`^${parent}/a/${id}:aside-[^,]*$`));
  assert.equal((await driverOn("a").openAside(id, asideTimeOf(a?.leftovers[0] ?? "") ?? "")).type, type);

  await copy({ from: "b", to: "a" });
  assert.deepEqual(await snapshotsOn("b"), []);
  for (const node of ["a", "b"]) await driverOn(node).delete(id);
  assert.deepEqual(await driverOn("a").datasets(), [`${parent}/a`, a?.leftovers[0]]);
  await close();
}
