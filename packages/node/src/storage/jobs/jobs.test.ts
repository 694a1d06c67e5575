/** The leader's side of jobs on volumes: the real rules and controllers, with nodes that report what the test says. */
import { GenerationBegun, GenerationSettled } from "@aether/core/internal/cluster/generation/events";
import { currentGeneration, generationId } from "@aether/core/internal/cluster/generation/state";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { showCatalog } from "@aether/core/internal/storage/backup/show";
import { catalogs } from "@aether/core/internal/storage/backup/state";
import { volumeJobGrant } from "@aether/core/internal/storage/job/grant";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { volumeJobView } from "@aether/core/internal/storage/job/view";
import { volumes } from "@aether/core/internal/storage/volume/state";
import type { BackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { describe, expect, it } from "vitest";
import { Market } from "../../workloads/scheduler/testing/market.ts";
import { adopted } from "@aether/core/internal/sites/profile/testing/profiles";
import {
  ask,
  everyMinute,
  id,
  made,
  ordered,
  plain,
  policy,
  refusal,
  report,
  repository,
  restore,
  running,
  shown,
} from "./testing/job-market.ts";

async function finishAll(m: Market): Promise<void> {
  for (let job = ordered(m)[0]; job !== undefined; job = ordered(m)[0]) {
    const snapshot = { name: `s${m.world.index}`, consistency: "frozen" };
    const kept = showCatalog(m.world, id).snapshots.flatMap(({ name }) => (job.row.order?.expired.includes(name) ? [] : name));
    const outcomes: Record<string, object> = { backup: made, snapshot: { snapshot, snapshots: [...kept, snapshot.name] } };
    await report(m, job.id, { outcome: outcomes[job.row.task.kind] ?? {} });
  }
}

function recover(m: Market): () => void {
  m.apply([GenerationBegun.of(generationId, { generation: 2, clusterId: currentGeneration(m.world)?.clusterId ?? "" })]);
  return () => m.apply([GenerationSettled.of(generationId, { abandoned: 0 })]);
}

describe("backups", () => {
  it("restart nothing when their policy changes", async () => {
    const m = await running();
    await m.run("db", { backup: { ...policy, schedule: everyMinute } }, { volumes: [plain] });
    expect([m.events("PlacementMade").length, m.show("db").run, showCatalog(m.world, id).nextBackupAt]).toEqual([1, 1, 60_000]);
  });

  it("are followed by upkeep, and their node has the password only meanwhile", async () => {
    const m = await running();
    const job = await ask(m, { kind: "backup" });
    expect(["a1", "a2"].map((node) => volumeJobGrant.pathsFor(m.world, node))).toEqual([["restic"], []]);
    m.receipt("a2", "ReportVolumeJob", job, { index: ordered(m)[0]?.row.order?.index, outcome: { fault: "not mine" } });
    await report(m, job, { outcome: made });
    expect(ordered(m).map(({ row }) => row.task)).toEqual([{ kind: "verify", upkeep: true }]);
    await report(m, ordered(m)[0]!.id, { outcome: { fault: "damaged" } });
    expect(showCatalog(m.world, id)).toMatchObject({
      backups: [{ id: "b359aec7" }],
      problems: ["its last verify job failed: damaged"],
    });
    expect([volumeJobGrant.pathsFor(m.world, "a1"), volumeJobGrant.usersOf(m.world, "restic").length]).toEqual([[], 1]);
  });

  it("run once for each due time, also behind a slow one; only a backlog of more than an hour is merged", async () => {
    const m = await running({ schedule: everyMinute });
    const dueMinutes = () =>
      m.events("VolumeJobRequested").flatMap(({ dueAt }) => (dueAt === null ? [] : Number(dueAt) / 60_000));
    await m.pass(200_000);
    expect(dueMinutes()).toEqual([1]);
    await finishAll(m);
    expect(dueMinutes()).toEqual([1, 2, 3]);
    await m.pass(2 * 3_600_000);
    await report(m, ordered(m)[0]!.id, { outcome: { fault: "no" } });
    await report(m, ordered(m)[0]!.id, { outcome: { fault: "no" } });
    expect(dueMinutes()).toEqual([1, 2, 3, 4, 5, 64]);
  });

  it("tell the node which of them are scheduled", async () => {
    const m = await running({ schedule: everyMinute });
    const order = () => volumeJobView.render(ordered(m)[0]!.row, 8, m.world);
    await ask(m, { kind: "backup" });
    expect(order()).not.toHaveProperty("scheduled");
    await finishAll(m);
    await m.pass(60_000);
    expect(order()).toHaveProperty("scheduled", true);
  });

  it("wait for an agent below the floor, and say so", async () => {
    const m = await running({ schedule: everyMinute }, {}, 7);
    await m.pass(60_000);
    expect(showCatalog(m.world, id).problems).toEqual([
      "its scheduled backup waits: the agent of a1 is too old, and must be upgraded first",
    ]);
  });

  it("wait for a node that is silent, and say so", async () => {
    const m = await running({ schedule: everyMinute });
    await m.contact("a1", "lost");
    await m.pass(60_000);
    expect(showCatalog(m.world, id).problems).toEqual([`its scheduled backup waits: ${id} is on a1, which does not answer`]);
  });

  it("make a new repository one at a time", async () => {
    const m = await running();
    await m.run("web", { backup: policy }, { volumes: [plain] });
    const first = await ask(m, { kind: "backup" });
    const second = await ask(m, { kind: "backup" }, "web.0.data");
    expect(shown(m, second).waiting).toBe(`job ${first} may be making the repository`);
    await report(m, first, { outcome: made });
    expect(shown(m, second).state).toBe("running");
  });

  it("leave no rows when their workload is purged", async () => {
    const m = await running({ schedule: everyMinute });
    await m.pass(60_000);
    await m.order("RemoveWorkload", "db", { purge: true, volumes: true });
    m.receipt("a1", "ReportVolume", id, { deleted: m.world.get(volumes, id)?.row.index });
    await m.pass();
    expect([m.world.count(volumeJobs), m.world.count(catalogs)]).toEqual([0, 0]);
  });
});

it("the schedule removes only its own snapshots", async () => {
  const m = await running({ snapshotSchedule: everyMinute, keepSnapshots: 2 });
  await ask(m, { kind: "snapshot" });
  await m.pass(240_000);
  await finishAll(m);
  expect(showCatalog(m.world, id).snapshots.map(({ scheduled }) => scheduled)).toEqual([false, true, true]);
});

it("a site's profile schedules the snapshots of a workload that has no schedule of its own", async () => {
  const m = await running();
  const snapshots = async (): Promise<number> => {
    await m.pass(240_000);
    await finishAll(m);
    return showCatalog(m.world, id).snapshots.length;
  };
  m.apply([adopted('snapshots = { schedule = "* * * * *", keep = 2 }')]);
  expect(await snapshots()).toBe(2);
  await m.run("db", { backup: { ...policy, snapshotSchedule: everyMinute, keepSnapshots: 4 } }, { volumes: [plain] });
  expect(await snapshots()).toBe(4);
});

it("a low pool loses its scheduled snapshots, the oldest first and only while it is low, and never those of a person", async () => {
  const m = await running({ snapshotSchedule: everyMinute, keepSnapshots: 9 }, { driver: "zfs" });
  await ask(m, { kind: "snapshot" });
  await m.pass(240_000);
  await finishAll(m);
  await m.run("db", { backup: policy }, { singleton: false, volumes: [{ ...plain, driver: "zfs" }] });
  const names = () => showCatalog(m.world, id).snapshots.map(({ name }) => name);
  const [own, busy, second, ...rest] = names();
  const reportLow = (key: string) => m.reportAgent("a1", { poolFaults: [{ key, name: key, isLow: true, lostSnapshots: [] }] });
  const nextRemoval = async (fault?: string) => {
    await m.pass(15_000);
    const [job] = ordered(m);
    const name = job?.row.task.kind === "remove-snapshot" ? job.row.task.name : undefined;
    if (job) await report(m, job.id, { outcome: fault ? { fault } : { snapshots: names().filter((each) => each !== name) } });
    return name;
  };
  reportLow("zfs");
  expect([await nextRemoval("it has a clone"), ordered(m), await nextRemoval()]).toEqual([busy, [], second]);
  reportLow("lvm");
  expect(await nextRemoval()).toBeUndefined();
  reportLow("zfs");
  for (const name of [...rest, undefined]) expect(await nextRemoval()).toBe(name);
  expect([rest.length > 0, names()]).toEqual([true, [own, busy]]);
});

describe("a restore", () => {
  it("stops the instance only when the data is ready, and swaps only when that has stopped", async () => {
    const m = await running();
    m.stopsTo = "stopping";
    const job = await ask(m, restore);
    expect([m.where("db"), refusal(m, "RequestVolumeJob", id, { task: restore })]).toEqual([
      ["a1 running"],
      `conflict: ${id} is being restored already`,
    ]);
    await report(m, job, { staged: true });
    expect(shown(m, job)).toMatchObject({ state: "staged", waiting: "its instance on a1 is stopping" });
    m.stopsTo = "stopped";
    await m.pass();
    expect([shown(m, job).state, m.why("db")]).toEqual(["swapping", [`volume: ${id} is being restored by job ${job}`]]);
    expect(refusal(m, "CancelVolumeJob", job)).toMatch(/^conflict/);
    await report(m, job, { outcome: {} });
    expect(m.where("db")).toEqual(["a1 running"]);
  });

  it("goes past a dead node's backup to a node that has restic, and waits for the fence", async () => {
    const m = await running();
    const backup = await ask(m, { kind: "backup" });
    await m.contact("a1", "lost");
    m.box("a2").lacks = { "program:restic": "restic is not installed" };
    const job = await ask(m, restore);
    expect([shown(m, backup).state, shown(m, job).waiting]).toEqual([
      "cancelled",
      "no node can take it: a2: restic is not installed",
    ]);
    expect(shown(m, job).unplaced).toBe(true);
    m.box("a2").lacks = {};
    await m.pass(6_000);
    await report(m, job, { staged: true });
    expect(shown(m, job).unplaced).toBeUndefined();
    expect([shown(m, job).waiting, m.world.get(volumes, id)?.row.node]).toEqual([
      expect.stringContaining("aether fence confirm a1"),
      "a1",
    ]);
    await m.order("ConfirmFence", "a1", { because: "unplugged" });
    await report(m, job, { outcome: {} });
    expect([m.where("db"), m.world.get(volumes, id)?.row.leftovers]).toEqual([["a2 running"], [{ node: "a1", folders: null }]]);
  });

  it("that is cancelled, or whose node is fenced, leaves the volume where it is", async () => {
    const m = await running();
    const first = await ask(m, { ...restore, node: "a2" });
    await m.order("CancelVolumeJob", first);
    await report(m, first, { staged: true });
    await report(m, first, { outcome: { fault: "it was cancelled" } });
    const second = await ask(m, { ...restore, node: "a2" });
    await m.contact("a2", "lost");
    await m.order("ConfirmFence", "a2", { because: "unplugged" });
    expect([shown(m, first).state, shown(m, second).outcome]).toEqual(["cancelled", { fault: "a2 is fenced" }]);
    expect([m.events("PlacementStopOrdered"), m.world.get(volumes, id)?.row.node]).toEqual([[], "a1"]);
  });

  it("leaves no copy of the old data that could be promoted", async () => {
    const m = await running({}, { replication: { everyMs: 3_600_000, maxPauseMs: 5_000 } });
    const job = await ask(m, restore);
    await report(m, job, { staged: true });
    expect(m.events("VolumeReplicaDropped").length).toBe(1);
    const copy = () => m.world.get(volumes, id)?.row.replica?.copy ?? null;
    // Until the swap has ended, the node has the old data, or half of each.
    await m.pass(60_000);
    expect(copy()).toBeNull();
    await report(m, job, { outcome: {} });
    await m.pass(5_000);
    expect(copy()).not.toBeNull();
  });

  it("on another node is not undone by the old node's note of an earlier promotion", async () => {
    const m = await running({}, { replication: { everyMs: 1_000, maxPauseMs: 5_000, maxLossMs: 3_600_000 } });
    const fence = (node: string) => m.contact(node, "lost").then(() => m.order("ConfirmFence", node, { because: "unplugged" }));
    await fence("a1");
    m.receipt("a2", "ReportVolume", id, { index: m.world.get(volumes, id)?.row.index, leftovers: [], unpacked: true });
    await m.pass(2_000);
    const promoted = m.world.get(volumes, id)?.row.promoted?.epoch;
    await fence("a2");
    m.join("a3");
    await report(m, await ask(m, restore), { staged: true });
    recover(m);
    m.receipt("a2", "ReportVolume", id, { promoted });
    expect(m.world.get(volumes, id)?.row.node).toBe("a3");
  });

  it("does not go on after a recovery, which may have lost its end", async () => {
    const m = await running();
    const job = await ask(m, restore);
    const settle = recover(m);
    expect(refusal(m, "RequestVolumeJob", id, { task: restore })).toContain("since the recovery");
    settle();
    await m.pass();
    expect(shown(m, job).outcome.fault).toContain("the cluster was recovered");
    expect(shown(m, await ask(m, restore)).state).toBe("running");
  });

  it("goes to a volume's new writer, and lets no reader start before its end", async () => {
    const m = await running();
    await m.order("StopWorkload", "db");
    await m.run("pg", { backup: policy }, { volumes: [{ ...plain, from: "db" }] });
    const job = await ask(m, restore);
    await m.run("report", {}, { volumes: [{ ...plain, from: "db.0", readOnly: true }] });
    await report(m, job, { staged: true });
    expect([shown(m, job).state, m.where("pg"), m.where("report")]).toEqual(["swapping", [], []]);
    await report(m, job, { outcome: {} });
    await m.pass(3_000);
    expect([m.where("pg"), m.where("report")]).toEqual([["a1 running"], ["a1 running"]]);
    expect(refusal(m, "RequestVolumeJob", id, { task: restore })).toContain("reads volume");
    expect(shown(m, await ask(m, { kind: "backup" })).state).toBe("running");
  });

  it("binds a volume that is only declared", async () => {
    const m = await running();
    m.box("a1").lacks = m.box("a2").lacks = { process: "not yet" };
    await m.run("test", {}, { volumes: [plain] });
    m.box("a2").lacks = {};
    const job = await ask(m, restore, "test.0.data");
    await report(m, job, { staged: true });
    expect(m.world.get(volumes, "test.0.data")?.row).toMatchObject({ node: "a2", used: true });
    expect(refusal(m, "RequestVolumeJob", "test.1.data", { task: restore })).toMatch(/^not_found/);
  });
});

describe("a tenant's people", () => {
  const deploy = { name: "deploy@shop", role: "operator" } as const;
  const container = { kind: "container", image: { reference: `registry.example/app@sha256:${"ab".repeat(32)}` } } as const;
  async function shop(): Promise<Market> {
    const m = await running();
    m.must("SetTenant", "shop", { tenant: { quota: {}, vlan: null } });
    m.must("AddOperator", deploy.name, { role: "operator" });
    return m;
  }
  function declare(m: Market, backup?: BackupPolicy, actor: typeof operator = deploy, volume = {}): string {
    const template = { ...container, volumes: [{ ...plain, path: "/data", ...volume }] };
    return refusal(m, "DeclareWorkload", "web", { spec: specOf({ tenant: "shop", ...(backup && { backup }) }, template) }, actor);
  }

  it("neither choose a repository nor reach another's", async () => {
    const m = await shop();
    expect([declare(m, policy), declare(m)]).toEqual([expect.stringMatching(/^forbidden/), "ok"]);
    expect(refusal(m, "RequestVolumeJob", "web.0.data", { task: restore }, deploy)).toBe(
      "conflict: workload web has no repository",
    );
    expect(refusal(m, "CancelVolumeJob", await ask(m, { kind: "backup" }), {}, deploy)).toMatch(/^not_found/);
    expect([declare(m, policy, operator), declare(m, { ...policy, schedule: everyMinute })]).toEqual(["ok", "ok"]);
  });

  it("take snapshots only within their disk quota, and the schedule goes on replacing its own", async () => {
    const m = await shop();
    m.must("SetTenant", "shop", { tenant: { quota: { diskBytes: 3.5 * GiB }, vlan: null } });
    await m.order("RemoveWorkload", "db", { purge: true, volumes: true });
    m.receipt("a1", "ReportVolume", id, { deleted: m.world.get(volumes, id)?.row.index });
    await m.order("DrainAgent", "a2");
    const backup = { ...policy, snapshotSchedule: everyMinute, keepSnapshots: 2 };
    await m.run("db", { tenant: "shop", backup }, { volumes: [plain] });
    await m.pass(240_000);
    await finishAll(m);
    expect(showCatalog(m.world, id)).toMatchObject({ snapshots: [{}, {}], problems: [] });
    expect(shown(m, await ask(m, { kind: "snapshot" })).outcome.fault).toMatch(/^with its snapshots, tenant shop would hold 4/);
  });

  it("name no location, which could lie in a volume of theirs", async () => {
    expect(declare(await shop(), undefined, deploy, { location: "/mnt/ssd" })).toMatch(/^forbidden.*location/);
  });

  it("get neither a hook nor other data into a process that an operator runs for them", async () => {
    const m = await shop();
    await m.run("web", { tenant: "shop", backup: policy }, { volumes: [plain] });
    const restoreFrom = (from: string) => refusal(m, "RequestVolumeJob", "web.0.data", { task: { ...restore, from } }, deploy);
    expect(declare(m, { ...policy, before: ["true"] })).toMatch(/^forbidden.*the kind process/);
    expect([restoreFrom("mine.0.data"), restoreFrom("web.0.data")]).toEqual([expect.stringMatching(/^forbidden/), "ok"]);
  });
});

it.each([
  [{ repository: { location: "/backups" } }, "password is missing"],
  [{ repository: { ...repository, location: "s3:https://s3.example/bucket" } }, "access_key is missing"],
  [{ repository: { ...repository, location: "sftp:backup@vault:db" } }, "host_key is missing"],
  [{ schedule: { cron: "soon", timeZone: "UTC" } }, "has 1 field, and needs 5"],
  [{ volumes: ["logs"] }, "no such volume"],
  [{ repository: { ...repository, password: "hunter2" } }, "one reference"],
  [{ repository: { ...repository, location: "sftp:-oProxyCommand=x@host:db" } }, "sftp:USER@HOST:PATH"],
  [{ repository: { ...repository, location: "s3:https://id:key@host/bucket" } }, "s3:https://HOST/BUCKET"],
])("the policy %j is refused", (changes, why) => {
  expect(() => new Market().declare("db", { backup: { ...policy, ...changes } }, { volumes: [plain] })).toThrow(why);
});
