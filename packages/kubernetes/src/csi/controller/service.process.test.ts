/** The controller over gRPC, with a tenant's credentials for a real cluster. worker.0 is a real guest; spare.0 is stopped. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { serialOf } from "@aether/core/internal/workloads/placement/machine-record";
import { canRunGuests } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { Driver, MiB, mounted, rawBlock } from "../testing/driver.ts";
import { TenantCluster } from "../testing/tenant-cluster.ts";

interface Volume {
  readonly volumeId: string;
  readonly capacityBytes: number;
  readonly accessibleTopology?: readonly object[];
}
interface Snapshot {
  readonly snapshotId: string;
  readonly sizeBytes: number;
}
interface Page<Entry> {
  readonly entries?: readonly Entry[];
  readonly nextToken?: string;
}

const on = (node: string, instance?: string) => ({
  segments: { "topology.aether.infra/node": node, ...(instance !== undefined && { "topology.aether.infra/instance": instance }) },
});
const within = (...requisite: object[]) => ({ accessibilityRequirements: { requisite } });
const sized = (mebibytes: number) => ({ capacityRange: { requiredBytes: mebibytes * MiB } });
const from = (snapshotId: string) => ({ volumeContentSource: { snapshot: { snapshotId } } });
const asked = (name: string, more = {}) => ({ name, volumeCapabilities: [mounted()], ...sized(16), ...more });
const at = (volumeId: string, nodeId = "worker.0") => ({ volumeId, nodeId, volumeCapability: mounted() });

describe.skipIf(!canRunGuests)("the controller", { timeout: 500_000 }, () => {
  const cluster = new TenantCluster();
  const driver = new Driver(join(cluster.operator.folder, "csi.sock"), [`--access=${cluster.accessFile}`]);
  const create = async (name: string, more = {}) =>
    (await driver.call<{ volume: Volume }>("CreateVolume", asked(name, more))).volume;
  const snap = async (name: string, sourceVolumeId: string) =>
    (await driver.call<{ snapshot: Snapshot }>("CreateSnapshot", { name, sourceVolumeId })).snapshot;
  const listVolumes = (request = {}) => driver.call<Page<{ volume: Volume; status: object }>>("ListVolumes", request);
  const volumeIds = async () => ((await listVolumes()).entries ?? []).map(({ volume }) => volume.volumeId);
  const snapshotIds = async (request = {}) =>
    ((await driver.call<Page<{ snapshot: Snapshot }>>("ListSnapshots", request)).entries ?? []).map(
      ({ snapshot }) => snapshot.snapshotId,
    );
  const onDisk = (id: string, script: string) =>
    cluster.inGuest(
      "worker",
      `until found=$(grep -lx ${serialOf(id)} /sys/block/vd*/serial); do sleep 0.2; done; disk=/dev/$(echo $found | cut -d/ -f4); ${script}`,
    );

  beforeAll(async () => {
    cluster.operator.env["AETHER_VM_NETWORK"] = "isolated";
    await cluster.start();
    await cluster.runMachine("spare", 'memory = "160MiB"\n[stop]\ngrace = "0s"');
    await cluster.aether("workload", "stop", "spare");
    await cluster.runMachine("worker", 'memory = "160MiB"');
    await cluster.aether("volume", "create", "foreign", "--size", "16MiB");
    await driver.start();
  }, 900_000);
  afterAll(async () => {
    await driver.kill();
    await cluster.dispose();
  }, 200_000);

  it("names what it can do", async () => {
    const types = `CREATE_DELETE_VOLUME PUBLISH_UNPUBLISH_VOLUME LIST_VOLUMES CREATE_DELETE_SNAPSHOT LIST_SNAPSHOTS EXPAND_VOLUME
      LIST_VOLUMES_PUBLISHED_NODES SINGLE_NODE_MULTI_WRITER`.split(/\s+/);
    expect(await driver.call("ControllerGetCapabilities")).toEqual({ capabilities: types.map((type) => ({ rpc: { type } })) });
  });

  it.for([
    ["CreateVolume", "name volumeCapabilities"],
    ["DeleteVolume", "volumeId"],
    ["ControllerPublishVolume", "volumeId nodeId volumeCapability"],
    ["ControllerUnpublishVolume", "volumeId"],
    ["ValidateVolumeCapabilities", "volumeId volumeCapabilities"],
    ["ControllerExpandVolume", "volumeId capacityRange"],
    ["CreateSnapshot", "name sourceVolumeId"],
    ["DeleteSnapshot", "snapshotId"],
  ] as const)("%s needs %s", async ([call, fields]) => {
    const whole = { ...asked("none"), ...at("none"), sourceVolumeId: "none", snapshotId: "none" };
    for (const field of fields.split(" "))
      expect(await driver.code(call, { ...whole, [field]: undefined })).toBe("INVALID_ARGUMENT");
  });

  it.for(["never-made", "Not A/Name", "worker.0.root", "foreign"])("treats the volume %s as missing", async (id) => {
    const request = { ...asked("copy"), ...at(id), sourceVolumeId: id, snapshotId: `${id}@one` };
    for (const call of ["ControllerPublishVolume", "ValidateVolumeCapabilities", "ControllerExpandVolume", "CreateSnapshot"])
      expect([call, await driver.code(call, request)]).toEqual([call, "NOT_FOUND"]);
    for (const call of ["DeleteVolume", "ControllerUnpublishVolume", "DeleteSnapshot"])
      expect(await driver.outcome(call, request)).toBe("OK");
    for (const source of [id, `${id}@one`])
      expect(await driver.code("CreateVolume", asked("copy", from(source)))).toBe("NOT_FOUND");
    expect([await snapshotIds({ snapshotId: id }), await snapshotIds({ sourceVolumeId: id }), await volumeIds()]).toEqual([
      [],
      [],
      [],
    ]);
  });

  it.for([
    [{ volumeCapabilities: [mounted("MULTI_NODE_MULTI_WRITER")] }, /^INVALID_ARGUMENT: .*ReadWriteOnce/],
    [{ volumeCapabilities: [mounted(undefined, { fsType: "xfs" })] }, /^INVALID_ARGUMENT: .*xfs/],
    [{ parameters: { Driver: "zfs" } }, /^INVALID_ARGUMENT: there is no parameter Driver/],
    [{ parameters: { driver: "tape" } }, /^INVALID_ARGUMENT: .*driver/s],
    [{ parameters: { location: "/mnt/ssd" } }, /^PERMISSION_DENIED: .*location/],
    [{ volumeContentSource: { volume: { volumeId: "other" } } }, /^INVALID_ARGUMENT: .*VolumeSnapshot/],
    [{ capacityRange: { requiredBytes: 64 * MiB, limitBytes: 32 * MiB } }, /^OUT_OF_RANGE/],
    [{ ...sized(2 ** 28), ...within(on("n1")) }, /^RESOURCE_EXHAUSTED: .*n1: it has no room/],
  ] as const)("refuses %j, and leaves nothing", async ([more, outcome]) => {
    expect(await driver.outcome("CreateVolume", asked("wrong", more))).toMatch(outcome);
    expect(await volumeIds()).toEqual([]);
  });

  it("makes one volume for a name of any length, and lists it until it is deleted", async () => {
    const claim = `pvc-${randomUUID()}`;
    const long = `Long name ${"é".repeat(59)}`;
    const made = [await create(claim, { capacityRange: undefined }), await create(long), await create("foreign")];
    const [first = "", second = "", third = ""] = made.map(({ volumeId }) => volumeId).toSorted();
    expect([made[0], await create(long), made[2]?.volumeId]).toEqual([
      { volumeId: claim, capacityBytes: 1_024 * MiB },
      made[1],
      expect.stringMatching(/^pvc-/),
    ]);
    for (const other of [sized(32), { parameters: { driver: "folder" } }, from(`${claim}@one`)])
      expect(await driver.code("CreateVolume", asked(long, other))).toBe("ALREADY_EXISTS");
    const validate = (each: object) => driver.call("ValidateVolumeCapabilities", { volumeId: claim, volumeCapabilities: [each] });
    expect(await validate(rawBlock)).toEqual({ confirmed: { volumeCapabilities: [rawBlock] } });
    expect(await validate(mounted("MULTI_NODE_READER_ONLY"))).toEqual({ message: expect.stringContaining("one machine") });

    const page = await listVolumes({ maxEntries: 2 });
    expect(page.entries?.map(({ volume }) => volume.volumeId)).toEqual([first, second]);
    for (const volumeId of [first, second, second]) await driver.call("DeleteVolume", { volumeId });
    expect(await listVolumes({ startingToken: page.nextToken })).toMatchObject({
      entries: [{ volume: { volumeId: third } }],
      nextToken: "",
    });
    for (const call of ["ListVolumes", "ListSnapshots"]) expect(await driver.code(call, { startingToken: "3" })).toBe("ABORTED");
    expect(await cluster.aether("volume", "list")).toContain("foreign");
  });

  it("puts a volume on the chosen node or nowhere, else on the first that can have it, or where the chosen machine has migrated to", async () => {
    const both = [on("gone"), on("n1")];
    const chosen = { accessibilityRequirements: { preferred: both, requisite: both } };
    expect(await driver.code("CreateVolume", asked("second", chosen))).toBe("RESOURCE_EXHAUSTED");
    expect((await create("second", within(on("gone"), on("n1")))).accessibleTopology).toEqual([on("n1")]);
    expect(await driver.code("CreateVolume", asked("second", within(on("n2"))))).toBe("ALREADY_EXISTS");
    const topology = [on("n1"), { segments: { "topology.aether.infra/instance": "worker.0" } }];
    for (let times = 0; times < 2; times++)
      expect((await create("moved", within(on("n2", "worker.0")))).accessibleTopology).toEqual(topology);
    expect(await create("anywhere", { parameters: { driver: "shared" }, ...within(on("n1")) })).not.toHaveProperty(
      "accessibleTopology",
    );
    await driver.call("DeleteVolume", await create("second"));
    expect((await create("second", sized(32))).capacityBytes).toBe(32 * MiB);
  });

  it("takes snapshots of a volume that was never used, lists them, and keeps the volume for them", async () => {
    const one = (await create("unused")).volumeId;
    const other = (await create("unused too")).volumeId;
    const long = await snap("S".repeat(128), one);
    expect(long).toMatchObject({
      sourceVolumeId: one,
      sizeBytes: 16 * MiB,
      readyToUse: true,
      creationTime: { seconds: expect.closeTo(Date.now() / 1_000, -3) },
    });
    expect(await snap("S".repeat(128), one)).toEqual(long);
    expect(await driver.code("CreateSnapshot", { name: "S".repeat(128), sourceVolumeId: other })).toBe("ALREADY_EXISTS");
    const ids = [long.snapshotId, (await snap("b", one)).snapshotId, (await snap("c", other)).snapshotId];
    const { nextToken } = await driver.call<Page<object>>("ListSnapshots", { maxEntries: 2 });
    expect([await snapshotIds(), await snapshotIds({ startingToken: nextToken })]).toEqual([
      ids.toSorted(),
      ids.toSorted().slice(2),
    ]);
    expect([await snapshotIds({ snapshotId: ids[1] }), await snapshotIds({ sourceVolumeId: other })]).toEqual([
      [ids[1]],
      [ids[2]],
    ]);
    expect(await create("empty copy", from(long.snapshotId))).toMatchObject({
      contentSource: from(long.snapshotId).volumeContentSource,
    });
    expect(await driver.outcome("DeleteVolume", { volumeId: one })).toMatch(
      /^FAILED_PRECONDITION: .* until its snapshots are deleted/,
    );
    for (const snapshotId of [...ids, ...ids]) await driver.call("DeleteSnapshot", { snapshotId });
    expect([await snapshotIds(), await driver.outcome("DeleteVolume", { volumeId: one })]).toEqual([[], "OK"]);
  });

  it("gives a disk to another machine only after the guest has let go of it, also when it is killed meanwhile", async () => {
    const { volumeId } = await create("moving", within(on("n1", "worker.0")));
    await cluster.untilBooted("worker");
    expect(await cluster.inGuest("worker", "cd /sys/class/dmi/id; cat chassis_vendor chassis_asset_tag chassis_serial")).toBe(
      "Aether\nworker.0\nn1",
    );
    for (const nodeId of ["nobody.0", "worker.1", "no id"])
      expect(await driver.code("ControllerPublishVolume", at(volumeId, nodeId))).toBe("NOT_FOUND");
    for (let times = 0; times < 2; times++) await driver.call("ControllerPublishVolume", at(volumeId));
    await onDisk(volumeId, "mke2fs -q $disk; mount -t ext4 $disk /mnt");
    await driver.call("ControllerUnpublishVolume", at(volumeId, "spare.0"));
    expect((await listVolumes()).entries?.find(({ volume }) => volume.volumeId === volumeId)?.status).toEqual({
      publishedNodeIds: ["worker.0"],
    });

    await expect
      .poll(() => driver.outcome("ControllerUnpublishVolume", at(volumeId), 10_000), { timeout: 120_000 })
      .toMatch(/^DEADLINE_EXCEEDED: .* mounted at \/mnt/);
    // The later of two calls can take the volume's lock first. So the refused call is repeated, as the attacher repeats it.
    const unpublish = async () => expect(await driver.code("ControllerUnpublishVolume", at(volumeId))).not.toBe("ABORTED");
    const cut = vi.waitFor(unpublish, 120_000);
    await expect.poll(() => driver.code("DeleteVolume", { volumeId }), { timeout: 60_000 }).toBe("ABORTED");
    await driver.kill();
    await Promise.all([cut, driver.start()]);
    expect(await driver.outcome("ControllerPublishVolume", at(volumeId, "spare.0"))).toMatch(
      /^FAILED_PRECONDITION: worker.0 .* open/,
    );
    expect(await driver.code("DeleteVolume", { volumeId })).toBe("FAILED_PRECONDITION");
    await cluster.inGuest("worker", "umount /mnt");
    for (let times = 0; times < 2; times++) await driver.call("ControllerUnpublishVolume", at(volumeId));
    expect(await cluster.inGuest("worker", "cat /sys/block/vd*/serial")).not.toContain(serialOf(volumeId));
    expect(await driver.outcome("ControllerPublishVolume", at(volumeId, "spare.0"), 8_000)).toMatch(/spare.0 is not running/);
    await driver.call("ControllerUnpublishVolume", { volumeId });
    await driver.call("DeleteVolume", { volumeId });
  });

  it.for(["qcow2", "folder"])("grows a %s disk under its guest, and makes a volume from an earlier snapshot", async (name) => {
    const { volumeId } = await create(name, { parameters: { driver: name } });
    const expand = (mebibytes: number) => ({ volumeId, ...sized(mebibytes) });
    expect(await driver.call("ControllerExpandVolume", expand(20))).toEqual({
      capacityBytes: 20 * MiB,
      nodeExpansionRequired: true,
    });
    await driver.call("ControllerPublishVolume", at(volumeId));
    await onDisk(volumeId, "echo before | dd of=$disk conv=fsync");
    const { snapshotId, sizeBytes } = await snap(name, volumeId);
    for (const size of [48, 48, 32])
      expect(await driver.call("ControllerExpandVolume", expand(size))).toMatchObject({ capacityBytes: 48 * MiB });
    await onDisk(
      volumeId,
      `until [ $(blockdev --getsize64 $disk) = ${48 * MiB} ]; do sleep 0.2; done; echo after | dd of=$disk conv=fsync`,
    );

    const restore = { ...from(snapshotId), ...sized(24), ...within(on("n2"), on("n1")) };
    expect(await driver.code("CreateVolume", asked(`${name} copy`, { ...restore, ...within(on("n2")) }))).toBe(
      "RESOURCE_EXHAUSTED",
    );
    const copy = await create(`${name} copy`, restore);
    await driver.call("DeleteSnapshot", { snapshotId });
    expect([sizeBytes, await create(`${name} copy`, restore)]).toEqual([20 * MiB, copy]);
    await driver.call("ControllerPublishVolume", at(copy.volumeId));
    expect(await onDisk(copy.volumeId, "head -n 1 $disk; blockdev --getsize64 $disk")).toBe(`before\n${24 * MiB}`);
  });

  it("says when a disk cannot grow, or a machine has all its disks", async () => {
    const { volumeId } = await create("full", within(on("n1")));
    expect(await driver.outcome("ControllerExpandVolume", { volumeId, ...sized(2 ** 28) })).toMatch(
      /^RESOURCE_EXHAUSTED: .* no room/,
    );
    expect(await cluster.aether("volume", "show", volumeId)).not.toContain("growing");
    expect(await cluster.aether("volume", "grow", volumeId, "--size", "20MiB")).toContain("has 20 MiB");
    const many = await Promise.all(Array.from({ length: 25 }, (_, each) => create(`many ${each}`)));
    const codes = await Promise.all(
      many.map((each) => driver.code("ControllerPublishVolume", at(each.volumeId, "spare.0"), 10_000)),
    );
    expect(codes.filter((code) => code !== "DEADLINE_EXCEEDED")).toEqual(["RESOURCE_EXHAUSTED"]);
  });

  it("says when the tenant's quota is used up", async () => {
    await cluster.aether("tenant", "set", "shop", "--disk", "16MiB");
    expect(await driver.outcome("CreateVolume", asked("over"))).toMatch(/^RESOURCE_EXHAUSTED: .*tenant shop would hold/);
  });
});
