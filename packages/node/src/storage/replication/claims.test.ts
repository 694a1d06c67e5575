/** Volumes that grow, lie elsewhere, pass to a renamed workload, or have readers. */
import { sumAccount } from "@aether/core/internal/workloads/capacity/ledger";
import { showVolume } from "@aether/core/internal/storage/volume/show";
import { defaultPolicy } from "@aether/core/internal/workloads/tenant/policy";
import { volumeBackup } from "@aether/core/internal/storage/volume/restore";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { Market } from "../../workloads/scheduler/testing/market.ts";
import { VolumeGrown } from "@aether/core/internal/storage/volume/events";
import { roomBytesOf } from "@aether/core/internal/storage/volume/usage";

const id = "db.0.data";
const plain = { name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const;
const nfs = { ...plain, driver: "nfs", location: "[fd00::1]:/export", options: "vers=4.2" } as const;
const reader = { ...plain, sizeBytes: 0, from: "db.0", readOnly: true } as const;

const shown = (m: Market) => showVolume(m.world, m.world.get(volumes, id)!, m.clock.now());
const reserved = (m: Market) => sumAccount(m.world, "node", "a1").reserved.diskBytes / GiB;

it.each([
  [{ driver: "nfs" }, "needs its export"],
  [{ ...nfs, location: "-o:/x" }, "needs its export"],
  [{ ...nfs, options: "hard,bg" }, "the option bg"],
  [{ options: "hard" }, "only an NFS volume"],
  [{ location: "/mnt/../etc" }, "no absolute path"],
  [{ driver: "zfs", location: "/mnt" }, "the agent's settings"],
  [{ driver: "qcow2" }, "under QEMU"],
  [{ driver: "zfs", sizeBytes: 0 }, "can be without a size"],
  [{ from: "other.0" }, "only a reader"],
  [{ ...reader, owner: "nobody" }, "up to the volume's writer"],
] as const)("a volume with %j is refused", (changes, why) =>
  expect(() => new Market().declare("db", {}, { singleton: true, volumes: [{ ...plain, ...changes }] })).toThrow(why),
);

it("a volume grows, if its node has the room, and never shrinks", async () => {
  const m = new Market("a1");
  const declare = (sizeBytes: number) => m.run("db", {}, { volumes: [{ ...plain, sizeBytes }] });
  await declare(GiB);
  await declare(2 ** 49);
  expect([m.where("db"), reserved(m)]).toEqual([["a1 running"], 1]);
  await declare(3 * GiB);
  expect([m.where("db"), reserved(m)]).toEqual([["a1 running"], 3]);
  await expect(declare(2 * GiB)).rejects.toThrow("cannot shrink");
});

it("a new volume's size is a limit, which grows without a restart", async () => {
  const m = new Market("a1");
  m.reportAgent("a1", { level: 9 });
  for (const sizeBytes of [GiB, 3 * GiB]) await m.run("db", {}, { volumes: [{ ...plain, sizeBytes }] });
  expect(shown(m)).toMatchObject({ sizeBytes: 3 * GiB, isLimited: true });
  expect(m.events("PlacementStopOrdered")).toEqual([]);
});

it("a volume without a size reserves nothing, needs what it holds elsewhere, and gets no limit below that", async () => {
  const m = new Market("a1", "a2");
  const declare = (sizeBytes: number) => m.run("db", {}, { volumes: [{ ...plain, sizeBytes }] });
  await declare(0);
  const { node } = shown(m);
  m.reportAgent(node, { volumeUsage: [{ volume: id, usedBytes: 2 * GiB }] });
  expect([sumAccount(m.world, "node", node).reserved.diskBytes, shown(m).isLimited]).toEqual([0, undefined]);
  expect(roomBytesOf(m.world, id)).toBe(2 * GiB);
  await expect(declare(GiB)).rejects.toThrow("holds 2 GiB, and a size of 1 GiB would be its limit");
  await declare(3 * GiB);
  expect(shown(m).isLimited).toBe(true);
});

it("a volume from before limits gets none by a restart or an update, but by a raised size", async () => {
  const m = new Market("a1");
  await m.run("db", {}, { volumes: [{ ...plain, sizeBytes: 0 }] });
  m.apply([VolumeGrown.of(id, { sizeBytes: GiB })]);
  await m.run("db", {}, { command: ["anew"], volumes: [{ ...plain, sizeBytes: GiB }] });
  expect([m.where("db"), shown(m).isLimited]).toEqual([["a1 running"], undefined]);
  await m.run("db", {}, { command: ["anew"], volumes: [{ ...plain, sizeBytes: 2 * GiB }] });
  expect(shown(m).isLimited).toBe(true);
});

it("a tenant's volume needs a size", () => {
  const m = new Market("a1");
  m.must("SetTenant", "shop", { tenant: { quota: {}, vlan: null } });
  expect(() => m.declare("db", { tenant: "shop" }, { volumes: [{ ...plain, sizeBytes: 0 }] })).toThrow("needs a size");
});

it("a volume that its workload no longer names is not in use, and is deleted while the workload runs", async () => {
  const m = new Market("a1");
  await m.run("db", {}, { volumes: [plain] });
  m.must("DeclareWorkload", "db", { spec: specOf({}, { volumes: [{ ...plain, name: "pgdata" }] }), confirmVolumes: [id] });
  // The instance of the former spec still runs.
  expect(() => m.must("DeleteVolume", id)).toThrow("may be using");
  await m.pass();
  expect([m.where("db"), shown(m).inUse]).toEqual([["a1 running"], false]);
  m.must("DeleteVolume", id);
  expect(() => m.must("DeleteVolume", "db.0.pgdata")).toThrow("may be using");
});

it("a volume at a location takes no room of the data folder, and stays there", async () => {
  const m = new Market("a1");
  await m.run("db", {}, { volumes: [{ ...plain, sizeBytes: 2 ** 49, location: "/mnt/bulk" }] });
  expect([m.where("db"), reserved(m), shown(m).location]).toEqual([["a1 running"], 0, "/mnt/bulk"]);
  expect(() => m.declare("db", {}, { volumes: [plain] })).toThrow("the location /mnt/bulk, which cannot change");
});

it("an NFS volume moves after a fence, and a backup knows where it is", async () => {
  const m = new Market("a1");
  await m.run("pg", {}, { singleton: true, volumes: [{ ...nfs, from: "db" }] });
  m.join("a2");
  await m.contact("a1", "lost");
  expect(m.where("pg")).toEqual(["a1 unknown"]);
  await m.order("ConfirmFence", "a1", { because: "unplugged" });
  expect([m.where("pg"), shown(m).node]).toEqual([["a2 running"], "a2"]);
  const { row } = m.world.get(volumes, id)!;
  expect(volumeBackup.wanted(row)).toMatchObject({ location: nfs.location, options: nfs.options, workload: "pg" });
});

it("a renamed workload takes the volume over when the old one has stopped, and keeps it from then on", async () => {
  const m = new Market("a1");
  await m.run("db", {}, { volumes: [plain] });
  m.join("a0");
  await m.run("pg", {}, { volumes: [{ ...plain, from: "db" }] });
  expect(m.why("pg")).toEqual([`volume: ${id} has one writer, which is db. To take it over: aether workload stop db`]);
  await m.order("StopWorkload", "db");
  await m.pass(3_000);
  await m.order("StartWorkload", "db");
  await m.order("RestartWorkload", "pg");
  expect([m.where("pg"), m.where("db"), reserved(m)]).toEqual([["a1 running"], [], 1]);
  expect(() => m.must("DeleteVolume", id)).toThrow("may be using");
  await m.order("RemoveWorkload", "db", { purge: true });
  expect(shown(m)).toMatchObject({ workload: "pg", deleting: false, inUse: true });
  await m.order("RemoveWorkload", "pg", { purge: true, volumes: true });
  m.receipt("a1", "ReportVolume", id, { deleted: m.world.get(volumes, id)?.row.index });
  await m.pass(3_000);
  expect(m.events("WorkloadPurged").length).toBe(2);
});

it("nobody takes a volume over while its last writer's node is silent", async () => {
  const m = new Market("a1");
  await m.run("db", {}, { singleton: true, volumes: [nfs] });
  m.join("a2");
  await m.contact("a1", "lost");
  await m.order("StopWorkload", "db");
  await m.run("pg", {}, { singleton: true, volumes: [{ ...nfs, from: "db" }] });
  expect(m.why("pg")?.join()).toContain("may still be writing");
});

it("readers wait for the volume, run beside its writer, and keep it from being deleted", async () => {
  const m = new Market("a1", "a2");
  await m.run("report", { replicas: 2 }, { volumes: [reader] });
  expect(m.why("report")?.[0]).toBe(`volume: there is no volume ${id} to read yet`);
  await m.run("db", {}, { volumes: [plain] });
  await m.pass(3_000);
  expect(m.where("report")).toEqual([...m.where("db"), ...m.where("db")]);
  await m.order("StopWorkload", "db");
  expect(() => m.must("DeleteVolume", id)).toThrow("reads volume");
  expect(() => m.must("RemoveWorkload", "db", { purge: true, volumes: true })).toThrow("reads volume");
  await m.order("RemoveWorkload", "report", { purge: true });
  expect(shown(m)).toMatchObject({ workload: "db", readers: [], deleting: false });
});

it("a name of another tenant's is neither read nor taken", async () => {
  const m = new Market("a1");
  await m.run("pg", {}, { volumes: [{ ...plain, from: "db" }] });
  m.must("SetTenant", "acme", { tenant: { quota: {}, vlan: null, policy: defaultPolicy } });
  for (const [name, volume] of [
    ["spy", reader],
    ["spy", { ...plain, from: "pg" }],
    ["db", plain],
  ] as const)
    expect(() => m.declare(name, { tenant: "acme" }, { volumes: [volume] })).toThrow("is taken");
});
