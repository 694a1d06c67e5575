/** `node stories.mjs NAME` in the test guest. guest.process.test.ts says what each story shows. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { emptyView } from "../../../link/view.ts";
import { LvmDriver } from "../../drivers/lvm.ts";
import { metadataLine } from "../command-lines.ts";
import { DrbdDriver } from "../driver.ts";
import { KernelDevice } from "../kernel-device.ts";
import { openDrbd, readEvents } from "../kernel.ts";

// The bundle of `ws` needs it.
globalThis.require = createRequire(import.meta.url);
const { portsOf, sh } = await import("./played-site.ts");

Object.assign(process.env, { AETHER_LVM: "a1", AETHER_DRBD: "127.0.0.1", AETHER_DRBD_SECRET: "of-the-test-guest" });
const host = await openDrbd();
const dataDir = "/tmp/agent";
const bytes = 8 * 2 ** 20;
const newDriver = () => new DrbdDriver(portsOf("a1"), dataDir, host);
const deviceOf = (id: string) => new KernelDevice({ host, dataDir, lvm: new LvmDriver(), orderOf: () => undefined }, id);
const emptying = { do: "prepare", sizeBytes: bytes, type: "folder", trial: undefined } as const;

async function incomplete(): Promise<void> {
  const driver = newDriver();
  const id = "half.0.data";
  const file = async () => `${(await driver.attach(id, bytes, "folder")).path}/file`;
  writeFileSync(await file(), "whole");
  await driver.takeSnapshot(id, "good");
  await deviceOf(id).perform(emptying);
  await assert.rejects(driver.rollBack(id, "none"), /has no snapshot/);
  await assert.rejects(file(), /calls this copy of half.0.data inconsistent/);
  await driver.rollBack(id, "good");
  assert.equal(readFileSync(await file(), "utf8"), "whole");
  await deviceOf(id).release();
  const otherFormat = metadataLine(
    { major: deviceOf(id).major < 9 ? 9 : 8, name: id, minor: 999 },
    `/dev/a1/aether.drbdmd_${id}`,
    "create-md",
  );
  await sh(`blkdiscard -f -z /dev/a1/aether.drbdmd_${id}; drbdmeta ${otherFormat.join(" ")}`);
  await assert.rejects(file(), /cannot read the volume's metadata; if another version made it, load that module/);
  await driver.setAside(id, "1");
  assert.deepEqual([await driver.has(id), await driver.listAside(id)], [false, [`a1/aether-aside.drbd_${id}+1`]]);
}

async function strays(): Promise<void> {
  const driver = newDriver();
  const kept = "kept.0.data";
  const stray = "stray.0.data";
  const own = { address: "127.0.0.1", slot: 0 };
  const peer = { address: "127.0.0.2", slot: 1 };
  const settings = { port: 17_999, own, peers: [peer], allowsTwoPrimaries: false, bytesPerSecond: bytes };
  const isUp = async (id: string) => (await readEvents(`aether-${id}`)).length > 1;
  const device = deviceOf(stray);
  await driver.attach(kept, bytes, "device");
  for (const action of [emptying, { do: "attach", slot: 0 }, { do: "connect", slot: 1, settings }] as const)
    await device.perform(action);
  const things = { [`volume/${kept}`]: { wanted: "kept", index: 1, driver: "drbd", sizeBytes: bytes } };
  driver.obey({ view: { ...emptyView, things }, settled: true });
  while (await isUp(stray)) await sleep(500);
  assert.deepEqual([await isUp(kept), await driver.has(stray)], [true, true]);
  assert.doesNotMatch(await sh("ss -ltn"), /:17999/);
}

async function undo(): Promise<void> {
  const { undoesRestore } = await import("../../backup/testing/undo-story.ts");
  await undoesRestore(newDriver(), "drbd", "folder");
}

const stories = {
  twoPrimaries: async () => (await import("./two-primaries.ts")).twoPrimaries(host),
  secondaries: async () => (await import("./faults.ts")).secondaries(host),
  failover: async () => (await import("./faults.ts")).failover(host),
  incomplete,
  strays,
  undo,
};
export type DrbdStory = keyof typeof stories;

await stories[process.argv[2] as DrbdStory]();
process.exit(0);
