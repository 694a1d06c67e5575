/** Stopping, starting and restarting an application, a service and one instance. */
import { planRestore } from "@aether/core/internal/cluster/backup-format/testing/plan-restore";
import { findOutage } from "@aether/core/internal/delivery/application/outage";
import { serviceBackup } from "@aether/core/internal/delivery/application/restore";
import { showService } from "@aether/core/internal/delivery/application/show";
import { services } from "@aether/core/internal/delivery/application/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { byName } from "@aether/core/internal/kernel/world";
import { registry } from "@aether/core/internal/registry";
import { volumeJobs } from "@aether/core/internal/storage/job/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { workloadConditions } from "@aether/core/internal/scheduling/workload/conditions";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { describe, expect, it } from "vitest";
import { serviceText, servingSite, Site } from "./testing/site.ts";

const data = 'volumes = [{ name = "data", path = "data", size = "1GiB" }]\nports = [{ name = "sql", protocol = "tcp" }]\n';
const database = (more = ""): string => `[[services]]\nname = "db"\ncommand = ["db"]\ncpu = 0.1\n${data}${more}\n`;
const quorum = (release = 1): string => database(`instances = 3\nmin_available = 2\nenvironment = { RELEASE = "${release}" }`);
const report = '[[jobs]]\nname = "report"\ncommand = ["task"]\ncpu = 0.1\nschedule = "*/5 * * * *"\nuses = ["db"]\n';
const shop = (release = 1): string => database() + serviceText(release, 'uses = ["db"]') + report;

const shown = (site: Site, id = "web") => showService(site.world, site.world.get(services, id)!, site.clock.now());
const states = (site: Site): string => `web ${shown(site).state}, db ${shown(site, "db").state}`;
const live = (site: Site, name: string): readonly string[] => site.show(name).instances.map((instance) => instance.name);
const listed = (site: Site) => site.routing()?.sides.flatMap(({ instances }) => instances.map(({ id }) => id)) ?? [];

function warningsOf(site: Site, command: Command): unknown {
  const answer = site.try(command);
  return answer.ok ? (answer.answer as { warnings: unknown }).warnings : answer.rejection.message;
}

const alerts = ({ world, clock }: Site) =>
  [...world.all(workloads)].flatMap(({ id, row }) =>
    workloadConditions.flatMap(({ check }) => {
      const finding = check(row, id, world, clock.now());
      return finding === null || finding === "unknown" ? [] : finding.summary;
    }),
  );

const isOurs = (noun: string): boolean => noun === "workload" || noun === services.name;
const backupOf = ({ world }: Site) =>
  registry.nouns.flatMap(({ name: noun, backup }) =>
    isOurs(noun) ? Array.from(world.all(byName(noun)), ({ id, row }) => ({ noun, id, wanted: backup?.wanted(row) })) : [],
  );
const restore = async (site: Site, backup: ReturnType<typeof backupOf>): Promise<void> => {
  site.apply(planRestore(registry, site.world, backup, isOurs).things.flatMap(({ events }) => events));
  await site.pass(5_000);
};

describe("a stopped service", () => {
  it("is drained first, and raises no alert", async () => {
    const site = await servingSite();
    for (const id of listed(site)) site.busy.add(id);
    await site.order("StopService", "web");
    expect([shown(site).state, site.split(), site.running()]).toEqual(["stopping", "web-r1 100% ×0", "web-r1 ×4"]);
    site.busy.clear();
    await site.pass();
    expect([shown(site).state, site.show("web-r1").state, site.running(), alerts(site)]).toEqual(["stopped", "stopped", "", []]);
  });

  it("stays so through scaling, the same blueprint and a new leader, and starts with its new total", async () => {
    const site = await servingSite();
    await site.order("StopService", "web");
    site.must("ScaleService", "web", { total: 9, cause: "cpu" }, memberOf("n1"));
    expect(shown(site).total).toBe(4);
    await site.order("ScaleService", "web", { total: 2, floor: 2, cause: "a test" });
    site.changeLeader();
    await site.deploy(serviceText(1));
    expect(site.running()).toBe("");
    await site.order("StartService", "web");
    expect([shown(site).state, site.split()]).toEqual(["running", "web-r1 100% ×2"]);
  });

  it("takes a release without running it, also a canary, and completes it once the start has proven it", async () => {
    const site = await servingSite();
    await site.order("StopService", "web");
    await site.deploy(serviceText(2), "canary");
    await site.pass(3_600_000);
    expect([site.deployment("web.2").isUntried, shown(site).state, site.running()]).toEqual([true, "stopped", ""]);
    await site.order("StartService", "web");
    expect([site.deployment("web.2").state, site.split()]).toEqual(["holding", "web-r2 100% ×4"]);
    await site.pass(15_000);
    expect([site.deployment("web.2").state, site.running()]).toEqual(["completed", "web-r2 ×4"]);
  });

  it.each([
    ["crashes", { restarts: 2, message: "exited with code 1" }, /crashed twice/],
    ["never becomes healthy", { phase: "starting" }, /was not healthy within/],
  ] as const)("returns to the last release that has run, if the one that it starts with %s", async (_, fault, reason) => {
    const site = await servingSite();
    await site.order("StopService", "web");
    await site.deploy(serviceText(2));
    await site.deploy(serviceText(3));
    site.reportOf = ({ row }) => (row.workload === "web-r3" ? fault : {});
    await site.order("StartService", "web");
    await site.pass(330_000);
    expect(site.deployment("web.3")).toMatchObject({ state: "rolled-back", reason: expect.stringMatching(reason) });
    expect([shown(site).state, site.split()]).toEqual(["running", "web-r1 100% ×4"]);
  });

  it("takes the services that were released with it back, if it crashes soon after the application's start", async () => {
    const blueprint = (release: number) =>
      database(`environment = { RELEASE = "${release}" }`) + serviceText(release, 'uses = ["db"]');
    const site = await servingSite(blueprint(1));
    await site.order("StopApplication", "shop");
    await site.deploy(blueprint(2));
    site.reportOf = ({ row }) => (row.workload === "web-r2" ? { phase: "starting" } : {});
    await site.order("StartApplication", "shop");
    await site.pass(30_000);
    site.reportOf = () => ({});
    await site.pass(2_000);
    site.reportOf = ({ row }) => (row.workload === "web-r2" ? { restarts: 2 } : {});
    await site.pass(60_000);
    expect(["db.2", "web.2"].map((id) => site.deployment(id).state)).toEqual(["rolled-back", "rolled-back"]);
    expect(site.running()).toBe("db ×1, web-r1 ×4");
  });

  it("keeps no deployment open while other services of its application run", async () => {
    const site = await servingSite(shop());
    await site.order("StopService", "web");
    await site.deploy(shop(2));
    expect([states(site), site.deployment("web.2").state]).toEqual(["web stopped, db running", "completed"]);
  });

  it("holds back the deployment of its user, which goes on after the start", async () => {
    const site = await servingSite(shop());
    expect(warningsOf(site, { type: "StopService", id: "db" })).toEqual(["shop/web uses shop/db, and runs on"]);
    await site.deploy(shop(2), "immediate");
    expect(site.deployment("web.2")).toMatchObject({ waitsForStart: true, reason: expect.stringContaining("app start shop/db") });
    await site.order("StartService", "db");
    await site.pass(15_000);
    expect(site.split()).toContain("web-r2 100% ×4");
  });

  it("is refused while a deployment would take the stop for its own failure", async () => {
    const site = await servingSite(shop());
    await site.deploy(database() + serviceText(2, 'uses = ["db"]\ndeployment.strategy = "canary"') + report);
    for (const command of [
      { type: "StopService", id: "db" },
      { type: "StopApplication", id: "shop" },
      { type: "StopWorkloadInstance", id: "web.1" },
    ])
      expect(site.refusal(command)).toBe("conflict: release 2 of web is observing");
  });

  it("is no other tenant's business", async () => {
    const site = await servingSite();
    const ann = { name: "ann@acme", role: "operator" } as const;
    for (const command of [
      { type: "StopService", id: "web" },
      { type: "StopApplication", id: "shop" },
      { type: "StopWorkloadInstance", id: "web.1" },
      { type: "RestartWorkloadInstance", id: "web-r1.1" },
    ])
      expect(site.refusal(command, ann)).toMatch(/^not_found/);
  });
});

describe("an application", () => {
  it("stops users first, starts them last, and pauses its jobs in between", async () => {
    const site = await servingSite(shop());
    site.busy.add(listed(site)[0] ?? "");
    await site.order("StopApplication", "shop");
    expect([site.running(), shown(site, "db").order?.waitsFor]).toEqual(["db ×1, web-r1 ×4", "shop/web to stop"]);
    site.busy.clear();
    site.changeLeader();
    await site.deploy(shop());
    await site.pass(300_000);
    expect([states(site), site.show("report").state, site.events("WorkloadRunDue")]).toEqual([
      "web stopped, db stopped",
      "stopped",
      [],
    ]);

    for (const node of ["a1", "a2"]) site.box(node).reports = { phase: "starting" };
    await site.order("StartApplication", "shop");
    expect([site.running(), shown(site).order?.waitsFor]).toEqual(["db ×1", "shop/db to be ready"]);
    for (const node of ["a1", "a2"]) site.box(node).reports = {};
    await site.pass();
    expect([states(site), site.show("report").state, site.events("WorkloadRunDue")]).toEqual([
      "web running, db running",
      "scheduled",
      [],
    ]);
  });

  it("restarts what is used before its users", async () => {
    const site = await servingSite(shop());
    await site.order("RestartApplication", "shop");
    await site.pass(40_000);
    const restarted = site.events("PlacementRestartOrdered").map(({ id }) => id.split(".")[0]);
    expect([restarted, shown(site).order]).toEqual([["db", "web-r1", "web-r1", "web-r1", "web-r1"], undefined]);
  });

  it("stops and starts although its services use each other", async () => {
    const site = await servingSite(database('uses = ["web"]') + serviceText(1, 'uses = ["db"]'));
    await site.order("StopApplication", "shop");
    expect(states(site)).toBe("web stopped, db stopped");
    await site.order("StartApplication", "shop");
    expect(states(site)).toBe("web running, db running");
  });

  it("comes back stopped from a backup, and is not started by an older one", async () => {
    const site = await servingSite(shop());
    const older = backupOf(site);
    await site.order("StopService", "db");
    await site.order("StopWorkloadInstance", "web.1");
    for (const { row } of site.world.all(services))
      expect(serviceBackup.row(serviceBackup.wanted(row), serviceBackup.observed?.(row))).toEqual(row);
    const other = new Site();
    await restore(other, backupOf(site));
    await restore(site, older);
    expect([site.running(), other.running(), backupOf(other)]).toEqual([
      "web-r1 ×3",
      "web-r1 ×3",
      expect.arrayContaining(backupOf(site)),
    ]);
  });

  it("is listed as kept by the plan of a restore, as are a stopped instance and a maintenance", async () => {
    const site = await servingSite(shop());
    const older = backupOf(site);
    await site.order("StopService", "db");
    await site.order("StopWorkloadInstance", "web.1");
    await site.order("ScaleService", "web", { total: 3, floor: 3, cause: "a test" });
    site.reportAgent("edge", { level: 8 });
    await site.order("SetRoutingMaintenance", "web", { maintenance: { retryAfterMs: 60_000 } });
    const { things, kept } = planRestore(registry, site.world, older, isOurs);
    expect(kept.map(({ why }) => why.replace(/,.*:/, ":"))).toEqual([
      "it is stopped: aether app start shop/db",
      "shop/web.1 is stopped: aether workload start shop/web.1",
      "it is in maintenance: aether ingress maintenance off shop/web",
    ]);
    expect(things.flatMap(({ fields }) => fields.map(({ field }) => field))).toEqual(["floor", "total"]);
  });

  it("keeps a restored release queued, and the end of the restore names it instead of waiting", async () => {
    const site = new Site();
    await site.deploy(shop(1));
    await site.pass(60_000);
    const backup = backupOf(site);
    await site.deploy(shop(2));
    await site.pass(60_000);
    await site.order("StopService", "db");
    await restore(site, backup);
    expect(findOutage(site.world, "web", site.clock.now())).toMatchObject({
      outlook: "lasting",
      why: expect.stringMatching(/^release 3 of web waits for .*db, which is stopped; first: aether app start .*db$/),
    });
    await site.order("StartService", "db");
    await site.pass(60_000);
    expect(site.deployment("web.3").state).toBe("completed");
  });
});

describe("one instance", () => {
  it("is drained, and stays stopped in the next release, even as a canary's first", async () => {
    const site = await servingSite();
    site.busy.add(listed(site)[0] ?? "");
    await site.order("StopWorkloadInstance", "web.0");
    expect([site.split(), site.running()]).toEqual(["web-r1 100% ×3", "web-r1 ×4"]);
    site.busy.clear();
    await site.deploy(serviceText(2), "canary");
    expect(live(site, "web-r2")).toEqual(["web-r2.1"]);
    await site.order("PromoteDeployment", "web.2", { full: true });
    await site.pass(15_000);
    await site.order("CompleteDeployment", "web.2");
    expect([live(site, "web-r2"), shown(site).state, alerts(site)]).toEqual([
      ["web-r2.1", "web-r2.2", "web-r2.3"],
      "running",
      [],
    ]);
    await site.order("StartWorkloadInstance", "web.0");
    expect(site.split()).toBe("web-r2 100% ×4");
  });

  it("restarts alone", async () => {
    const site = await servingSite(quorum());
    for (const id of ["db.1", "db.2", "db.1"]) await site.order("RestartWorkloadInstance", id);
    const restarted = site.events("PlacementRestartOrdered").map(({ id }) => id.slice(0, 4));
    expect([restarted, site.events("PlacementStopOrdered")]).toEqual([["db.1", "db.2", "db.1"], []]);
  });

  it("of a quorum holds back restarts and releases, and a second stop says what it costs", async () => {
    const site = await servingSite(quorum());
    expect(warningsOf(site, { type: "StopWorkloadInstance", id: "db.2" })).toEqual([]);
    await site.pass();
    for (const command of [
      { type: "RestartWorkloadInstance", id: "db.1" },
      { type: "RestartService", id: "db" },
      { type: "RestartWorkload", id: "db" },
    ])
      expect(site.refusal(command)).toBe("conflict: shop/db.2 is stopped, and only one instance may be down at a time");
    await site.deploy(quorum(2));
    expect([site.deployment("db.2").waitsForStart, live(site, "db")]).toEqual([true, ["db.0", "db.1"]]);
    expect(warningsOf(site, { type: "StopWorkloadInstance", id: "db.1" })).toEqual([
      expect.stringContaining("below its min_available = 2"),
    ]);
    await site.order("StartService", "db");
    await site.pass(40_000);
    expect(site.deployment("db.2").state).toBe("completed");
  });

  it("starts alone in a service that is stopped", async () => {
    const site = await servingSite(quorum());
    await site.order("StopService", "db");
    await site.order("StartWorkloadInstance", "db.1");
    expect([live(site, "db"), shown(site, "db").stoppedInstances]).toEqual([["db.1"], ["db.0", "db.2"]]);
  });

  it("of a workload stays stopped through an update, and says when it holds one up", async () => {
    const site = new Site();
    const volumes = [{ name: "data", path: "data", sizeBytes: 2 ** 20, driver: "folder" }] as const;
    await site.run("etcd", { replicas: 3 }, { volumes });
    await site.order("StopWorkloadInstance", "etcd.2");
    expect(site.show("etcd")).toMatchObject({ state: "running", desired: 2, stoppedInstances: ["etcd.2"] });
    await site.run("etcd", { replicas: 3 }, { volumes, environment: { NEW: "1" } });
    expect(site.why("etcd")).toEqual([expect.stringContaining("first: aether workload start etcd.2")]);
    await site.order("StartWorkloadInstance", "etcd.2");
    await site.pass(10_000);
    expect(site.show("etcd").instances.map(({ revision }) => revision)).toEqual([2, 2, 2]);
  });

  it("starts empty only with consent, and never on its old data in between", async () => {
    const site = await servingSite(quorum());
    await site.order("StopWorkloadInstance", "db.2");
    const command = { type: "StartWorkloadInstance", id: "db.2", empty: true };
    expect(site.refusal(command)).toMatch(/data is at stake: volume shop\/db.2.data is emptied; .* is kept for a day/);
    expect(site.refusal({ type: "RequestVolumeJob", id: "db.2.data", task: { kind: "empty" } })).toMatch(/^invalid/);
    await site.order("StartWorkloadInstance", "db.2", { empty: true, confirmVolumes: ["db.2.data"] });
    const [job] = site.world.by(volumeJobs, "volume", "db.2.data");
    expect([job?.row.order?.keepAs, live(site, "db")]).toEqual([expect.any(String), ["db.0", "db.1"]]);
    for (const state of [{ staged: true }, { outcome: {} }]) {
      const { order } = site.world.get(volumeJobs, job!.id)!.row;
      site.receipt(order!.node, "ReportVolumeJob", job!.id, { index: order!.index, ...state });
      await site.pass();
    }
    expect(live(site, "db")).toEqual(["db.0", "db.1", "db.2"]);
  });
});

it("a restart keeps min_available, also where that is all instances", async () => {
  const site = await servingSite(serviceText(1, 'min_available = 4\nports = [{ name = "http" }]'));
  const counts = new Set<number>();
  site.onEntry = () => void counts.add(listed(site).length);
  await site.order("RestartService", "web");
  await site.pass(60_000);
  expect([[...counts], site.show("web-r1").instances.map(({ run }) => run)]).toEqual([[4], [2, 2, 2, 2]]);
});
