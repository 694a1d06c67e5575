/** What `aether health` says of a service that does not serve, while no alert does. */
import { routings } from "@aether/core/internal/delivery/routing/state";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import { withFailingServices } from "@aether/core/internal/monitoring/health/failing-services";
import { evaluateHealth } from "@aether/core/internal/monitoring/health/verdict";
import { OverviewBuilder } from "@aether/core/internal/monitoring/overview/overview-builder";
import { TenantOverviewBuilder } from "@aether/core/internal/monitoring/overview/tenant-overview";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { WorkloadRestarted } from "@aether/core/internal/workloads/workload/events";
import { registry } from "@aether/core/internal/registry";
import { describe, expect, it } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { passwordRepair } from "../why/testing/visited-site.ts";
import { client, failing, serving, withDatabase, type WatchedSite } from "./testing/watched-site.ts";

const roundMs = 10_000;
const onlyVisitor = client(0, 6, { errors: 6, path: "/cgi-bin/notes" });

/** `traffic` is that of `web`, in the round that began at `since`. */
function askHealth(site: WatchedSite, traffic?: Traffic, { since = site.clock.now() - roundMs, reader = operator } = {}) {
  const countsOf = (service: string) => (service === "web" && traffic !== undefined ? [{ since, traffic }] : []);
  return withFailingServices(
    site.world,
    evaluateHealth(site.world, 1),
    { now: site.clock.now(), version: 0, countsOf },
    reader,
    registry.nouns,
  );
}

describe("failing requests", () => {
  it("of the only visitor are a warning that says who and where, and page nobody", async () => {
    const site = await serving();
    await site.visit(4, onlyVisitor);
    expect(site.findings).toEqual([]);
    expect(askHealth(site, onlyVisitor)).toMatchObject({
      status: "warning",
      headline: "shop/web has failed 6 of its last 6 requests, all from one client, at /cgi-bin/notes",
      reasons: [{ next: { command: "aether why shop/web" }, alert: null }],
    });
  });

  it("show a viewer no path, which may hold a token", async () => {
    const verdict = askHealth(await serving(), onlyVisitor, { reader: { ...operator, role: "viewer" } });
    expect(verdict.headline).toBe("shop/web has failed 6 of its last 6 requests, all from one client");
  });

  it("lead the dashboard and a scoped health too, without a path, and no other tenant hears of them", async () => {
    const { world, clock } = await serving();
    const countsOf = (service: string) => (service === "web" ? [{ since: clock.now() - roundMs, traffic: onlyVisitor }] : []);
    const observation = { member: "n1", leader: "n1", unheard: [] };
    const viewpoint = { member: "n1", index: 1, observation, traffic: { now: clock.now(), version: 0, countsOf } };
    const builders = [
      new OverviewBuilder(world, registry.nouns),
      new TenantOverviewBuilder(world, { name: "ann", role: "viewer" }, registry.nouns),
      new TenantOverviewBuilder(world, { name: "bob@acme", role: "viewer" }, registry.nouns),
    ];
    const failure = "shop/web has failed 6 of its last 6 requests, all from one client";
    const headlines = builders.map((builder) => builder.parts(viewpoint).verdict.headline);
    expect(headlines).toEqual([failure, failure, "tenant acme has no alert"]);
  });

  it("do not count if most requests are served", async () => {
    expect(askHealth(await serving(), client(0, 50, { errors: 5 })).status).toBe("healthy");
  });

  it("count from the second one", async () => {
    const site = await serving();
    expect(askHealth(site, client(0, 1, { errors: 1, path: "/.env" })).status).toBe("healthy");
    expect(askHealth(site, client(0, 2, { errors: 2, path: "/pay" })).headline).toBe(
      "shop/web has failed 2 of its last 2 requests, all from one client, at /pay",
    );
  });

  it("do not count from before a release, or from before a restart of the database", async () => {
    const site = await serving(withDatabase);
    for (const change of [withDatabase.replace('["db"]\ncpu', '["db", "2"]\ncpu'), serviceText(2, 'uses = ["db"]')]) {
      const since = site.clock.now() - roundMs;
      expect(askHealth(site, onlyVisitor, { since }).status).toBe("warning");
      await site.deploy(change);
      await site.pass(70_000);
      expect(askHealth(site, onlyVisitor, { since }).status).toBe("healthy");
    }
  });

  it("count from the first seconds after a change only while no request has succeeded", async () => {
    const site = await serving();
    await site.order("SetRoutingMaintenance", "web", { maintenance: { retryAfterMs: 60_000 } });
    await site.order("SetRoutingMaintenance", "web", { maintenance: null });
    const since = site.world.get(routings, "web")?.at ?? 0;
    expect(askHealth(site, onlyVisitor, { since }).status).toBe("warning");
    expect(askHealth(site, client(0, 7, { errors: 6 }), { since }).status).toBe("healthy");
  });

  it("are forgotten after five minutes", async () => {
    const site = await serving();
    const since = site.clock.now();
    await site.pass(301_000);
    expect(askHealth(site, onlyVisitor, { since }).status).toBe("healthy");
  });

  it("are named once beside their alert", async () => {
    const site = await serving();
    await site.visit(3, failing);
    expect(askHealth(site, failing).reasons).toMatchObject([{ alert: "route-failing:web" }]);
  });

  it.each([
    ["SetRoutingMaintenance", "web", { maintenance: { retryAfterMs: 60_000 } }],
    ["SilenceAlerts", "*:web", { forMs: 600_000, because: "" }],
    ["SetAlertRule", "route-failing", { settings: { enabled: false } }],
  ])("do not count after %s", async (type, id, fields) => {
    const site = await serving();
    await site.order(type, id, fields);
    await site.pass(30_000);
    expect(askHealth(site, onlyVisitor).status).toBe("healthy");
  });
});

it("the alert for failed requests ends with a repair of the database's password, also if nobody visits", async () => {
  const site = await serving(withDatabase);
  await site.visit(3, failing);
  await site.visit(12);
  expect(site.findings).toContain("route-failing:web critical");
  site.apply(passwordRepair("db"));
  await site.visit(12);
  expect(site.findings).not.toContain("route-failing:web critical");
});

describe("a stopped service", () => {
  const note = "shop/db is stopped, and shop/web uses it; run: aether app start shop/db";

  async function stop(...services: readonly string[]): Promise<WatchedSite> {
    const site = await serving(withDatabase);
    for (const service of services) await site.order("StopService", service);
    await site.pass(30_000);
    return site;
  }

  it("that a running one uses is noted, with the command that starts it", async () => {
    expect(askHealth(await stop("db"))).toMatchObject({ status: "healthy", notes: expect.arrayContaining([note]) });
  });

  it("is a warning once the requests of a running one fail", async () => {
    const verdict = askHealth(await stop("db"), onlyVisitor);
    expect(verdict).toMatchObject({
      status: "warning",
      headline: "shop/db is stopped, and shop/web has failed 6 of its last 6 requests, all from one client, at /cgi-bin/notes",
      reasons: [{ next: { command: "aether app start shop/db" } }],
    });
    expect(verdict.notes ?? []).not.toContain(note);
  });

  it("is named beside the failed requests of one that does not declare it", async () => {
    const site = await serving(withDatabase.replace('uses = ["db"]', ""));
    await site.order("StopService", "db");
    await site.pass(30_000);
    expect(askHealth(site).status).toBe("healthy");
    expect(askHealth(site, onlyVisitor).headline).toMatch(/^shop\/web has failed 6 .*, while shop\/db is stopped$/);
  });

  it("that is scaled to 0 excuses no failed request", async () => {
    const site = await serving(withDatabase);
    await site.order("ScaleService", "db", { total: 0, floor: 0, cause: "a test" });
    await site.pass(30_000);
    expect(askHealth(site, onlyVisitor).headline).toMatch(/^shop\/web has failed 6 .*, while shop\/db is scaled to 0$/);
  });

  it("is no warning while its user is in maintenance", async () => {
    const site = await stop("db");
    await site.order("SetRoutingMaintenance", "web", { maintenance: { retryAfterMs: 60_000 } });
    await site.pass(30_000);
    expect(askHealth(site, onlyVisitor).status).toBe("healthy");
  });

  it.for([["web"], ["web", "db"]])("that nothing running uses is not mentioned", async (services) => {
    expect(JSON.stringify(askHealth(await stop(...services), onlyVisitor))).not.toContain("is stopped");
  });
});

describe("a service without a ready instance", () => {
  const waitsForDisk = { phase: "starting", message: "it waits for the cloud disk disk-1" };

  it("is only noted while it starts on an order", async () => {
    const site = await serving(withDatabase);
    const { workload } = site.deployment("db.1");
    site.apply([WorkloadRestarted.of(workload, {})]);
    await site.pass(1_000);
    site.report(workload, waitsForDisk);
    expect(askHealth(site)).toMatchObject({
      status: "healthy",
      notes: expect.arrayContaining([expect.stringContaining("shop/db is not ready during planned work")]),
    });
  });

  it("is a warning while it starts again without an order, as after its node's return", async () => {
    const site = await serving(withDatabase);
    await site.pass(120_000);
    site.report(site.deployment("db.1").workload, { phase: "starting" });
    const { status, headline, notes = [] } = askHealth(site);
    expect([status, headline]).toEqual([
      "warning",
      expect.stringMatching(/^service shop\/db is down, and is starting by itself/),
    ]);
    expect(notes.join()).not.toContain("shop/db is");
  });

  const failsCheck = { health: "unhealthy", message: "its readiness check failed: no table" };

  it.each([failsCheck, { phase: "starting", restarts: 1 }])("is a warning at once if it has served: %o", async (report) => {
    const site = await serving(withDatabase);
    await site.pass(61_000);
    site.report(site.deployment("db.1").workload, report);
    expect(askHealth(site)).toMatchObject({ status: "warning", reasons: [{ rule: "service-down" }] });
  });

  it("is only noted in an ordered restart, although it has crashed once long before", async () => {
    const site = await serving(withDatabase);
    const { workload } = site.deployment("db.1");
    site.report(workload, { restarts: 1 });
    await site.pass(600_000);
    site.apply([WorkloadRestarted.of(workload, {})]);
    await site.pass(1_000);
    site.report(workload, { phase: "starting", restarts: 1 });
    expect(askHealth(site)).toMatchObject({
      status: "healthy",
      notes: expect.arrayContaining([expect.stringContaining("shop/db is not ready during planned work")]),
    });
  });

  it.each([failsCheck, waitsForDisk])("hides no failed requests of another: %o", async (report) => {
    const site = await serving(withDatabase);
    await site.pass(60_000);
    site.report(site.deployment("db.1").workload, report);
    expect(askHealth(site, onlyVisitor).reasons.map(({ rule }) => rule)).toContain("route-failing");
  });

  it("explains the failed requests of its user while it is silenced", async () => {
    const site = await serving(withDatabase);
    await site.order("SilenceAlerts", "*:db", { forMs: 600_000, because: "" });
    site.report(site.deployment("db.1").workload, failsCheck);
    expect(askHealth(site, onlyVisitor).status).toBe("healthy");
  });

  it("explains failed requests during a planned restart", async () => {
    const site = await serving(withDatabase);
    site.reportOf = ({ row }) => (row.workload.startsWith("db") ? { phase: "starting" } : {});
    await site.order("RestartService", "db");
    await site.pass(15_000);
    expect(askHealth(site, onlyVisitor)).toMatchObject({
      status: "healthy",
      notes: expect.arrayContaining([expect.stringContaining("shop/db is not ready during planned work")]),
    });
  });

  it("leads the verdict beside a lost node, before its alert, and says that it comes back", async () => {
    const site = await serving(withDatabase);
    const home = site.world.get(volumes, "db.0.data")?.row.node;
    await site.contact(home === "a1" ? "a2" : "a1", "lost");
    await site.pass(65_000);
    site.report(site.deployment("db.1").workload, waitsForDisk);
    const verdict = askHealth(site);
    expect(verdict.headline).toMatch(/^service shop\/db is down, and is starting by itself: it waits for the cloud disk disk-1/);
    expect(verdict.reasons.map(({ rule }) => rule)).toEqual(["service-down", "node-lost"]);
    // With the node's origin, it would hide the node's remedy.
    expect(verdict.reasons[0]?.origin).not.toBe(verdict.reasons[1]?.origin);
  });

  it("is a warning at once if it crashes, and is named once when its alert fires", async () => {
    const site = await serving(withDatabase);
    site.report(site.deployment("db.1").workload, { phase: "restarting", restarts: 3, message: "exit code 1" });
    expect(askHealth(site)).toMatchObject({ status: "warning", headline: expect.stringContaining("service shop/db is down") });
    await site.contact(site.world.get(volumes, "db.0.data")?.row.node ?? "", "lost");
    await site.pass(55_000);
    expect(askHealth(site).reasons.filter(({ rule }) => rule === "service-down")).toMatchObject([{ alert: "service-down:db" }]);
  });

  it("fails health at no moment of a release, a restart, a stop or a start", async () => {
    const site = await serving(withDatabase);
    const statuses = new Set<string>();
    site.onEntry = () => void statuses.add(askHealth(site).status);
    await site.deploy(withDatabase.replace('["db"]\ncpu', '["db", "2"]\ncpu'));
    await site.pass(70_000);
    for (const type of ["RestartService", "StopService", "StartService"]) {
      await site.order(type, "db");
      await site.pass(10_000);
    }
    expect([...statuses]).toEqual(["healthy"]);
  });
});
