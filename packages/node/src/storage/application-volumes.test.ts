/** A volume that belongs to an application, from its blueprint to the placements of its users. */
import { parseBlueprint } from "@aether/core/internal/delivery/blueprint/parse";
import { findUsers, planMove } from "@aether/core/internal/migration/volume/plan";
import { findVolumesWithoutBackup } from "@aether/core/internal/monitoring/health/checklist";
import { failedJob } from "@aether/core/internal/monitoring/why/volume-rules";
import type { Inquiry } from "@aether/core/internal/monitoring/why/chain";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { showVolume } from "@aether/core/internal/storage/volume/show";
import { volumeFull } from "@aether/core/internal/storage/volume/usage";
import { viewersOf, volumes } from "@aether/core/internal/storage/volume/state";
import { locateBackupReader } from "@aether/core/internal/workloads/exec/backup-stream";
import { resolveName } from "@aether/core/internal/workloads/names/resolve";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { sumAccount } from "@aether/core/internal/workloads/capacity/ledger";
import { isShared } from "@aether/core/internal/workloads/spec/storage";
import { liveUsersOf } from "@aether/core/internal/workloads/placement/volume-users";
import { GiB, specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { describe, expect, it } from "vitest";
import { Site } from "../delivery/deployments/testing/site.ts";
import { memory } from "../workloads/scheduler/testing/market.ts";
import { ask, report, restore, shown } from "./jobs/testing/job-market.ts";
import { locateGroup } from "@aether/core/internal/storage/claim/application-volumes";
import { SuccessorChosen } from "@aether/core/internal/workloads/successor/events";
import { subjectName } from "@aether/core/internal/monitoring/finding/named-finding";

const id = "shop._app.uploads";
const backup = '[volumes.backup]\nrepository = "/backups"\npassword = "${secrets:restic}"\n';

const volume = (more = ""): string => `[[volumes]]\nname = "uploads"\nsize = "1GiB"\n${more}\n`;
const user = (name: string, more = "", mount = "", list = "services"): string =>
  `[[${list}]]\nname = "${name}"\ncommand = ["run"]\ncpu = 0.1\nvolumes = [{ name = "uploads", path = "data"${mount} }]\n${more}\n`;
const shop = (more = ""): string => volume(more) + user("web", "instances = 2") + user("worker");

/** After each entry it checks that no local volume has a live user on another node. */
class Shop extends Site {
  constructor() {
    super();
    this.onEntry = () => {
      for (const { id: each, row } of this.world.all(volumes)) {
        const stray = liveUsersOf(this.world, each).find((placement) => placement.row.node !== row.node);
        if (stray !== undefined && !isShared(row.driver)) this.logged.push(`${stray.id} has ${each} on another node`);
      }
    };
  }

  volume(name = id) {
    return showVolume(this.world, this.world.get(volumes, name)!, this.clock.now());
  }

  nodes(): readonly string[] {
    const live = [...this.world.all(placements)].filter(({ row }) => row.ended === null);
    return [...new Set(live.map(({ row }) => row.node))].toSorted();
  }
}

async function deployed(text = shop()): Promise<Shop> {
  const site = new Shop();
  await site.deploy(text);
  return site;
}

function faultsOf(text: string): readonly string[] {
  const parsed = parseBlueprint(`name = "shop"\n${text}`, { env: {}, isFile: () => false, readText: () => "" });
  return "errors" in parsed ? parsed.errors.map(({ line, message }) => `${line}: ${message}`) : [];
}

describe("an application's volume", () => {
  it("exists once, has a name, and brings all its users to its node", async () => {
    const site = await deployed();
    expect([site.running(), site.nodes().length, site.world.count(volumes)]).toEqual(["web ×2, worker ×1", 1, 1]);
    expect(site.volume()).toMatchObject({ fullName: "shop/uploads", inUse: true, users: { length: 3 } });
    for (const word of ["shop/uploads", "uploads", id])
      expect(resolveName(site.world, { name: "admin" }, word, "volume")).toEqual([{ id, fullName: "shop/uploads" }]);
    expect((await site.deploy(shop())).services.map(({ action }) => action)).toEqual(["none", "none"]);
  });

  it("is another one in another application", async () => {
    const site = await deployed();
    await site.deploy(`name = "blog"\n${volume()}${user("writer")}`);
    const matches = resolveName(site.world, { name: "admin" }, "uploads", "volume");
    expect(matches.map((match) => match.id)).toEqual(["blog._app.uploads", id]);
  });

  it.each([
    ["constraints", 'constraints = { nodes = ["a3"] }'],
    ["room", 'memory = "12GiB"'],
  ])("is made where the %s of a service allow, also by a job that runs before it", async (_what, keys) => {
    const site = new Shop();
    site.join("a3", { memoryBytes: { total: 20 * GiB, outside: 0 }, cpuMillis: { total: 1_000, outside: 0 } });
    await site.deploy(volume() + user("web", keys) + user("seed", 'before = ["web"]', "", "jobs"));
    expect(site.where("seed")).toEqual(["a3 running"]);
  });

  it("says why no node can take all its users", async () => {
    const site = await deployed(volume() + user("web", 'memory = "5GiB"') + user("worker", 'memory = "5GiB"'));
    expect([site.running(), site.why("web")?.join()]).toEqual([
      "",
      expect.stringContaining("of web, worker, which share a volume"),
    ]);
  });

  it("stays in use when a service is removed and purged, and comes back after the last", async () => {
    const site = await deployed();
    await site.order("RemoveService", "web");
    await site.pass(5_000);
    await site.order("RemoveWorkload", "web", { purge: true, volumes: true });
    expect(site.volume()).toMatchObject({ deleting: false, workload: "worker", users: { length: 1 } });
    expect(site.refusal({ type: "DeleteVolume", id })).toContain("may be using");
    await site.order("RemoveService", "worker");
    await site.pass(5_000);
    await site.deploy(volume() + user("api"));
    expect([site.running(), site.events("VolumeBound").length]).toEqual(["api ×1", 1]);
  });

  it("needs consent only when its last mount goes", async () => {
    const site = await deployed();
    const bare = (name: string): string => `[[services]]\nname = "${name}"\ncommand = ["run"]\n`;
    await site.deploy(volume() + bare("web") + user("worker"));
    expect(site.refusal(site.command(bare("web") + bare("worker")))).toMatch(/volume shop\/uploads .*unused/);
  });

  it("gets no new writer while a service that has left the blueprint may still write", async () => {
    const site = await deployed(volume() + user("pg"));
    const renamed = volume() + user("postgres");
    expect(site.refusal(site.command(renamed))).toContain("pg is not in the blueprint, and would go on writing");
    site.stopsTo = "stopping";
    await site.order("RemoveService", "pg");
    await site.deploy(renamed);
    expect(site.running()).toBe("pg ×1");
    site.stopsTo = "stopped";
    await site.pass(5_000);
    expect(site.running()).toBe("postgres ×1");
  });

  it("keeps its id and its users when the application is renamed", async () => {
    const site = await deployed();
    await site.deploy(`name = "store"\n${shop()}`, undefined, { renames: { application: "shop" }, force: true });
    await site.pass(12_000);
    expect([site.world.count(volumes), site.running()]).toEqual([1, "web ×2, worker ×1"]);
    expect(site.volume()).toMatchObject({ fullName: "store/uploads", users: { length: 3 } });
  });

  it.each([
    ["refused", 1],
    ["failed", 0],
  ])("is forgotten at a refusal only if no user has run: after one that has %s, %i times", async (phase, times) => {
    const site = new Shop();
    for (const node of ["a1", "a2"]) site.box(node).reports = { phase: "starting" };
    await site.deploy(volume() + user("web") + user("worker"));
    site.report("web", { phase });
    site.report("worker", { phase: "refused" });
    expect(site.events("VolumeReleased")).toHaveLength(times);
  });

  it("grows once, and none of its users restarts", async () => {
    const site = await deployed();
    site.reportAgent(site.volume().node, { level: 9 });
    await site.deploy(shop().replace("1GiB", "2GiB"));
    expect([site.volume().sizeBytes, site.events("VolumeGrown").length]).toEqual([2 * GiB, 1]);
    await site.pass(120_000);
    expect([site.events("PlacementStopOrdered"), site.events("PlacementRestartOrdered")]).toEqual([[], []]);
    expect((await site.deploy(shop().replace("1GiB", "2GiB"))).services.map(({ action }) => action)).toEqual(["none", "none"]);
  });

  it("keeps the room for its growth while its users stop, and holds it once", async () => {
    const site = await deployed();
    const [node = ""] = site.nodes();
    const readReservedDisk = (): number => sumAccount(site.world, "node", node).reserved.diskBytes;
    site.stopsTo = "stopping";
    await site.deploy(shop().replace("1GiB", "60GiB"));
    await site.pass(10_000);
    expect(site.events("SuccessorChosen")).toHaveLength(3);
    const resources = { cpuMillis: 100, memoryBytes: GiB, diskBytes: 50 * GiB };
    await site.run("rival", { constraints: { ...specOf().constraints, nodes: [node] } }, { resources });
    expect(site.why("rival")).toContainEqual(expect.stringContaining("disk:"));
    expect(readReservedDisk()).toBe(60 * GiB);

    site.stopsTo = "stopped";
    await site.pass(120_000);
    expect(site.running()).toBe("web ×2, worker ×1");
    expect(site.volume().sizeBytes).toBe(60 * GiB);
    expect(readReservedDisk()).toBe(60 * GiB);
  });

  it("does not grow into the disk that one user gives up, because that user may stop last", async () => {
    const site = await deployed(volume() + user("api") + user("web", 'disk = "50GiB"'));
    await site.deploy(volume().replace("1GiB", "60GiB") + user("api") + user("web"));
    await site.pass(120_000);
    expect(site.events("PlacementStopOrdered")).toEqual([]);
    expect(site.why("web")).toContainEqual(expect.stringContaining("disk:"));
  });

  it("stops all users for a drain, and they wait for its node", async () => {
    const site = await deployed();
    await site.order("DrainAgent", site.volume().node);
    await site.pass(5_000);
    expect([site.running(), site.why("worker")?.join()]).toEqual(["", expect.stringContaining("shop/uploads is on")]);
  });

  it("migrates with all users and their own volumes, to a node that suits them all", async () => {
    const own = `[[services]]\nname = "db"\ncommand = ["run"]\nconstraints = { nodes = ["a1", "a2"] }
      volumes = [{ name = "uploads", path = "up" }, { name = "data", path = "data", size = "1GiB" }]\n`;
    const site = await deployed(shop() + own);
    site.join("a3");
    site.reportAgent("a3", { level: 8 });
    for (const named of [id, "db.0.data"]) {
      const plan = planMove(site.world, { volume: named });
      if ("rejected" in plan) throw new Error(plan.message);
      expect([plan.volumes.map((move) => move.id).toSorted(), findUsers(site.world, plan.volumes).length]).toEqual([
        ["db.0.data", id],
        4,
      ]);
    }
    expect(planMove(site.world, { volume: id, to: "a3" })).toMatchObject({ message: expect.stringContaining("cannot take") });
    expect(planMove(site.world, { volume: id, storage: { driver: "drbd" } })).toHaveProperty("rejected");
  });
});

describe("a volume that is added to running singletons", () => {
  const singleton = (name: string, more = ""): string =>
    `[[services]]\nname = "${name}"\nimage = "${image}"\nmemory = "2GiB"\nsingleton = true\n${more}\n`;
  const mount = 'volumes = [{ name = "uploads", path = "/data" }]';
  const image = `registry.example/shop@sha256:${"1".repeat(64)}`;

  const listChosenNodes = (site: Shop): readonly string[] => Array.from(site.world.all(successors), ({ row }) => row.node);

  async function beginUpdate(): Promise<Shop> {
    const site = await deployed(singleton("web") + singleton("worker"));
    expect(site.nodes()).toHaveLength(2);
    site.loadsInputs = false;
    await site.deploy(volume() + singleton("web", mount) + singleton("worker", mount));
    return site;
  }

  async function endLoads(site: Shop, fault: string | null): Promise<void> {
    for (const { id: instance, row } of Array.from(site.world.all(successors)))
      site.receipt(row.node, "ReportSuccessor", instance, { index: row.chosen.index, fault });
    await site.pass(150_000);
  }

  it("is made on the one node on which their successors hold room", async () => {
    const site = await beginUpdate();
    const [node] = listChosenNodes(site);
    // They take all the room that is not held.
    await site.run("rival", { replicas: 18 }, memory(1));
    await endLoads(site, null);
    expect([...site.where("web"), ...site.where("worker")]).toEqual([`${node} running`, `${node} running`]);
  });

  it("is made on another node if the chosen one stops bidding after they have stopped", async () => {
    const site = await beginUpdate();
    const [chosen = ""] = listChosenNodes(site);
    const other = chosen === "a1" ? "a2" : "a1";
    site.box(chosen).bidMs = Infinity;
    await endLoads(site, null);
    expect(site.where("web")).toEqual([`${other} running`]);
    expect(site.where("worker")).toEqual([`${other} running`]);
  });

  it("is not tied to the node of successors of an earlier revision", async () => {
    const site = await beginUpdate();
    const locate = () => locateGroup(site.world, site.show("web").spec);
    expect(locate()).toEqual({ node: listChosenNodes(site)[0] });
    for (const { id: instance, row } of Array.from(site.world.all(successors))) {
      const { chosen: _chosen, report: _report, ...choice } = row;
      site.apply([SuccessorChosen.of(instance, { ...choice, revision: row.revision - 1 })]);
    }
    expect(locate()).not.toHaveProperty("node");
  });

  it("leaves a node that cannot load it under a tight quota, also if the update lowers disk and raises memory", async () => {
    const site = new Shop();
    site.loadsInputs = false;
    site.must("SetTenant", "acme", { tenant: { quota: { memoryBytes: 3 * GiB }, vlan: null } });
    await site.deploy(singleton("web", 'disk = "5GiB"'), undefined, { tenant: "acme" });
    const larger = singleton("web", `disk = "1GiB"\n${mount}`).replace("2GiB", "3GiB");
    await site.deploy(volume() + larger, undefined, { tenant: "acme" });
    const other = listChosenNodes(site).includes("a1") ? "a2" : "a1";
    await endLoads(site, "no space left on device");
    expect(listChosenNodes(site)).toEqual([other]);
  });

  it("gets no replica on a node that is too small for the size that an update is about to give it", async () => {
    const site = await deployed(volume() + singleton("web", mount));
    site.loadsInputs = false;
    const other = site.box(site.volume().node === "a1" ? "a2" : "a1");
    other.offer = { ...other.offer, diskBytes: { total: 30 * GiB, outside: 0 } };
    await site.deploy(volume('replicate_every = "1m"').replace("1GiB", "60GiB") + singleton("web", mount));
    await site.pass(60_000);
    expect(site.world.get(volumes, id)?.row).toMatchObject({
      sizeBytes: GiB,
      replica: null,
      fault: expect.stringContaining("has room for a replica"),
    });
  });

  it("grows only when the node of its replica has the room too", async () => {
    const replicated = volume('replicate_every = "1m"') + singleton("web", mount);
    const site = await deployed(replicated);
    await site.pass(60_000);
    const holder = site.box(site.world.get(volumes, id)!.row.replica!.node);
    const { offer } = holder;
    holder.offer = { ...offer, diskBytes: { total: 30 * GiB, outside: 0 } };
    await site.deploy(replicated.replace("1GiB", "60GiB"));
    expect(listChosenNodes(site)).toEqual([]);
    expect(site.why("web")?.join()).toContain("lacks the room for the larger replica");
    expect(site.running()).toBe("web ×1");
    holder.offer = offer;
    await site.pass(30_000);
    await endLoads(site, null);
    expect(site.volume().sizeBytes).toBe(60 * GiB);
  });

  it("takes all successors to another node if the first cannot load the update", async () => {
    const site = await beginUpdate();
    const other = listChosenNodes(site).includes("a1") ? "a2" : "a1";
    await endLoads(site, "no space left on device");
    expect(listChosenNodes(site)).toEqual([other, other]);
  });
});

describe("the other volumes of its users", () => {
  const withOwn = (name: string, more = ""): string =>
    user(name, more).replace("}]", '}, { name = "own", path = "own", size = "1GiB" }]');

  function moved(site: Shop, named: string): readonly string[] {
    const plan = planMove(site.world, { volume: named });
    return "rejected" in plan ? [plan.message] : plan.volumes.map((move) => move.id).toSorted();
  }

  it("migrate together, also that of an instance which was scaled away", async () => {
    const site = await deployed(volume() + withOwn("web", "instances = 2") + withOwn("db"));
    await site.order("ScaleService", "web", { total: 1, cause: "by hand" });
    await site.pass(12_000);
    for (const named of ["web.1.own", id]) expect(moved(site, named)).toEqual(["db.0.own", id, "web.0.own", "web.1.own"]);
  });

  it("are not left behind when the volume of a removed service migrates", async () => {
    const site = await deployed(volume() + withOwn("web") + withOwn("db"));
    await site.order("RemoveService", "web");
    await site.pass(12_000);
    expect(moved(site, "web.0.own")).toEqual(["db.0.own", id, "web.0.own"]);
  });

  it("migrate together after their application was removed, so that it can be deployed again", async () => {
    const site = await deployed(volume() + withOwn("web") + withOwn("db"));
    for (const service of ["web", "db"]) await site.order("RemoveService", service);
    await site.pass(12_000);
    for (const named of ["web.0.own", id]) expect(moved(site, named)).toEqual(["db.0.own", id, "web.0.own"]);
  });

  it("must be on one node before their services share a volume", async () => {
    const apart = (name: string, node: string): string =>
      withOwn(name, `constraints = { nodes = ["${node}"] }`).replace('{ name = "uploads", path = "data" }, ', "");
    const site = await deployed(apart("web", "a1") + apart("db", "a2"));
    expect(site.refusal(site.command(volume() + withOwn("web") + withOwn("db")))).toContain(
      "shop/web.0.own is on a1, and shop/db.0.own on a2",
    );
  });

  it("are emptied without it, and the other users run on", async () => {
    const site = await deployed(volume() + withOwn("db") + user("worker"));
    await site.order("StartWorkloadInstance", "db.0", { empty: true, confirmVolumes: ["db.0.own"] });
    const jobs = [...site.world.all(volumeJobs)];
    expect(jobs.map(({ row }) => row.volume)).toEqual(["db.0.own"]);
    await report(site, jobs[0]!.id, { staged: true });
    await site.pass(3_000);
    expect(site.running()).toBe("worker ×1");
  });
});

describe("with stopped users", () => {
  it("a restore starts only those that ran", async () => {
    const site = await deployed(shop(backup) + user("api"));
    await site.order("StopService", "api");
    await site.order("StopWorkloadInstance", "web.0");
    await site.pass(5_000);
    const job = await ask(site, { ...restore, from: id, path: "photos" }, id);
    await report(site, job, { staged: true });
    await site.pass(3_000);
    expect([shown(site, job).state, site.running()]).toEqual(["swapping", ""]);
    await report(site, job, { outcome: {} });
    await site.pass(3_000);
    expect(site.running()).toBe("web ×1, worker ×1");
  });

  it("a full volume raises its alert while any user runs", async () => {
    const site = await deployed();
    await site.order("StopService", site.volume().workload!);
    await site.pass(5_000);
    expect(volumeFull.check(site.world.get(volumes, id)!.row, id, site.world, site.clock.now())).toBe("unknown");
  });

  it("the hints lead to an empty volume", async () => {
    const site = await deployed();
    for (const command of [{ type: "DeleteVolume" }, { type: "RequestVolumeJob", task: { kind: "empty" } }])
      expect(site.try({ ...command, id })).toMatchObject({
        rejection: { hint: expect.stringContaining("aether app stop shop") },
      });
    await site.order("StopApplication", "shop");
    await site.pass(5_000);
    expect(site.refusal({ type: "DeleteVolume", id })).toBe("accepted");
  });
});

describe("a service's own volume", () => {
  const own = (more = ""): string => user("web", more, ', size = "1GiB"');

  it("becomes the application's under its id, and a rollback keeps it shared", async () => {
    const site = await deployed(own());
    await site.deploy(volume() + user("web") + user("worker"));
    expect([site.world.count(volumes), site.volume("web.0.uploads").fullName]).toEqual([1, "shop/uploads"]);
    await site.order("RevertService", "web");
    await site.pass(12_000);
    expect([site.running(), site.volume("web.0.uploads").users?.length]).toEqual(["web ×1, worker ×1", 2]);
  });

  it("is not emptied with its former instance after a rollback", async () => {
    const site = await deployed(own());
    await site.deploy(volume() + user("web") + user("worker"));
    await site.order("RevertService", "web");
    await site.pass(60_000);
    const command = { type: "StartWorkloadInstance", id: "web.0", empty: true, confirmVolumes: ["web.0.uploads"] };
    expect(site.refusal(command)).toContain("has no volume of its own");
  });

  it("must be named if several instances have one", async () => {
    const site = await deployed(own("instances = 2"));
    expect(site.refusal(site.command(shop()))).toContain("only one can become shop/uploads");
    expect(site.refusal(site.command(shop('from = "wbe"')))).toContain("has no volume uploads");
    expect(site.refusal(site.command(shop('from = "web.1"')))).toMatch(/web.0.uploads .*unused/);
    await site.deploy(shop('from = "web.1"'), undefined, { confirmVolumes: ["web.0.uploads"] });
    await site.pass(12_000);
    expect(site.volume("web.1.uploads").users).toHaveLength(3);
  });
});

describe("its data", () => {
  it("is swapped only after the last user has stopped", async () => {
    const site = await deployed(shop(backup) + user("nginx", "", ', access = "read-only"'));
    const job = await ask(site, { ...restore, from: id }, id);
    site.stopsTo = "stopping";
    await report(site, job, { staged: true });
    const users = liveUsersOf(site.world, id);
    expect(users.map(({ row }) => row.stop)).toEqual(["updated", "updated", "updated", "updated"]);
    for (const { id: placement, row } of users) {
      expect(shown(site, job).state).toBe("staged");
      site.receipt(row.node, "ReportPlacement", placement, { ...row.report?.state, phase: "stopped" });
      await site.pass();
    }
    expect([shown(site, job).state, site.running()]).toEqual(["swapping", ""]);
    await report(site, job, { outcome: {} });
    await site.pass(3_000);
    expect(site.running()).toBe("nginx ×1, web ×2, worker ×1");
  });

  it("is backed up on its schedule, with the hooks in the service that the policy names", async () => {
    const site = await deployed(shop(`${backup}schedule = "* * * * *"\nservice = "worker"\nbefore = ["sync"]`));
    await site.pass(60_000);
    expect(site.world.by(volumeJobs, "volume", id).map(({ row }) => row.order)).toMatchObject([
      { lead: "worker", policy: { before: ["sync"] } },
    ]);
  });

  it("is kept from a tenant's people in its backups too, if they may not copy from its users", async () => {
    const site = new Shop();
    site.must("SetTenant", "acme", { tenant: { quota: {}, vlan: null } });
    await site.deploy(volume(backup) + user("web", 'user = "root"'), undefined, { tenant: "acme" });
    const job = await ask(site, { kind: "read", from: id, backup: restore.backup }, id);
    const locate = (name: string) =>
      locateBackupReader(site.world, { name }, "shop", { t: "backup", job, action: "list", path: "" });
    expect(locate("admin")).toHaveProperty("node");
    expect(locate("ann@acme")).toMatchObject({ message: expect.stringContaining("a process that names its user") });
  });

  it("goes to its replica after a fence, with all users", async () => {
    const site = await deployed(shop('replicate_every = "1m"\nmax_loss = "10m"'));
    const { node, replication } = site.volume();
    await site.contact(node, "lost");
    expect(site.events("VolumePromotionOrdered")).toEqual([]);
    await site.order("ConfirmFence", node, { because: "unplugged" });
    const { index } = site.world.get(volumes, id)!.row;
    site.receipt(replication!.node!, "ReportVolume", id, { index, leftovers: [], unpacked: true });
    await site.pass(5_000);
    expect([site.running(), site.nodes()]).toEqual(["web ×2, worker ×1", [replication?.node]]);
  });

  it("keeps its replica while a release that would not fit the replica's node can still be taken back", async () => {
    const replicated = volume('replicate_every = "1m"');
    const site = await deployed(replicated + user("web") + user("worker"));
    const pinned = `constraints = { nodes = ["${site.volume().node}"] }\nenvironment = { RELEASE = "2" }`;
    site.stopsTo = "stopping";
    await site.deploy(replicated + user("web") + user("worker", pinned));
    await site.pass(60_000);
    expect(site.events("VolumeReplicaDropped")).toEqual([]);
    site.stopsTo = "stopped";
    await site.pass(60_000);
    expect(site.events("VolumeReplicaDropped")).toHaveLength(1);
  });

  it("on shared storage is used on several nodes, which all see it and cannot take one snapshot", async () => {
    const site = await deployed(volume('driver = "shared"') + user("web", "instances = 2\nspread_strict = true"));
    expect([site.nodes(), viewersOf(site.world.get(volumes, id)!.row).toSorted()]).toEqual([
      ["a1", "a2"],
      ["a1", "a2"],
    ]);
    expect(shown(site, await ask(site, { kind: "snapshot" }, id)).outcome.fault).toContain("cannot pause it");
  });
});

it.each([
  [volume() + '[[services]]\nname = "web"\ncommand = ["run"]', "2: no service or job mounts uploads"],
  [volume() + user("web", "", ', size = "2GiB"'), "10: uploads is the application's volume, so a mount has no size"],
  [shop('driver = "drbd"'), "5: a DRBD volume follows one instance, so it cannot be the application's"],
  [shop('location = "here"'), "5: the location is no absolute path"],
  [shop() + user("cron", 'user = "ann"'), "22: web writes to uploads as the default user, and cron as the user ann"],
  [
    volume() + user("vm", 'kind = "vm"\nimage = "debian:12"').replace('"data"', '"/data"'),
    "10: a machine gets a disk, which a second user would corrupt",
  ],
])("blueprint %# is refused at the line that is wrong", (text, fault) => expect(faultsOf(text)).toEqual([fault]));

it("writers with different users need a mode, and instances that exclude each other shared storage", () => {
  expect(faultsOf(shop('mode = "777"') + user("cron", 'user = "ann"'))).toEqual([]);
  const site = new Shop();
  const spread = volume() + user("web", "instances = 2\nspread_strict = true");
  expect(site.refusal(site.command(spread))).toContain("run on one node, but the instances of web have a strict spread");
  const frozen = shop(`driver = "shared"\n${backup}schedule = "@daily"\nmethod = "snapshot"`);
  expect(site.refusal(site.command(frozen))).toContain("no node could pause them all");
});

it("containers of different images count as different users", () => {
  const site = new Shop();
  const container = (name: string, image: string, digit: string): string =>
    user(name, `image = "docker.io/library/${image}@sha256:${digit.repeat(64)}"`).replace('"data"', '"/data"');
  const outcome = (more: string, image: string): string =>
    site.refusal(site.command(volume(more) + container("web", "php", "1") + container("cron", image, "2")));
  expect(outcome("", "node")).toContain("as the user of the image docker.io/library/php, and cron as the user of the image");
  expect(outcome("", "php")).toBe("accepted");
});

it("one service backs up several volumes whose policies differ only in what they leave out", () => {
  const declared = (name: string): string => volume(`${backup}exclude = ["${name}/cache"]`).replace('"uploads"', `"${name}"`);
  const web = user("web").replace("}]", '}, { name = "media", path = "media" }]');
  const policyOf = (text: string) => new Shop().command(text) as object;
  expect(policyOf(declared("uploads") + declared("media") + web)).toMatchObject({
    services: [{ content: { spec: { backup: { volumes: ["uploads", "media"], exclude: ["uploads/cache", "media/cache"] } } } }],
  });
  expect(faultsOf(volume(backup) + user("web", backup.replace("volumes.", "services.")))).toEqual([]);
});

it("health names an application's volume that has no backup", async () => {
  expect(findVolumesWithoutBackup((await deployed()).world).lacking).toBe("volumes without a backup: shop/uploads");
});

it("a finding calls an application's volume by its full name", async () => {
  const { world } = await deployed();
  expect(subjectName(world, "volume", id)).toBe("shop/uploads");
});

it("after a failed backup, why advises to mend the cause and then to back up the application", async () => {
  const site = await deployed(shop(backup));
  const { world } = site;
  await report(site, await ask(site, { kind: "backup" }, id), { outcome: { fault: "Permission denied (publickey)" } });
  expect(failedJob(world.get(volumes, id)!, { world } as unknown as Inquiry)?.next).toBe(
    "mend that cause first, then: aether app backup create shop",
  );
});
