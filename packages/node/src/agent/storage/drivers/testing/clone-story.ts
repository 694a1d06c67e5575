/** What linked clones on ZFS must survive. It runs in the test guests, so it uses no test runner. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { whenIdle, type ZfsDriver } from "../zfs.ts";

const bytes = 16 * 2 ** 20;

export async function keepsLinkedClones(driver: ZfsDriver, type: "folder" | "device"): Promise<void> {
  async function fileOf(id: string): Promise<string> {
    const { path } = await driver.attach(id, bytes, type);
    return type === "device" ? path : join(path, "file");
  }
  const write = async (id: string, word: string) => writeFileSync(await fileOf(id), word, { flush: true });
  const read = async (id: string) => readFileSync(await fileOf(id)).toString("latin1", 0, 4);
  const link = (id: string, name: string, clone: string) => driver.linkClone(id, name, clone, () => Promise.resolve());
  const before = await driver.datasets();

  await write("base", "gold");
  await driver.takeSnapshot("base", "gold");
  await link("base", "gold", "one");
  await write("base", "next");
  await driver.takeSnapshot("base", "next");
  await link("base", "next", "two");
  await write("two", "mine");
  await driver.takeSnapshot("two", "mine");
  await link("two", "mine", "three");

  // A machine's clones are zvols, which ZFS does not unmount when it renames their origin. Without zvols, unmounted datasets stand in.
  for (const id of type === "folder" ? ["one", "two", "three"] : []) await whenIdle("unmount", driver.datasetOf(id));
  await driver.rollBack("base", "gold");
  await driver.deleteSnapshot("base", "gold");
  assert.deepEqual(
    (await driver.listSnapshots("base")).map(({ name }) => name),
    ["next"],
  );
  for (const id of ["base", "two"]) await driver.delete(id);
  assert.deepEqual([await driver.has("base"), await driver.has("two")], [false, false]);
  assert.deepEqual([await read("one"), await read("three")], ["gold", "mine"]);
  for (const id of ["one", "three"]) await driver.delete(id);
  assert.deepEqual(await driver.datasets(), before);
}
