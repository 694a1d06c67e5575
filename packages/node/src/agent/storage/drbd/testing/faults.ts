/** Faults under a writer, with as many copies as the kernel's DRBD keeps: two in 8.4, and three in 9. */
import assert from "node:assert/strict";
import { open, readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { FenceClosed } from "@aether/core/internal/fencing/fence/events";
import type { NodeName } from "@aether/core/internal/migration/vm/testing/migration-bench";
import type { SyncLimits } from "@aether/core/internal/storage/drbd/order";
import { DrbdReader } from "../../../sites/facts/drbd-reader.ts";
import { watchEvents, type DrbdHost } from "../kernel.ts";
import { id, PlayedSite, sh } from "./played-site.ts";

const blockBytes = 4_096;
const blocks = 512;
const recordOf = (number: number): Buffer => Buffer.alloc(blockBytes, `record ${number}\n`);
/** The first block is left to `PlayedNode.write`. */
const offsetOf = (number: number): number => blockBytes * (1 + (number % blocks));

/** Writes numbered records in a ring, until it is stopped or a write fails. */
class Writer {
  acknowledged = 0;
  #isOn = false;
  #running: Promise<unknown> = Promise.resolve();

  /** It first checks what was acknowledged. The record after that may have been written too. */
  async start(path: string): Promise<void> {
    const data = await readFile(path);
    for (let number = this.acknowledged; number > Math.max(0, this.acknowledged - blocks + 1); number--)
      assert.ok(data.subarray(offsetOf(number)).subarray(0, blockBytes).equals(recordOf(number)), `record ${number} is lost`);
    this.#isOn = true;
    this.#running = this.#write(path).catch(console.log);
  }

  async stop(): Promise<void> {
    this.#isOn = false;
    await this.#running;
  }

  async #write(path: string): Promise<void> {
    await using file = await open(path, "r+");
    while (this.#isOn) {
      await file.write(recordOf(this.acknowledged + 1), 0, blockBytes, offsetOf(this.acknowledged + 1));
      await file.datasync();
      this.acknowledged++;
      await sleep(200);
    }
  }
}

async function begin(host: DrbdHost, network: number, limits?: SyncLimits) {
  const site = new PlayedSite(host, network);
  const writer = new Writer();
  const peers: readonly NodeName[] = site.primary.device.major < 9 ? ["a3"] : ["a2", "a3"];
  function writesGoOn(): Promise<void> {
    const before = writer.acknowledged;
    return site.until("the writer writes", () => writer.acknowledged > before + 2);
  }
  async function expectSameData(): Promise<void> {
    await site.untilWhole();
    await writesGoOn();
    await writer.stop();
    for (const name of ["a1", ...peers] as const) assert.equal(await site.hosts[name].sum(), await site.primary.sum(), name);
    await writer.start(await site.primary.path());
  }
  await site.primary.start();
  await writer.start(await site.primary.path());
  await site.replicate(peers, limits);
  await expectSameData();
  return { site, writer, peers, writesGoOn, expectSameData };
}

export async function secondaries(host: DrbdHost): Promise<void> {
  const { site, writer, peers, writesGoOn, expectSameData } = await begin(host, 2);
  const { a1, a3 } = site.hosts;
  const ask = (type: string) => site.until(type, () => !("rejected" in site.try({ type, id, node: "a3" })));
  const dialsA3 = async () => (await sh(`drbdsetup show ${a1.resource}`)).includes(`${a3.address}:`);
  const observer = new DrbdReader("/", () => undefined);
  const observePeers = async () => (await observer.read()).devices.flatMap((device) => device.peers);
  const healthy = (await observePeers()).filter(({ replication, disk }) => `${replication} ${disk}` === "Established UpToDate");
  assert.equal(healthy.length, peers.length * (peers.length + 1));

  await a3.setCable(false);
  await site.until("a3 is outdated", () => site.stateOf("a3") === "outdated");
  await writesGoOn();
  await site.until("the others are current", () => peers.every((name) => name === "a3" || site.stateOf(name) === "current"));
  assert.match(site.migrate(), peers.length > 1 ? /three copies/ : /no current copy/);

  await site.until("a3 has noticed", async () => (await a3.device.read())?.connections.every((each) => !each.isConnected));
  site.stopAgent("a3");
  await a3.setRole("primary", true);
  await a3.write("rogue");
  await a3.setRole("secondary");
  const rogue = await a3.sum();
  site.off.delete("a3");
  await site.until("its agent is back", () => a3.followers.of(id).report);
  await a3.setCable(true);
  await site.until("a3 has diverged", () => site.stateOf("a3") === "diverged");
  await site.until("nobody dials it", async () => (await a1.device.read())?.connections.length === peers.length - 1);
  await writesGoOn();
  assert.deepEqual([site.stateOf("a3"), await a3.sum(), (await a1.read()).includes("rogue")], ["diverged", rogue, false]);
  assert.ok((await observePeers()).some(({ splitBrain }) => splitBrain));
  await ask("ResyncVolumeCopy");
  await expectSameData();

  site.stopAgent("a3");
  await a3.setCable(false);
  a3.address += "0";
  site.announce("a3");
  site.reviewVolume();
  site.hasLeader = false;
  await site.until("the primary dials it", dialsA3);
  const { acknowledged } = writer;
  await sleep(2_000);
  assert.deepEqual([await a1.isFrozen(), writer.acknowledged], [true, acknowledged]);
  site.hasLeader = true;
  await writesGoOn();
  site.off.delete("a3");
  await expectSameData();

  await ask("RemoveVolumeCopy");
  await site.until("a3 has no copy", () => site.stateOf("a3") === undefined);
  await writesGoOn();
  await site.until("DRBD has forgotten it", async () => !(await dialsA3()));
  if (peers.length > 1) await site.untilWhole();
  await site.replicate(["a3"]);
  await expectSameData();
}

export async function failover(host: DrbdHost): Promise<void> {
  // An emulated write takes longer than this limit, so the upgrade must rest.
  let hasRested = false;
  watchEvents((event) => (hasRested ||= event?.fields.get("resync-suspended")?.includes("user") === true));
  const limits = { bytesPerSecond: 2 ** 20, maxLatencyMs: 1 };
  const { site, writer, peers, writesGoOn, expectSameData } = await begin(host, 3, limits);
  assert.ok(hasRested, "the copy has never rested");
  const { a1, a2, a3 } = site.hosts;

  site.stopAgent("a1");
  site.hasLeader = false;
  if (peers.length > 1) {
    // DRBD 9 outdates a2 by itself, through a3. The log does not learn of it before the primary is lost.
    await a1.setCable(false, a2);
    await site.until("DRBD has outdated a2", async () => (await a2.device.read())?.disk === "outdated");
    await writesGoOn();
    assert.equal(site.stateOf("a2"), "current");
  }
  await a1.setCable(false);
  await site.until("the primary freezes", a1.isFrozen);
  // A fence ends the instance, so nobody hears how the write ends that is under way.
  const { acknowledged } = writer;
  const stopping = writer.stop();
  const held = assert.rejects(a1.write("held"), /Input\/output error/);
  site.hasLeader = true;
  await site.until("a3 has noticed", async () => (await a3.device.read())?.connections.every((each) => !each.isPeerPrimary));
  assert.deepEqual([site.row.node, writer.acknowledged], ["a1", acknowledged]);
  site.fence("a1");
  await site.until("another copy is promoted", () => site.row.node !== "a1" && site.primary.isOpen);
  await site.primary.write("promoted");

  site.apply([FenceClosed.of("a1", { why: "returned" })]);
  site.contact("a1", "reachable");
  site.off.delete("a1");
  await site.until("the former primary is demoted", async () => !(await a1.isPrimary()));
  await Promise.all([held, stopping]);
  writer.acknowledged = acknowledged;
  await writer.start(await site.primary.path());
  await a1.setCable(true);
  if (peers.length > 1) await a1.setCable(true, a2);
  await expectSameData();
  assert.equal(await site.primary.read(), "promoted");
}
