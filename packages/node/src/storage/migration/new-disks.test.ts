/** How volumes come onto cloud disks. */
import { CloudDiskAdopted, CloudDiskLost } from "@aether/core/internal/storage/cloud-disk/events";
import { listSizesOnDisk } from "@aether/core/internal/storage/cloud-disk/users";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { showVolume } from "@aether/core/internal/storage/volume/show";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { sumAccount } from "@aether/core/internal/workloads/capacity/ledger";
import { templateOf } from "@aether/core/internal/workloads/placement/decide";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import { Market } from "../../workloads/scheduler/testing/market.ts";
import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { ask, id, policy, refusal, report, restore, made, ordered } from "../jobs/testing/job-market.ts";
import { CloudSite, data, withDatabase } from "./testing/cloud-site.ts";
import { locationOfDisk } from "@aether/core/internal/storage/cloud-disk/order";
import { VolumeBound, VolumeRebound, VolumeUsed } from "@aether/core/internal/storage/volume/events";

const replicated = { ...data, replication: { everyMs: 60_000, maxPauseMs: 5_000 } };
const service = (name: string, volume: string, more = ""): string =>
  `[[services]]\nname = "${name}"\ncommand = ["run"]\ncpu = 0.1\nvolumes = [{ name = "data", path = "data"${volume} }]\n${more}\n`;

it("a new volume lies on a disk of its own size, and takes no room of its node", async () => {
  const c = await withDatabase({}, { volumes: [{ ...data, sizeBytes: 400 * GiB }] });
  const [placement] = c.world.by(placements, "workload", "db");
  const location = `/var/lib/aether-disks/${c.diskOf().id}`;
  expect(templateOf(c.world, placement!.row)?.volumes).toMatchObject([{ driver: "cloud", location }]);
  expect(placement?.row).toMatchObject({ singleton: true, whenCutOff: "run" });
  expect(sumAccount(c.world, "node", "a1").reserved).toEqual(expect.not.objectContaining({ pooled: expect.anything() }));
  const shown = showVolume(c.world, c.world.get(volumes, id)!, 0);
  expect(shown.disk).toMatchObject({ zone: "zone-a", sizeBytes: 500 * GiB, state: "mounted" });
});

it("an update keeps the disk, a restart keeps the placement, and a larger size grows the disk", async () => {
  const c = await withDatabase();
  await c.order("RestartWorkload", "db");
  expect(c.events("PlacementMade")).toHaveLength(1);
  await c.run("db", {}, { volumes: [{ ...data, sizeBytes: 200 * GiB }] });
  await c.work();
  expect([c.where("db"), c.disks.map(({ row }) => row.made?.sizeGiB)]).toEqual([["a1 running"], [250]]);
});

it.each([
  ["says local = true", {}, { volumes: [{ ...data, isLocal: true }] }],
  ["is replicated", {}, { singleton: true, volumes: [replicated] }],
  ["has a location", {}, { volumes: [{ ...data, location: "/mnt/ssd" }] }],
  ["is a daemon's", { type: "daemon" }, {}],
])("a volume is born on its machine's own disk if it %s", async (_name, spec, template) => {
  const c = await withDatabase(spec, template);
  expect([c.where("db"), c.disks]).toEqual([["a1 running"], []]);
});

it("where the default is local, only a file that asks gets a disk", async () => {
  const c = await withDatabase({}, {}, await CloudSite.open({}));
  await c.run("files", {}, { volumes: [{ ...data, driver: "cloud" }] });
  expect([c.volume().driver, c.volume("files.0.data").driver, c.disks.length]).toEqual(["folder", "cloud", 1]);
});

it("a host that is not the vendor's keeps a new volume on its own disk, if it has the room", async () => {
  const c = await CloudSite.open();
  await c.order("UndrainAgent", "a2");
  await c.order("DrainAgent", "a1");
  await c.run("db", {}, { volumes: [data] });
  await c.run("large", {}, { volumes: [{ ...data, sizeBytes: 400 * GiB }] });
  await c.run("asks", {}, { volumes: [{ ...data, driver: "cloud" }] });
  await c.work();
  expect([c.volume().node, c.volume().driver, c.disks]).toEqual(["a2", "folder", []]);
  expect(c.why("large")).toContainEqual(expect.stringMatching(/^disk: 1 node short by/));
  expect(c.why("asks")).toContainEqual(expect.stringContaining("a2: it is no machine of the vendor"));
});

it("the driver cloud is refused outside of clouds", () => {
  const m = new Market("a1");
  m.apply([FeatureLevelRaised.of("home", { from: 1, level: 9 })]);
  const spec = specOf({}, { volumes: [{ ...data, driver: "cloud" }] });
  expect(refusal(m, "DeclareWorkload", "db", { spec })).toMatch(/needs a cluster at Hetzner/);
  expect(refusal(m, "CreateVolume", "scratch", { sizeBytes: GiB, driver: "cloud" })).toMatch(/needs a cluster at Hetzner/);
});

it.each([replicated, { ...data, isLocal: true as const }])(
  "a volume on a cloud disk must migrate before it can be %j",
  async (entry) => {
    const c = await withDatabase();
    const answer = c.try({ type: "DeclareWorkload", id: "db", spec: specOf({}, { singleton: true, volumes: [entry] }) });
    expect(answer).toMatchObject({ rejection: { hint: "first: aether volume migrate db.0.data --driver folder" } });
  },
);

it("an application's small volumes share a disk, and a large one has its own", async () => {
  const c = await CloudSite.open();
  await c.deploy(service("db", "") + service("cache", ', size = "10GiB"') + service("files", ', size = "11GiB"'));
  await c.work();
  expect(c.diskOf("db.0.data").id).toBe(c.diskOf("cache.0.data").id);
  expect([c.diskOf("files.0.data").row.made?.sizeGiB, c.diskOf().row.made?.sizeGiB]).toEqual([14, 23]);
});

it("the instances of a service have a disk each, as far as their node has attachments", async () => {
  const c = await CloudSite.open();
  await c.deploy(service("db", "", "instances = 3"));
  await c.work();
  expect(c.disks).toHaveLength(2);
  expect(c.why("db")).toContainEqual(
    "cloud-disk: 1 node cannot attach its cloud disk (a1: its size takes at most 2 cloud disks)",
  );
});

it("a node whose agent cannot mount disks gets no such volume", async () => {
  const c = await CloudSite.open();
  c.box("a1").lacks = { "driver:cloud": "it has no mkfs.xfs" };
  await withDatabase({}, {}, c);
  expect([c.disks, c.why("db")?.join()]).toEqual([[], expect.stringContaining("a1: it has no mkfs.xfs")]);
  expect(c.questions.at(-1)?.body).toMatchObject({ requests: [{ needs: expect.arrayContaining(["driver:cloud"]) }] });
});

it("a standalone volume gets its disk with its node, or with its first user", async () => {
  const c = await CloudSite.open();
  await c.order("CreateVolume", "early", { sizeBytes: GiB, node: "a1" });
  await c.order("CreateVolume", "late", { sizeBytes: GiB });
  await c.order("CreateVolume", "fast", { sizeBytes: GiB, node: "a1", driver: "folder" });
  expect(c.disks).toHaveLength(1);
  await withDatabase({}, { volumes: [{ ...data, volume: "late" }] }, c);
  expect([c.where("db"), c.diskOf("late").row.node, c.volume("fast").driver]).toEqual([["a1 running"], "a1", "folder"]);
  expect(c.try({ type: "CreateVolume", id: "early", sizeBytes: GiB, node: "a1" })).toMatchObject({ ok: true, changed: false });
});

async function finishRestore(c: CloudSite, job: string): Promise<void> {
  await c.work();
  await report(c, job, { staged: true });
  await c.work(5);
  await report(c, job, { outcome: {} });
  await c.work();
}

it("a restore that makes its volume orders a disk, which is kept while the job runs", async () => {
  const c = await CloudSite.open();
  c.declare("db", { backup: policy }, { volumes: [data] });
  const job = await ask(c, restore);
  await c.work();
  expect(c.disks.map((disk) => listSizesOnDisk(c.world, disk.id))).toEqual([[GiB]]);
  expect(c.world.get(volumeJobs, job)?.row.order).toMatchObject({ driver: "cloud" });
  await finishRestore(c, job);
  expect([c.where("db"), c.diskOf().id]).toEqual([["a1 running"], c.disks[0]?.id]);
});

it("a volume whose disk is lost is restored onto a new one", async () => {
  const c = await withDatabase({ backup: policy });
  const lost = c.diskOf().id;
  c.apply([CloudDiskLost.of(lost, {})]);
  await finishRestore(c, await ask(c, restore));
  expect([c.where("db"), c.disks.length, c.volume().leftovers]).toEqual([["a1 running"], 1, []]);
  expect(c.diskOf().id).not.toBe(lost);
});

/** The rows that a rebuild's restore gives a volume on the disk disk-0001, whose node was `node` in the old cluster. */
const restoredVolume = (node: string) => [
  VolumeBound.of("db.0.data", { node, driver: "folder", sizeBytes: data.sizeBytes, tenant: null }),
  VolumeRebound.of("db.0.data", { storage: { driver: "cloud", location: locationOfDisk("disk-0001") } }),
  VolumeUsed.of("db.0.data", {}),
];

it.each(["a1", "a7"])("an adopted disk goes to a node of its zone, although its volume's row names %s", async (node) => {
  const c = await CloudSite.open();
  c.add("b1", "zone-b");
  const found = { ref: "vol-1", zone: "zone-b", kind: "gp3", sizeGiB: 10, uuid: "" };
  c.apply([...restoredVolume(node), CloudDiskAdopted.of("disk-0001", { ...found, owner: "db" })]);
  await withDatabase({}, {}, c);
  expect([c.where("db"), c.disks.map((disk) => disk.id), c.volume().node]).toEqual([["b1 running"], ["disk-0001"], "b1"]);
});

it("a volume whose disk a rebuild could not adopt is restored onto a new one", async () => {
  const c = await CloudSite.open();
  c.apply(restoredVolume("a7"));
  await withDatabase({ backup: policy }, {}, c);
  expect(c.where("db")).toEqual([]);
  await finishRestore(c, await ask(c, restore));
  expect([c.where("db"), c.disks.length]).toEqual([["a1 running"], 1]);
});

it("the disk for a volume without a size holds its backup beside its present data", async () => {
  const c = await withDatabase({ backup: policy }, { volumes: [{ ...data, sizeBytes: 0 }] });
  await report(c, await ask(c, { kind: "backup" }), { outcome: { backup: { ...made.backup, bytes: 30 * GiB } } });
  for (const upkeep of ordered(c)) await report(c, upkeep.id, { outcome: {} });
  c.reportAgent("a1", { level: 9, volumeUsage: [{ volume: id, usedBytes: 10 * GiB }] });
  await ask(c, restore);
  await c.work();
  expect(c.diskOf().row.made?.sizeGiB).toBe(50);
});

it.each([
  { neighbourGiB: 1, diskGiB: 10 },
  { neighbourGiB: 7, diskGiB: 13 },
])(
  "a restore beside $neighbourGiB GiB of another volume without a size needs $diskGiB GiB",
  async ({ neighbourGiB, diskGiB }) => {
    const unsized = { ...data, sizeBytes: 0 };
    const c = await withDatabase({ backup: policy }, { volumes: [unsized, { ...unsized, name: "dumps", path: "dumps" }] });
    await report(c, await ask(c, { kind: "backup" }), { outcome: { backup: { ...made.backup, bytes: GiB } } });
    for (const upkeep of ordered(c)) await report(c, upkeep.id, { outcome: {} });
    const volumeUsage = [
      { volume: id, usedBytes: GiB },
      { volume: "db.0.dumps", usedBytes: neighbourGiB * GiB },
    ];
    c.reportAgent("a1", { level: 9, volumeUsage });
    await ask(c, restore);
    await c.work();
    expect(ordered(c).map(({ row }) => row.task.kind)).toEqual(["restore"]);
    expect(c.disks.map(({ row }) => row.made?.sizeGiB)).toEqual([diskGiB]);
  },
);

it("the copy of an application gets a disk of its own", async () => {
  const c = await CloudSite.open();
  await c.deploy(service("db", ""));
  await c.work();
  await c.order("CopyApplication", "trial", { original: "shop", source: { kind: "present" }, internet: true });
  const { id: job, row } = ordered(c)[0]!;
  const name = "name" in row.task ? row.task.name : "";
  const taken = { outcome: { snapshot: { name, consistency: "frozen" }, snapshots: [name] } };
  for (const state of [{ reached: "prepared" }, { reached: "captured" }, taken]) await report(c, job, state);
  await c.work(50);
  const own = c.disks.find((disk) => disk.row.owner === "trial");
  expect(ordered(c)[0]?.row.order).toMatchObject({
    location: c.volume().location,
    disks: [{ driver: "cloud", location: `/var/lib/aether-disks/${own?.id}` }],
  });
});
