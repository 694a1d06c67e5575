/** The jobs of a blueprint: before a release, and on a schedule. */
import { describe, expect, it } from "vitest";
import { planRestore } from "@aether/core/internal/cluster/backup-format/testing/plan-restore";
import { services } from "@aether/core/internal/delivery/application/state";
import { isInUse } from "@aether/core/internal/workloads/artifact/state";
import { DeploymentRequested } from "@aether/core/internal/delivery/deployment/events";
import { releaseOf as sampleRelease, rolloutOf } from "@aether/core/internal/delivery/release/testing/releases";
import { registry } from "@aether/core/internal/registry";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { byName } from "@aether/core/internal/kernel/world";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { serviceText, Site } from "./testing/site.ts";

const job = (name: string, release: number, more: string): string =>
  `[[jobs]]\nname = "${name}"\ncommand = ["task"]\ncpu = 0.1\nenvironment = { RELEASE = "${release}" }\n${more}\n`;
const migrate = (release: number, more = ""): string => job("migrate", release, `before = ["web"]\n${more}`);
const nightly = (release: number): string => job("nightly", release, 'schedule = "30 2 * * *"');
const database = '[[services]]\nname = "db"\ncommand = ["db"]\nvolumes = [{ name = "data", path = "data", size = "1GiB" }]\n';
const shop = (release: number): string => serviceText(release) + migrate(release) + nightly(release);

const ann = { name: "ann@acme", role: "operator" } as const;

const starts = (site: Site, name: string): number =>
  site.events("PlacementMade").filter(({ id }) => id.startsWith(`${name}.`)).length;
const releaseOf = (site: Site, name: string) => site.show(name).spec.template.environment["RELEASE"];

async function finish(site: Site, phase: "succeeded" | "failed", name = "migrate"): Promise<void> {
  site.report(name, { phase, message: `exited with code ${phase === "failed" ? 1 : 0}` });
  await site.pass(12_000);
}

async function runningShop(): Promise<Site> {
  const site = new Site();
  await site.deploy(shop(1));
  await finish(site, "succeeded");
  return site;
}

describe("a release with a migration, deployed while the application is stopped", () => {
  const blueprint = (release: number): string =>
    database + serviceText(release, 'uses = ["db"]') + migrate(release, 'uses = ["db"]');

  async function stopAndDeploy(format = blueprint): Promise<Site> {
    const site = new Site();
    await site.deploy(format(1));
    await site.pass(15_000);
    await finish(site, "succeeded");
    await site.pass(15_000);
    await site.order("StopApplication", "shop");
    await site.deploy(format(2));
    expect(site.running()).toBe("");
    return site;
  }

  it.each([
    ["succeeded", "db ×1, web-r2 ×4"],
    ["failed", "db ×1, web-r1 ×4"],
  ] as const)("keeps the service down until the job has %s", async (phase, running) => {
    const site = await stopAndDeploy();
    await site.order("StartApplication", "shop");
    site.changeLeader();
    await site.pass(15_000);
    expect(site.running()).toBe("db ×1, migrate ×1");
    await finish(site, phase);
    expect(site.running()).toBe(running);
  });

  it.each([
    ["succeeded", 2],
    ["failed", 1],
  ] as const)("leaves all services with one release when the job has %s", async (phase, release) => {
    const withWorker = (number: number): string =>
      blueprint(number).replace('["db"]', `["db"]\nenvironment = { RELEASE = "${number}" }`) +
      serviceText(number, "", "0", "worker");
    const site = await stopAndDeploy(withWorker);
    await site.pass(900_000);
    await site.order("StartApplication", "shop");
    await site.pass(30_000);
    await finish(site, phase);
    await site.pass(60_000);
    expect([site.running(), releaseOf(site, "db")]).toEqual([
      `db ×1, web-r${release} ×4, worker-r${release} ×4`,
      String(release),
    ]);
  });

  it("comes first also when the services are started one by one", async () => {
    const site = await stopAndDeploy();
    await site.order("StartService", "db");
    await site.order("StartService", "web");
    expect(site.running()).toBe("db ×1, migrate ×1");
    await finish(site, "succeeded");
    expect(site.running()).toBe("db ×1, web-r2 ×4");
  });

  it("comes first also when one instance is started", async () => {
    const site = await stopAndDeploy();
    await site.order("StartService", "db");
    await site.order("StartWorkloadInstance", "web.0");
    await site.order("StartWorkloadInstance", "web.2");
    expect(site.running()).toBe("db ×1, migrate ×1");
    await finish(site, "succeeded");
    expect(site.running()).toBe("db ×1, web-r2 ×2");
  });

  it.each([
    ["StartApplication", "shop", 4],
    ["StartService", "web", 4],
    ["StartWorkloadInstance", "web.0", 1],
  ])("is waited for by a %s that comes when it has just begun", async (type, id, instances) => {
    const site = await stopAndDeploy();
    await site.order("StartService", "db");
    site.isLate = true;
    site.report("migrate", { phase: "succeeded" });
    await site.pass();
    expect(site.deployment("web.2").state).toBe("shifting");
    await site.order(type, id);
    expect(site.running()).toBe("db ×1");
    site.isLate = false;
    await site.pass(15_000);
    expect([site.deployment("web.2").state, site.running()]).toEqual(["completed", `db ×1, web-r2 ×${instances}`]);
  });

  it("gives a warning if the service starts while the job's database stays stopped", async () => {
    const site = await stopAndDeploy();
    expect(site.try({ type: "StartService", id: "web" })).toMatchObject({
      answer: { warnings: expect.arrayContaining([expect.stringContaining("starts with its earlier release")]) },
    });
  });
});

describe("a stopped service that is released together with one that runs", () => {
  const blueprint = (release: number): string =>
    serviceText(release) + serviceText(release, "", "0", "worker") + migrate(release);

  async function stopAndDeploy(): Promise<Site> {
    const site = new Site();
    await site.deploy(blueprint(1));
    await finish(site, "succeeded");
    await site.pass(15_000);
    await site.order("StopService", "worker");
    await site.deploy(blueprint(2));
    await site.pass(900_000);
    return site;
  }

  it.each([
    ["succeeded", "web-r2 ×4, worker-r2 ×4"],
    ["failed", "web-r1 ×4, worker-r1 ×4"],
  ] as const)("has the same release as the other after the migration has %s", async (phase, running) => {
    const site = await stopAndDeploy();
    await finish(site, phase);
    await site.pass(15_000);
    expect(site.deployment("worker.2").state).toBe(phase === "failed" ? "rolled-back" : "completed");
    await site.order("StartService", "worker");
    expect(site.running()).toBe(running);
  });

  it.each([
    ["succeeded", "web-r2 ×4, worker-r2 ×4"],
    ["failed", "web-r1 ×4, worker-r1 ×4"],
  ] as const)("starts without waiting for the other, and follows it when the migration has %s", async (phase, running) => {
    const site = await stopAndDeploy();
    await site.order("StartService", "worker");
    await site.pass(60_000);
    expect(site.running()).toBe("migrate ×1, web-r1 ×4, worker-r2 ×4");
    expect(starts(site, "worker-r1")).toBe(4);
    expect(JSON.stringify(site.routing("worker"))).toContain("worker-r2.0");
    await finish(site, phase);
    await site.pass(600_000);
    expect(site.running()).toBe(running);
  });

  it("does not fail the release by starting slowly", async () => {
    const site = await stopAndDeploy();
    for (const node of ["a1", "a2"]) site.box(node).lacks = { process: "it is busy" };
    await site.order("StartService", "worker");
    await site.pass(60_000);
    expect([site.running(), site.deployment("worker.2").state]).toEqual([expect.not.stringContaining("worker-r2 ×4"), "holding"]);
  });
});

describe("a job before a release", () => {
  it("runs after its database and before its service on the first deployment, once, whoever leads", async () => {
    const site = new Site();
    const front = serviceText(1, 'uses = ["web"]', "0", "front");
    site.try(site.command(database + serviceText(1, 'uses = ["db"]') + front + migrate(1, 'uses = ["db"]')));
    await site.pass(5_000);
    expect([site.running(), site.deployment("web.1").reason]).toEqual([
      "db ×1",
      "it waits for release 1 of db, which job migrate uses",
    ]);
    await site.pass(7_000);
    site.changeLeader();
    await site.pass(400_000);
    expect(site.running()).toBe("db ×1, migrate ×1");
    site.report("migrate", { phase: "succeeded" });
    site.changeLeader();
    await site.pass(15_000);
    expect([site.running(), starts(site, "migrate")]).toEqual(["db ×1, front-r1 ×4, web-r1 ×4", 1]);
    expect(["db.1", "web.1", "front.1"].map((id) => site.deployment(id).state)).toEqual(["completed", "completed", "completed"]);
  });

  it("stops the release when it fails, and runs again for the next attempt", async () => {
    const site = await runningShop();
    await site.deploy(shop(2));
    await finish(site, "failed");
    expect(site.deployment("web.2")).toMatchObject({
      state: "cancelled",
      reason: "job migrate has failed: migrate.0: exited with code 1",
    });
    expect([site.running(), starts(site, "web-r2"), releaseOf(site, "nightly")]).toEqual(["web-r1 ×4", 0, "1"]);
    await site.deploy(shop(2));
    await finish(site, "succeeded");
    expect([site.running(), starts(site, "migrate"), releaseOf(site, "nightly")]).toEqual(["web-r3 ×4", 3, "2"]);
  });

  it("does not run without a release, for a repeated command, or for a rollback", async () => {
    const site = await runningShop();
    expect((await site.deploy(serviceText(1) + migrate(7) + nightly(1))).jobs).toMatchObject([
      { action: "update" },
      { action: "none" },
    ]);
    expect(starts(site, "migrate")).toBe(1);
    await site.deploy(shop(2));
    await site.deploy(shop(2));
    await finish(site, "succeeded");
    await site.order("RevertService", "web");
    await site.pass(12_000);
    expect([site.running(), starts(site, "migrate")]).toEqual(["web-r3 ×4", 2]);
  });

  it("keeps the artifact of the release that waits for it in use", async () => {
    const site = await runningShop();
    const digest = `sha256:${"a".repeat(64)}`;
    const spec = specOf({}, { artifact: { digest, name: "web.jar" } });
    site.apply([
      DeploymentRequested.of("web.2", {
        cause: "deploy",
        release: { ...sampleRelease(2), spec },
        rollout: rolloutOf(),
        together: [],
      }),
    ]);
    expect(isInUse(site.world, digest)).toBe(true);
  });

  it("runs in the order of the blueprint", async () => {
    const site = new Site();
    await site.deploy(serviceText(1) + migrate(1) + job("fill", 1, 'before = ["web"]'));
    expect(site.running()).toBe("migrate ×1");
    await finish(site, "succeeded");
    expect(site.running()).toBe("fill ×1");
    await finish(site, "succeeded", "fill");
    expect(site.running()).toBe("web-r1 ×4");
  });

  it("runs to its end when its release is replaced, and the next run waits for that", async () => {
    const site = await runningShop();
    await site.deploy(shop(2));
    expect(site.refusal(site.command(serviceText(2) + migrate(3) + nightly(2)))).toBe(
      "conflict: release 2 of web is still queued",
    );
    await site.deploy(shop(3), undefined, { replace: true });
    expect([site.deployment("web.3").reason, releaseOf(site, "migrate")]).toEqual([
      "it waits for an earlier run of job migrate to end",
      "2",
    ]);
    await finish(site, "succeeded");
    expect([site.running(), releaseOf(site, "migrate")]).toEqual(["migrate ×1, web-r1 ×4", "3"]);
  });

  it("that no node takes stops the release at the progress deadline, and does not start later", async () => {
    const site = await runningShop();
    await site.deploy(serviceText(2) + migrate(2, 'memory = "64GiB"'));
    await site.pass(600_000);
    expect(site.deployment("web.2").reason).toMatch(/^job migrate did not start within 600 s: memory/);
    expect(site.show("migrate").state).toBe("stopped");
  });
});

describe("a scheduled job", () => {
  it("changes when the release has become stable, and goes back with it", async () => {
    const site = await runningShop();
    await site.deploy(serviceText(2) + nightly(2), "canary");
    expect(releaseOf(site, "nightly")).toBe("1");
    await site.order("PromoteDeployment", "web.2", { full: true });
    await site.pass(330_000);
    expect([releaseOf(site, "nightly"), site.show("nightly").state, site.show("migrate").state]).toEqual([
      "2",
      "scheduled",
      "removed",
    ]);
    await site.order("RevertService", "web");
    await site.pass(12_000);
    expect([releaseOf(site, "nightly"), site.show("nightly").state]).toEqual(["1", "scheduled"]);
  });

  it("is overdue while the run before has not ended", async () => {
    const site = new Site();
    await site.deploy(serviceText(1) + job("often", 1, 'schedule = "* * * * *"'));
    await site.pass(60_000);
    expect(site.show("often").overdueSince).toBeUndefined();
    await site.pass(60_000);
    const condition = registry.nouns
      .find(({ name }) => name === "workload")
      ?.conditions?.find(({ name }) => name === "job-overdue");
    const finding = condition?.check(site.world.get(workloads, "often")?.row, "often", site.world, site.clock.now());
    expect([site.show("often").overdueSince, finding]).toMatchObject([
      120_000,
      { summary: expect.stringMatching(/often is overdue/) },
    ]);
  });

  it("goes with the blueprint or the application, and with nothing else", async () => {
    const site = await runningShop();
    expect(site.refusal({ type: "RemoveWorkload", id: "nightly" })).toMatch(/belongs to the application shop/);
    expect(site.refusal({ type: "DeclareWorkload", id: "nightly", spec: specOf() })).toMatch(/belongs to the application shop/);
    const { jobs } = await site.deploy(`name = "blog"\n${serviceText(1, "", "0", "blog")}${nightly(1)}`);
    expect(jobs).toMatchObject([{ name: "blog-nightly", fullName: "blog/nightly" }]);
    await site.deploy(serviceText(1) + migrate(1));
    expect([site.show("nightly").state, site.show("migrate").state]).toEqual(["removed", "succeeded"]);
    await site.order("RemoveService", "web");
    expect(site.show("migrate").state).toBe("removed");
  });

  it("belongs to the application's tenant, under its policy", async () => {
    const site = new Site();
    const policy = { kinds: ["process"], pools: ["default"], priorityMax: 50, hosts: ["*.example.com"] };
    site.must("SetTenant", "acme", { tenant: { quota: {}, vlan: null, policy } });
    expect(site.refusal(site.command(`${serviceText(1)}${nightly(1)}priority = 90`), ann)).toMatch(/^forbidden.*priority/);
    expect(site.refusal(site.command(serviceText(1) + nightly(1)), ann)).toBe("accepted");
    expect(site.show("nightly").tenant).toBe("acme");
  });
});

it("a restore brings both kinds back, and runs no migration", async () => {
  const isOurs = (noun: string): boolean => noun === "workload" || noun === services.name;
  const site = await runningShop();
  const fresh = new Site();
  await site.deploy(shop(2));
  const backup = registry.nouns.flatMap(({ name, backup: codec }) =>
    isOurs(name)
      ? Array.from(site.world.all(byName(name)), ({ id, row }) => ({ noun: name, id, wanted: codec?.wanted(row) }))
      : [],
  );
  await finish(site, "succeeded");
  for (const each of [site, fresh]) {
    const before = starts(each, "migrate");
    each.apply(planRestore(registry, each.world, backup, isOurs).things.flatMap(({ events }) => events));
    await each.pass(12_000);
    expect([starts(each, "migrate"), releaseOf(each, "nightly"), each.show("nightly").state]).toEqual([before, "1", "scheduled"]);
    expect(each.running()).toMatch(/^web-r\d ×4$/);
  }
});
