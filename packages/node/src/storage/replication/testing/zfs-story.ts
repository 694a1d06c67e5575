/** Replication between two datasets of one pool. It runs in the test guest, so it uses no test runner. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { zfs, ZfsDriver } from "../../../agent/storage/drivers/zfs.ts";
import { Launcher } from "../../../agent/workloads/runtime/launcher.ts";
import { id, startPair } from "./pair.ts";

const MiB = 2 ** 20;

export async function sendsZfsStreams(pool: string): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "aether-zfs-"));
  const driverOn = (node: string) => new ZfsDriver(`${pool}/${node}`);
  const fileOn = async (node: string, name = "file") => join((await driverOn(node).attach(id, 32 * MiB, "folder")).path, name);
  const write = async (node: string, data: string | Buffer, name?: string) =>
    writeFileSync(await fileOn(node, name), data, { flush: true });
  for (const node of ["a", "b"]) await zfs("create", `${pool}/${node}`);
  const { order, copy, wire, close } = await startPair({ driver: "zfs" }, (node) => ({
    dataDir: join(dir, node),
    launcher: new Launcher(dir),
    driver: async () => driverOn(node),
    tasks: () => [],
  }));
  await write("a", randomBytes(3 * MiB), "big");
  await order();
  await copy();
  assert.ok(wire.bytes > 3 * MiB);

  // A promotion that is given up keeps the copy, so the next stream is incremental, past an operator's snapshot.
  assert.equal((await order({ promoting: true })).b?.unpacked, true);
  assert.deepEqual((await order()).b?.leftovers, []);
  await write("a", "copied");
  await driverOn("a").takeSnapshot(id, "mine");
  wire.bytes = 0;
  await copy();
  assert.ok(wire.bytes < MiB, `${wire.bytes} bytes for a small change`);
  assert.equal((await driverOn("a").snapshotsOf(`${pool}/a/${id}`)).length, 2);

  await write("a", randomBytes(3 * MiB));
  wire.breaksAt = wire.bytes + MiB;
  await assert.rejects(copy(), /broke off/);
  wire.breaksAt = Infinity;
  assert.equal((await order({ promoting: true })).b?.unpacked, true);
  const { a } = await order({ primary: "b", replica: "a", promoted: { generation: 1, index: 3 } });
  assert.equal(readFileSync(await fileOn("b"), "utf8"), "copied");
  assert.match(a?.leftovers.join() ?? "", new RegExp(`^${pool}/a/${id}:aside-[^,]*$`));

  await copy({ from: "b", to: "a" });
  for (const node of ["a", "b"]) await driverOn(node).delete(id);
  assert.deepEqual(await driverOn("a").datasets(), [`${pool}/a`, a?.leftovers[0]]);
  await close();
}
