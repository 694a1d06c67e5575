/** What operators do to services between and during deployments. */
import { planRestore } from "@aether/core/internal/cluster/backup-format/testing/plan-restore";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { describe, expect, it } from "vitest";
import { findAlias } from "@aether/core/internal/delivery/application/alias";
import { planService } from "@aether/core/internal/delivery/application/plan";
import { restoreDeployments, serviceBackup } from "@aether/core/internal/delivery/application/restore";
import { services } from "@aether/core/internal/delivery/application/state";
import { registry } from "@aether/core/internal/registry";
import { serviceHint } from "@aether/core/internal/workloads/workload/owned";
import { instancesToMeasure } from "@aether/core/internal/scheduling/workload/usage";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { byName } from "@aether/core/internal/kernel/world";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { serviceText, servingSite, Site } from "./testing/site.ts";

const scale = (total: number, id = "web") => ({ type: "ScaleService", id, total, floor: total, cause: "a test" });

it("a decision of scaling that was under way does not revive a service that was set to 0", async () => {
  const site = await servingSite();
  site.try(scale(0));
  site.must("ScaleService", "web", { total: 6, cause: "cpu" }, memberOf("n1"));
  expect(site.world.get(services, "web")?.row.total).toBe(0);
});

describe("deploying", () => {
  it("releases nothing for an unchanged blueprint, a dry run, or a change of routes", async () => {
    const site = await servingSite();
    const entries = site.entries.length;
    expect((await site.deploy(serviceText(1))).services).toMatchObject([{ action: "none" }]);
    expect((await site.deploy(serviceText(2), "canary", { dryRun: true })).services).toMatchObject([
      { action: "release", changes: ["environment", "environment.RELEASE"] },
    ]);
    expect(site.entries).toHaveLength(entries);
    await site.deploy(serviceText(1).replace("web.example", "www.example"));
    expect([site.routing()?.routes, site.running()]).toEqual([[{ host: "www.example.com", path: "/" }], "web-r1 ×4"]);
  });

  it("refuses another release in the middle, and with `replace` takes the first back before it starts", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2), "canary");
    expect((await site.deploy(serviceText(2), "canary")).services).toMatchObject([{ action: "under-way" }]);
    expect(site.refusal(site.command(serviceText(3)))).toBe("conflict: release 2 of web is still observing");
    await site.deploy(serviceText(3), "canary", { replace: true });
    expect([site.deployment("web.2").state, site.split()]).toEqual(["rolled-back", "web-r1 95% ×4, web-r3 5% ×1"]);
  });

  it("keeps a candidate serving while the stable side is down, and never goes back to it afterwards", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2), "canary");
    site.report("web-r1", { phase: "failed" });
    await site.order("RollBackDeployment", "web.2");
    expect(site.split()).toBe("web-r1 0% ×0, web-r2 100% ×1");
    await site.deploy(serviceText(3));
    expect([site.deployment("web.2").state, site.running()]).toEqual(["failed", "web-r3 ×4"]);
    await site.order("RevertService", "web");
    expect(site.show("web-r4").spec.template.environment["RELEASE"]).toBe("1");
  });

  it("refuses a route that another application has", async () => {
    const site = await servingSite();
    expect(site.refusal(site.command(`name = "blog"\n${serviceText(1)}`))).toMatch(/web has the route/);
    expect(site.refusal(site.command(`name = "blog"\n${serviceText(1).replace('"web"', '"blog"')}`))).toMatch(
      /web has the route/,
    );
  });

  it("keeps 20 deployments and the workloads of 5 earlier releases", async () => {
    const site = await servingSite();
    for (let release = 2; release <= 23; release++) {
      site.refusal(site.command(serviceText(release, 'deployment.healthy_for = "0s"')));
      await site.pass();
    }
    expect([site.world.count(deployments), site.world.count(workloads), site.running()]).toEqual([20, 6, "web-r23 ×4"]);
  });
});

describe("going back after completion", () => {
  it("reaches visitors once its instances are ready, and returns them if those fail before they have proven healthy", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2));
    site.must("RevertService", "web", {});
    await site.pass(3_000);
    expect([site.split(), site.deployment("web.3").state]).toEqual(["web-r2 0% ×4, web-r3 100% ×4", "preparing"]);
    site.report("web-r3", { phase: "failed" });
    await site.pass();
    expect([site.split(), site.deployment("web.3").state]).toEqual(["web-r2 100% ×4", "rolled-back"]);
  });

  it.each([
    ["before", "starting", "web-r2 100% ×4, web-r3 0% ×4"],
    ["after", "running", "web-r2 0% ×4, web-r3 100% ×4"],
  ] as const)("keeps its split when it is paused %s its instances are ready", async (_when, phase, split) => {
    const site = await servingSite();
    await site.deploy(serviceText(2));
    site.reportOf = () => ({ phase });
    site.must("RevertService", "web", {});
    await site.pass(3_000);
    site.must("PauseDeployment", "web.3", {});
    await site.pass(1_000);
    site.reportOf = () => ({});
    site.report("web-r3", { phase: "running" });
    await site.pass(3_000);
    expect(site.split()).toBe(split);
  });

  it("keeps its visitors while a further instance is not ready", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2));
    site.must("RevertService", "web", {});
    await site.pass(3_000);
    site.reportOf = ({ row }) => (row.slot === "4" ? { phase: "starting" } : {});
    site.must("ScaleService", "web", { total: 5, cause: "by hand" });
    await site.pass(1_000);
    expect(site.split()).toBe("web-r2 0% ×4, web-r3 100% ×4");
  });

  it("deploys the release before, or a named one, in one switch", async () => {
    const site = await servingSite();
    expect(site.refusal({ type: "RevertService", id: "web" })).toBe("not_found: web has no earlier release");
    for (const release of [2, 3]) await site.deploy(serviceText(release));
    for (const [fields, workload, release] of [
      [{}, "web-r4", "2"],
      [{ to: 1 }, "web-r5", "1"],
    ] as const) {
      await site.order("RevertService", "web", fields);
      await site.pass(12_000);
      expect([site.split(), site.show(workload).spec.template.environment["RELEASE"]]).toEqual([`${workload} 100% ×4`, release]);
    }
  });
});

describe("scaling", () => {
  it("drains before it stops, and outlasts a release until the blueprint's number changes", async () => {
    const site = await servingSite();
    site.busy.add(site.routing()!.sides[0]!.instances[3]!.id);
    site.refusal(scale(2));
    await site.pass();
    expect([site.split(), site.running()]).toEqual(["web-r1 100% ×2", "web-r1 ×4"]);
    site.busy.clear();
    await site.deploy(serviceText(2));
    expect(site.running()).toBe("web-r2 ×2");
    await site.deploy(serviceText(2).replace("instances = 4", "instances = 3"));
    expect(site.running()).toBe("web-r2 ×3");
  });

  it("sizes both sides of a deployment by the total, and keeps to the floor and to min_available", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2, "min_available = 3\ndeployment.steps = [{ percent = 25 }]"), "canary");
    site.refusal(scale(8));
    await site.pass();
    expect(site.split()).toBe("web-r1 75% ×8, web-r2 25% ×2");
    expect(site.refusal({ type: "ScaleService", id: "web", total: 7, cause: "load" })).toMatch(/a floor of 8/);
    expect(site.refusal(scale(2))).toMatch(/min_available = 3/);
  });

  it("replaces instances with volumes one at a time, whatever min_available leaves to a drain", async () => {
    const members = 'min_available = 2\nvolumes = [{ name = "data", path = "data", size = "1GiB" }]';
    const site = await servingSite(serviceText(1, members));
    site.stopsTo = "stopping";
    await site.deploy(serviceText(2, members));
    expect(site.events("PlacementStopOrdered")).toHaveLength(1);
    site.stopsTo = "stopped";
    for (const { id } of site.events("PlacementStopOrdered")) {
      const { node, report } = site.world.get(placements, id)!.row;
      site.receipt(node, "ReportPlacement", id, { ...report?.state, phase: "stopped" });
    }
    await site.pass(60_000);
    expect([site.deployment("web.2").state, site.show("web").spec.maxUnavailable]).toEqual(["completed", 1]);
  });
});

describe("a service's workloads", () => {
  it("refuse what the service would undo, and may be restarted", async () => {
    const site = await servingSite();
    const declare = (id: string, more = {}) => ({ type: "DeclareWorkload", id, spec: { ...specOf(), ...more } });
    for (const command of [
      { type: "StopWorkload", id: "web-r1" },
      { type: "RemoveWorkload", id: "web-r1" },
      declare("web-r1"),
      declare("web"),
    ])
      expect(site.refusal(command)).toMatch(/belongs to the application shop/);
    expect(site.refusal(declare("other", { service: "web" }))).toMatch(/^invalid/);
    expect(site.refusal({ type: "RestartWorkload", id: "web-r1" })).toBe("accepted");
  });

  it("have its name in DNS, one at a time: the candidate from 100 % on, until a rollback", async () => {
    const site = await servingSite();
    const named = () => ["web-r1", "web-r2"].filter((workload) => findAlias(site.world, workload) === "web").join();
    await site.deploy(serviceText(2), "canary");
    const seen = [named()];
    await site.order("PromoteDeployment", "web.2", { full: true });
    await site.pass(12_000);
    seen.push(named());
    await site.order("RollBackDeployment", "web.2");
    expect([...seen, named()]).toEqual(["web-r1", "web-r2", "web-r1"]);
  });

  it("skip a name that somebody has taken", async () => {
    const site = await servingSite();
    await site.run("web-r2");
    await site.deploy(serviceText(2));
    expect(site.running()).toBe("web-r2 ×1, web-r3 ×4");
  });

  it("move only when the old instance is drained", async () => {
    const site = await servingSite();
    const { id } = site.routing()!.sides[0]!.instances[0]!;
    site.busy.add(id);
    await site.order("MovePlacement", id);
    expect([site.split(), site.running()]).toEqual(["web-r1 100% ×4", "web-r1 ×5"]);
    site.busy.clear();
    await site.pass();
    expect(site.running()).toBe("web-r1 ×4");
  });

  it("that have expired take a removed service's history with them, at the next removal", async () => {
    const site = await servingSite(serviceText(1) + serviceText(1, "", "0", "api"));
    await site.order("RemoveService", "web");
    await site.order("RemoveWorkload", "web-r1", { purge: true });
    await site.order("RemoveService", "api");
    expect(Array.from(site.world.all(deployments), ({ id }) => id)).toEqual(["api.1"]);
  });

  it("do not hold up a removal when the last workload is purged as soon as it has stopped", async () => {
    const site = await servingSite(serviceText(1) + serviceText(1, "", "0", "api"));
    site.stopsTo = "stopping";
    await site.order("RemoveService", "web");
    await site.order("RemoveWorkload", "web-r1", { purge: true });
    site.stopsTo = "stopped";
    // Another service keeps the controller busy, so it sees the stop and the purge in one pass.
    for (let turn = 0; turn < 100; turn++) {
      site.try(scale(4 + (turn % 2), "api"));
      await site.pass(3);
    }
    await site.pass();
    expect([site.world.get(workloads, "web-r1"), site.world.get(services, "web")]).toEqual([undefined, undefined]);
  });

  it("go with their service, also in the middle of a deployment", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2), "canary");
    await site.order("RemoveService", "web");
    expect([site.running(), ...["app-service", "deployment", "routing"].map((noun) => site.world.count(byName(noun)))]).toEqual([
      "",
      0,
      1,
      0,
    ]);
    await site.deploy(serviceText(1));
    expect([site.split(), site.world.count(deployments)]).toEqual(["web-r3 100% ×4", 1]);
  });
});

it("an application's name gives the figures of all its services, and elsewhere their names", async () => {
  const { world } = await servingSite(serviceText(1) + serviceText(1, "", "0", "api"));
  const admin = { name: "admin", role: "operator" } as const;
  const stranger = { name: "bob@blog", role: "operator" } as const;
  expect(instancesToMeasure(world, admin, { workload: "shop" })).toHaveLength(8);
  expect(JSON.stringify(serviceHint(world, admin, "shop"))).toMatch(/shop is an application.*name one of its services: api, web/);
  expect(JSON.stringify(instancesToMeasure(world, stranger, { workload: "shop" }))).toContain("there is no workload");
  expect(serviceHint(world, stranger, "shop")).toBeUndefined();
});

it("a late receipt for a removed routing confirms nothing of the next one under that name", async () => {
  const site = await servingSite();
  const stamp = { epoch: { generation: 1, index: site.world.index }, boot: "boot", sequence: 9 };
  await site.order("RemoveService", "web");
  site.isLate = true;
  await site.deploy(serviceText(2));
  const receipt = { type: "ReportRouting", id: "web", stamp, state: { revision: 2, draining: [] } };
  expect(site.refusal(receipt, { name: "edge", role: "agent" })).toMatch(/^stale/);
});

describe("a tenant's people", () => {
  const ann = { name: "ann@shop", role: "operator" } as const;
  const bob = { name: "bob@blog", role: "operator" } as const;

  it("deploy within their policy, and find nothing of others", async () => {
    const site = new Site();
    const policy = { kinds: ["process"], pools: ["default"], priorityMax: 50, hosts: ["*.example.com"] };
    site.must("SetTenant", "shop", { tenant: { quota: {}, vlan: null, policy } });
    site.must("SetTenant", "blog", { tenant: { quota: {}, vlan: null } });
    expect(site.refusal(site.command(serviceText(1)), bob)).toMatch(/may not use the kind process/);
    expect(site.refusal(site.command(serviceText(1), { tenant: "shop" }), bob)).toMatch(/^forbidden/);
    expect(site.refusal(site.command(serviceText(1)), ann)).toBe("accepted");
    await site.pass(12_000);
    expect([site.show("web-r1").tenant, site.routing()?.tenant]).toEqual(["shop", "shop"]);
    for (const command of [
      scale(9),
      { type: "RemoveService", id: "web" },
      { type: "RevertService", id: "web" },
      { type: "RollBackDeployment", id: "web.1" },
    ])
      expect(site.refusal(command, bob)).toMatch(/^not_found: there is no (service|deployment)/);
    for (const only of [{}, { node: "a1" }, { workload: "web" }, { workload: "web-r1" }]) {
      expect(JSON.stringify(instancesToMeasure(site.world, ann, only))).toContain('"web-r1.');
      expect(JSON.stringify(instancesToMeasure(site.world, bob, only))).toMatch(/^\[]$|there is no workload/);
    }
    expect(site.refusal(site.command(serviceText(2)), bob)).toBe("conflict: the name shop is taken");
    expect(site.refusal({ type: "RemoveTenant", id: "shop" })).toMatch(/has applications/);
  });
});

describe("a restore", () => {
  const isOurs = (noun: string): boolean => noun === "workload" || noun === services.name;
  const backupOf = ({ world }: Site) =>
    registry.nouns.flatMap(({ name, backup }) =>
      isOurs(name)
        ? Array.from(world.all(byName(name)), ({ id, row }) => ({ noun: name, id, wanted: structuredClone(backup?.wanted(row)) }))
        : [],
    );
  async function restore(site: Site, backup: ReturnType<typeof backupOf>): Promise<number> {
    const { things } = planRestore(registry, site.world, backup, isOurs);
    site.apply(things.flatMap(({ events }) => events));
    for (const { row } of site.world.all(services))
      expect(serviceBackup.row(serviceBackup.wanted(row), serviceBackup.observed?.(row))).toEqual(row);
    await site.pass(12_000);
    return things.length;
  }

  it("brings a running service back by a deployment, once", async () => {
    const site = await servingSite();
    const backup = backupOf(site);
    await site.deploy(serviceText(2));
    await site.deploy(serviceText(3), "canary");
    await restore(site, backup);
    expect([site.deployment("web.4").cause, site.running(), site.show("web-r4").spec.template.environment["RELEASE"]]).toEqual([
      "restore",
      "web-r4 ×4",
      "1",
    ]);
    expect(await restore(site, backup)).toBe(0);
    await restore(site, []);
    expect(site.running()).toBe("");
  });

  it("names the release to which a service returns by its number, if its version is the one that runs", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2, 'version = "7"'));
    const backup = backupOf(site);
    await site.deploy(serviceText(3, 'version = "7"'));
    expect(restoreDeployments(site.world, planRestore(registry, site.world, backup, isOurs).things)).toEqual([
      { service: "web", rolledBack: null, returnsTo: "release 2" },
    ]);
  });

  it("rolls back a canary that began after the backup, says so in its plan, and leaves the stable release running", async () => {
    const site = await servingSite();
    const backup = backupOf(site);
    await site.deploy(serviceText(2), "canary");
    expect(restoreDeployments(site.world, planRestore(registry, site.world, backup, isOurs).things)).toEqual([
      { service: "web", rolledBack: "web.2", returnsTo: null },
    ]);
    await restore(site, backup);
    expect(site.deployment("web.2")).toMatchObject({ state: "rolled-back", reason: "a backup was restored" });
    expect([site.split(), site.events("DeploymentRequested").length]).toEqual(["web-r1 100% ×4", 2]);
    expect(await restore(site, backup)).toBe(0);
    await site.deploy(serviceText(2), "canary");
    expect(site.deployment("web.3").state).toBe("observing");
  });

  it("brings a removed service back with its history, and a new service of that name has none", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2), "immediate");
    const backup = backupOf(site);
    await site.deploy(serviceText(3), "immediate");
    await site.order("RemoveService", "web");
    await restore(site, backup);
    expect([site.running(), site.deployment("web.1").state]).toEqual(["web-r2 ×4", "completed"]);
    await site.order("RevertService", "web");
    await site.pass(12_000);
    expect(site.show("web-r4").spec.template.environment["RELEASE"]).toBe("1");
    await site.order("RemoveService", "web");
    await site.deploy(serviceText(5));
    expect(site.refusal({ type: "RevertService", id: "web" })).toBe("not_found: web has no earlier release");
  });

  it("is left as it is in a cluster without agents, as a drill needs it", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2), "canary");
    const { world } = readyCluster(1);
    world.apply(planRestore(registry, world, backupOf(site), isOurs).things.flatMap(({ events }) => events));
    expect(planService(world, world.get(services, "web")!, 0).events).toEqual([]);
  });

  it("gives a new cluster the stable release and its routes, without the candidate", async () => {
    const site = await servingSite();
    const fresh = new Site();
    await site.deploy(serviceText(2), "canary");
    await restore(fresh, backupOf(site));
    expect([fresh.split(), fresh.running()]).toEqual(["web-r1 100% ×4", "web-r1 ×4"]);
  });
});
