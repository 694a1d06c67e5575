/** What befalls the writer's DRBD volume in an emulated site. From `secondCopy` on, each part begins and ends with two current copies. */
import assert from "node:assert/strict";
import type { OperationAnswer } from "@aether/core/internal/maintenance/operation/routes";
import type { SiteStatus } from "@aether/core/internal/sites/status/status";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import type { Box } from "./box.ts";
import type { EmulatedSite } from "./emulated-site.ts";

const id = "writer.0.data";

const showVolume = (site: EmulatedSite) => site.operator.json<VolumeShown>("volume", "show", id);
const showSite = (site: EmulatedSite) => site.operator.json<SiteStatus>("site", "status");
const peersIn = ({ nodes }: SiteStatus) =>
  nodes.flatMap(({ drbd }) => ("unknown" in drbd ? [] : drbd.flatMap(({ peers }) => peers)));

async function boxesOf(site: EmulatedSite): Promise<readonly [primary: Box, secondary: Box]> {
  return (await showVolume(site)).node === "a" ? [site.a, site.b] : [site.b, site.a];
}

const untilCopy = (site: EmulatedSite, { name }: Box, state: string) =>
  site.until(`the copy on ${name} is ${state}`, async () =>
    (await showVolume(site)).copies?.some((copy) => copy.node === name && copy.state === state),
  );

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
  const [[primary, secondary], { starts }] = [await boxesOf(site), site.writes];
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

/** The primary's box dies with the leading member. The other box's member and the witness are a quorum. */
export async function death(site: EmulatedSite): Promise<void> {
  const [[primary, secondary], { starts }, leader] = [await boxesOf(site), site.writes, await site.leader()];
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
