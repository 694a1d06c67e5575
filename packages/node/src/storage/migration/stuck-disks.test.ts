/** A cloud disk whose vendor or node does not do its part says so, and leaves a way on. */
import { agents } from "@aether/core/internal/cluster/agent/state";
import { tokenIdOf } from "@aether/core/internal/cluster/agent-protocol/token";
import { AgentJoined } from "@aether/core/internal/cluster/agent/events";
import { InstanceGone } from "@aether/core/internal/cluster/cloud-instance/events";
import { abandonedByRecovery } from "@aether/core/internal/cluster/cloud-instance/state";
import { fenceLostMember } from "@aether/core/internal/cluster/cluster/recover-in-place";
import { cloudDiskUnused } from "@aether/core/internal/storage/cloud-disk/conditions";
import { CloudDiskLost } from "@aether/core/internal/storage/cloud-disk/events";
import { locationOfDisk } from "@aether/core/internal/storage/cloud-disk/order";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { VolumeBound, VolumeRebound, VolumeUsed } from "@aether/core/internal/storage/volume/events";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { ask, id, policy, report, restore } from "../jobs/testing/job-market.ts";
import { CloudSite, data, withDatabase } from "./testing/cloud-site.ts";

const blueprint = '[[services]]\nname = "db"\ncommand = ["run"]\ncpu = 0.1\nvolumes = [{ name = "data", path = "data" }]\n';
const quotaFault = "CreateVolume: the quota is used up";

/** The site's vendor acts only in `work`. */
async function withRefusedDisk(): Promise<CloudSite> {
  const c = await CloudSite.open();
  c.box("a1").reports = { phase: "starting", message: "it waits for the cloud disk: it is not attached to this node yet" };
  await c.deploy(blueprint);
  c.must("RecordCloudDiskFault", c.diskOf().id, { fault: quotaFault }, memberOf("n1"));
  return c;
}

it("a deployment whose disk the vendor refuses says so while it waits, and when it fails", async () => {
  const c = await withRefusedDisk();
  const deployment = c.events("DeploymentRequested")[0]!.id;
  expect(JSON.stringify(c.deployment(deployment))).toContain(quotaFault);
  expect(c.show("db").instances[0]?.message).toContain(quotaFault);
  await c.pass(900_000);
  expect(c.deployment(deployment)).toMatchObject({ state: "rolled-back", reason: expect.stringContaining(quotaFault) });
});

it("a volume whose disk the vendor never makes can be removed", async () => {
  const c = await CloudSite.open();
  c.box("a1").reports = { phase: "starting" };
  await c.run("db", {}, { volumes: [{ ...data, sizeBytes: 100_000 * GiB }] });
  await c.order("RemoveWorkload", "db", { purge: true, volumes: true });
  await c.pass();
  expect([c.world.count(volumes), c.disks.map(({ row }) => row.state)]).toEqual([0, ["deleting"]]);
});

it("a volume that was never used can be removed when its disk is lost", async () => {
  const c = await CloudSite.open();
  await c.order("CreateVolume", "scratch", { sizeBytes: GiB, node: "a1" });
  await c.work();
  c.apply([CloudDiskLost.of(c.diskOf("scratch").id, {})]);
  await c.order("DeleteVolume", "scratch");
  await c.work();
  expect([c.world.count(volumes), c.disks]).toEqual([0, []]);
});

it.each([true, false])("no instance is placed for a restored volume whose disk does not exist (used: %s)", async (isUsed) => {
  const c = await CloudSite.open();
  c.apply([
    VolumeBound.of(id, { node: "a1", driver: "folder", sizeBytes: data.sizeBytes, tenant: null }),
    VolumeRebound.of(id, { storage: { driver: "cloud", location: locationOfDisk("disk-0001") } }),
    ...(isUsed ? [VolumeUsed.of(id, {})] : []),
  ]);
  await withDatabase({}, {}, c);
  expect([c.where("db"), c.why("db")?.join()]).toEqual([[], expect.stringContaining("is gone")]);
});

it("a disk leaves a machine whose agent has left, although the machine lives on", async () => {
  const c = await withDatabase();
  await c.drain("a1", { keepVolumes: true });
  const obey = () => c.reportAgent("a1", { level: 9, obeys: c.world.get(agents, "a1")!.row.since.index });
  obey();
  await c.order("ShutDownAgent", "a1");
  obey();
  expect(c.world.get(agents, "a1")?.row.vacated).toBe(true);
  c.box("a1").silent = true;
  c.add("near", "zone-a");
  await c.work();
  expect(c.where("db")).toEqual(["near running"]);
});

it.each(["deleted", "retired"] as const)("a disk leaves a machine that a recovery has %s", async (end) => {
  const c = await withDatabase();
  c.box("a1").silent = true;
  c.apply([
    InstanceGone.of("a1", { attempt: 1, how: abandonedByRecovery, fruitless: 0 }),
    ...fenceLostMember(c.world, { node: "a1", end }),
  ]);
  await c.work();
  while (c.reviewFence("a1"));
  c.add("near", "zone-a");
  await c.work();
  expect([c.where("db"), c.diskOf().row.attachment?.node]).toEqual([["near running"], "near"]);
});

/** As when a member's agent is revoked and joins again. The token is what ties this site's agents to their machines. */
async function withRejoinedAgent(): Promise<CloudSite> {
  const c = await withDatabase();
  await c.order("StopWorkload", "db");
  const { token, profile } = c.world.get(agents, "a1")!.row;
  c.apply([AgentJoined.of("a1", { key: "7".repeat(64), token: tokenIdOf(token!), profile, address: "192.0.2.7" })]);
  c.reportAgent("a1", { level: 9 });
  c.add("near", "zone-a");
  await c.work();
  return c;
}

it("an agent that joins again on the same machine releases the disks of the last one", async () => {
  const c = await withRejoinedAgent();
  await c.drain();
  expect([c.diskOf().row.attachment?.node, c.isEvacuating()]).toEqual(["near", false]);
});

it("the fence of an agent that has joined again on the same machine frees the disks of the last one", async () => {
  const c = await withRejoinedAgent();
  await c.contact("a1", "lost");
  expect(c.reviewFence("a1")).toBe(true);
  await c.switchOff("a1");
  expect(c.diskOf().row.attachment?.node).toBe("near");
});

it("a volume whose disk cannot be mounted is restored onto a new disk at another node", async () => {
  const c = await withDatabase({ backup: policy });
  c.add("near", "zone-a");
  const broken = c.diskOf();
  c.receipt("a1", "ReportCloudDisk", broken.id, {
    round: broken.row.attachment?.round,
    state: "waiting",
    fault: "bad superblock",
  });
  const job = await ask(c, { ...restore, node: "near" });
  expect(c.world.get(volumeJobs, job)?.row.order?.node).toBe("near");
  await c.work();
  await report(c, job, { staged: true });
  await report(c, job, { outcome: {} });
  await c.work();
  expect([c.where("db"), c.diskOf().id === broken.id]).toEqual([["near running"], false]);
});

it("a disk without volumes that no node has mounted is not said to hold files", async () => {
  const c = await withDatabase({ backup: policy });
  const old = c.diskOf().id;
  c.add("far", "zone-b");
  await c.deleteMachine("a1");
  const job = await ask(c, restore);
  await c.work();
  await report(c, job, { staged: true });
  await report(c, job, { outcome: {} });
  await c.work();
  const { row } = c.disks.find((disk) => disk.id === old)!;
  expect(cloudDiskUnused.check(row, old, c.world, 0)).toMatchObject({
    summary: expect.stringContaining("may hold files"),
    next: { when: expect.stringContaining(`delete vol-${old} at the vendor`) },
  });
});

it("a blueprint that adds a standby to a database on a cloud disk is told what to do first", async () => {
  const c = await CloudSite.open();
  await c.deploy(blueprint);
  await c.work();
  expect(c.try(c.command(`${blueprint}failover = "5m"\n`))).toMatchObject({
    rejection: { hint: expect.stringContaining("aether volume migrate shop/db.0.data --driver folder") },
  });
});

it("a tenant's quota counts a new volume that gets a cloud disk", async () => {
  const c = await CloudSite.open();
  await c.order("SetTenant", "acme", { tenant: { vlan: null, quota: { diskBytes: 5 * GiB } } });
  await withDatabase({ tenant: "acme" }, { volumes: [{ ...data, sizeBytes: 400 * GiB }] }, c);
  expect([c.disks, c.why("db")?.join()]).toEqual([[], expect.stringContaining("disk-quota")]);
});
