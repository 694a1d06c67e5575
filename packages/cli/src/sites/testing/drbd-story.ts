/** What befalls the writer's DRBD volume in an emulated site. From `secondCopy` on, each part begins and ends with two current copies. */
import assert from "node:assert/strict";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import type { SiteStatus } from "@aether/core/internal/sites/status/status";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { Box } from "./box.ts";
import type { EmulatedSite } from "./emulated-site.ts";

export const id = "writer.0.data";
/** Each box has one resource, which gets the agent's first minor. */
const minor = 1_000;

export const showVolume = (site: EmulatedSite) => site.operator.json<VolumeShown>("volume", "show", id);
const showSite = (site: EmulatedSite) => site.operator.json<SiteStatus>("site", "status");
const peersIn = ({ nodes }: SiteStatus) =>
  nodes.flatMap(({ drbd }) => ("unknown" in drbd ? [] : drbd.flatMap(({ peers }) => peers)));

export async function boxesOf(site: EmulatedSite): Promise<readonly [primary: Box, secondary: Box]> {
  return (await showVolume(site)).node === "a" ? [site.hostA, site.hostB] : [site.hostB, site.hostA];
}

const untilCopy = (site: EmulatedSite, { name }: Box, state: string) =>
  site.until(`the copy on ${name} is ${state}`, async () =>
    (await showVolume(site)).copies?.some((copy) => copy.node === name && copy.state === state),
  );

const untilAlert = (site: EmulatedSite, name: string) =>
  site.until(`the alert ${name} fires`, async () => (await site.aether("alert", "list")).includes(name));

async function setCables(site: EmulatedSite, arePlugged: boolean): Promise<void> {
  for (const cable of [1, 2] as const) await site.setCable(cable, arePlugged);
}

async function untilWhole(site: EmulatedSite, secondary: Box): Promise<void> {
  await untilCopy(site, secondary, "current");
  await site.until("the site is healthy", async () => (await showSite(site)).phase === "multi-node");
  await site.writesGoOn();
}

/** Kills the leader and starts it again. */
async function replaceLeader(site: EmulatedSite): Promise<void> {
  await site.operator.killMember(await site.leader());
  await site.aether("cluster", "start");
}

export async function oneCopy(site: EmulatedSite): Promise<void> {
  await site.startWriter();
  await site.until("the site has one copy", async () => (await showSite(site)).phase === "single-node");
}

/** The copy is slow, so that each kill meets its step. */
export async function secondCopy(site: EmulatedSite): Promise<void> {
  const [primary, secondary] = await boxesOf(site);
  const { starts } = site.writes;
  const words = ["site", "replicate", "--bandwidth", "1MiB", "--max-latency", "10s"];
  const { digest } = await site.operator.json<{ digest: string }>(...words, "--dry-run");
  await site.addSecondPerson();
  const { id: operation, state } = await site.operator.json<OperationAnswer>(...words, "--digest", digest);
  assert.equal(state, "unapproved");
  await site.asSecondPerson("operation", "approve", operation, digest, "--detach");
  const show = () => site.operator.json<OperationAnswer>("operation", "show", operation);
  const steps = ["snapshot", "add", "sync", "verify", "switch"];
  const reach = (step: string) =>
    site.until(`the step ${step}`, async () => {
      const { targets, endedAt } = await show();
      return endedAt !== null || steps.indexOf(targets[0]?.step ?? "") >= steps.indexOf(step);
    });
  const restartAgent = (box: Box) => box.killAgent().then(() => box.startAgent());
  await reach("add").then(() => restartAgent(secondary));
  await reach("sync").then(() => replaceLeader(site));
  await reach("verify").then(() => restartAgent(primary));
  await site.until("the upgrade ends", async () => (await show()).endedAt !== null);
  assert.equal((await show()).state, "completed", await site.aether("operation", "show", operation));
  await untilWhole(site, secondary);
  assert.deepEqual(
    peersIn(await showSite(site)).map(({ protocol, disk }) => `${protocol} ${disk}`),
    ["C UpToDate", "C UpToDate"],
  );
  assert.equal(site.writes.starts, starts);
}

/** Without its agent the primary cannot learn that the log has outdated the peer, so it must hold the writes. */
export async function pulledCables(site: EmulatedSite): Promise<void> {
  const [primary, secondary] = await boxesOf(site);
  await primary.killAgent();
  await setCables(site, false);
  await site.until("DRBD freezes", async () => (await primary.run("drbdsetup events2 --now")).includes("suspended:fencing"));
  const frozenAt = site.writes.acknowledged;
  await primary.run("sleep 3");
  assert.equal(site.writes.acknowledged, frozenAt);
  await primary.startAgent();
  await site.writesGoOn();
  assert.equal((await showVolume(site)).copies?.[1]?.state, "outdated");
  await setCables(site, true);
  await untilWhole(site, secondary);
}

/** Somebody promotes the cut-off secondary by hand. */
export async function splitBrain(site: EmulatedSite): Promise<void> {
  const [, secondary] = await boxesOf(site);
  await setCables(site, false);
  await untilCopy(site, secondary, "outdated");
  await site.writesGoOn();
  await site.until("it is cut off", async () => (await secondary.run("cat /proc/drbd")).includes("cs:WFConnection"));
  await secondary.run(`
    kill -STOP $(cat agent.pid)
    drbdsetup primary ${minor} --force
    dd if=/dev/urandom of=/dev/drbd${minor} bs=4096 seek=4000 count=1 conv=fsync
    drbdsetup secondary ${minor}
    kill -CONT $(cat agent.pid)`);
  await setCables(site, true);
  await untilCopy(site, secondary, "diverged");
  await untilAlert(site, "drbd-split-brain");
  await site.until("the site shows it", async () => (await showSite(site)).flags.splitBrain);
  await site.writesGoOn();
  assert.match(await site.aether("volume", "show", id), /diverged.*aether volume resync/);
  await resync(site, secondary);
}

/** A block changes below DRBD, and somebody runs a verification by hand. */
export async function rottenBlock(site: EmulatedSite): Promise<void> {
  const [primary, secondary] = await boxesOf(site);
  const block = `/dev/data/aether.drbd_${id} bs=4096 count=1`;
  await secondary.run(`dd if=/dev/urandom of=${block} seek=4001 conv=fsync`);
  await primary.run(`drbdsetup verify ${minor} --start=0`);
  await untilAlert(site, "drbd-out-of-sync");
  await untilCopy(site, secondary, "outdated");
  await resync(site, secondary);
  const sumOn = (box: Box) => box.run(`dd if=${block} skip=4001 iflag=direct status=none | md5sum`);
  assert.equal(await sumOn(secondary), await sumOn(primary));
}

async function resync(site: EmulatedSite, secondary: Box): Promise<void> {
  // It is refused while an emulated agent is late with its heartbeats.
  await site.until("the resync is ordered", () => site.aether("volume", "resync", id, secondary.name, "--yes"));
  await untilWhole(site, secondary);
}

/** The other copy is behind when the drain begins. */
export async function drain(site: EmulatedSite): Promise<void> {
  const [primary, secondary] = await boxesOf(site);
  const { starts } = site.writes;
  await setCables(site, false);
  await untilCopy(site, secondary, "outdated");
  await site.aether("node", "drain", primary.name, "--yes", "--detach");
  await site.until("the drain waits", async () => /only current copy/.test(await site.aether("node", "show", primary.name)));
  await site.writesGoOn();
  await setCables(site, true);
  await site.aether("node", "drain", primary.name, "--yes", "--timeout", "10m");
  assert.equal((await showVolume(site)).node, secondary.name);
  await site.until("the writer starts again", () => site.writes.starts > starts);
  await site.aether("node", "undrain", primary.name);
  await untilWhole(site, primary);
}

/** The primary's box dies with the leading member. The other box's member and the witness are a quorum. */
export async function death(site: EmulatedSite): Promise<void> {
  const [primary, secondary] = await boxesOf(site);
  const { starts } = site.writes;
  const leader = await site.leader();
  await Promise.all([primary.powerOff(), site.operator.killMember(leader)]);
  await site.until("the box is lost", async () => /\blost\b/.test(await site.aether("node", "show", primary.name)));
  assert.equal((await showVolume(site)).node, primary.name);
  assert.match(await secondary.run("cat /proc/drbd"), /ro:Secondary\/Unknown/);
  await site.aether("fence", "confirm", primary.name, "--reason", "unplugged");
  await site.until("the writer starts again", () => site.writes.starts > starts);
  await site.writesGoOn();
  assert.equal((await showVolume(site)).node, secondary.name);
  await Promise.all([primary.powerOn().then(() => primary.startAgent()), site.aether("cluster", "start")]);
  await untilCopy(site, primary, "current");
  await site.writesGoOn();
}
