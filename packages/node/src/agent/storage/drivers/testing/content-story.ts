/** What every driver must do with snapshots and restores. It also runs in the test guest, so it uses no test runner. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import type { DiskDriver } from "../../../workloads/runtime/runtime.ts";

const id = "db.0.data";
const bytes = 16 * 2 ** 20;
const textsIn = (folder: string) => readdirSync(folder).map((name) => `${name}=${readFileSync(`${folder}/${name}`, "utf8")}`);

export async function keepsSnapshots(driver: DiskDriver): Promise<void> {
  const attach = async () => (await driver.attach(id, bytes, "folder")).path;
  const names = async () => (await driver.listSnapshots(id)).map(({ name }) => name);
  await assert.rejects(driver.takeSnapshot(id, "early"), /is missing/);
  const folder = await attach();
  for (const name of ["one", "Two.2"]) {
    writeFileSync(`${folder}/file`, name, { flush: true });
    await driver.takeSnapshot(id, name);
  }
  writeFileSync(`${folder}/later`, "x");
  await driver.takeSnapshot(id, "one");
  await assert.rejects(driver.takeSnapshot(id, "../x"), /cannot name a snapshot/);
  await assert.rejects(driver.rollBack(id, "three"), /has no snapshot three/);
  assert.ok((await driver.listSnapshots(id)).every(({ at }) => Math.abs(at - Date.now()) < 600_000));

  const open = await driver.openSnapshot(id, "one");
  assert.deepEqual(textsIn(open.path), ["file=one"]);
  await open.close();
  for (const name of ["Two.2", "one"]) {
    await driver.rollBack(id, name);
    assert.deepEqual(textsIn(await attach()), [`file=${name}`]);
  }

  const restore = (fails: boolean) =>
    driver.replace(id, bytes, "folder", async ({ path }) => {
      assert.deepEqual(readdirSync(path), []);
      writeFileSync(`${path}/restored`, "r");
      if (fails) throw new Error("the backup is damaged");
    });
  await assert.rejects(restore(true), /is damaged/);
  assert.deepEqual(textsIn(await attach()), ["file=one"]);
  await restore(false);
  assert.deepEqual(textsIn(await attach()), ["restored=r"]);
  assert.deepEqual(await names(), ["one", "Two.2"]);

  await driver.openSnapshot(id, "one");
  for (const name of ["one", "one"]) await driver.deleteSnapshot(id, name);
  assert.deepEqual(await names(), ["Two.2"]);
  await driver.delete(id);
  assert.deepEqual([await driver.has(id), await names()], [false, []]);
  await restore(false);
  assert.deepEqual(textsIn(await attach()), ["restored=r"]);
  await driver.delete(id);
}
