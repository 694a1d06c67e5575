/** A candidate that has all traffic, and loses its instances while it holds for a sibling. */
import { expect, it } from "vitest";
import { guards } from "@aether/core/internal/guards";
import { guardRule } from "@aether/core/internal/kernel/guard";
import { ReviewVolumeMigration } from "@aether/core/internal/migration/volume/commands";
import { registry } from "@aether/core/internal/registry";
import { PlacementStopOrdered } from "@aether/core/internal/workloads/placement/events";
import { isActive, placements } from "@aether/core/internal/workloads/placement/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { WorkloadRestarted } from "@aether/core/internal/workloads/workload/events";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { serviceText, servingSite, type Site } from "./testing/site.ts";

const volume = 'volumes = [{ name = "data", path = "data", size = "1GiB" }]';
const shop = (release: number): string =>
  serviceText(release, volume, "0", "worker").replace("instances = 4", "instances = 1") +
  serviceText(release, 'deployment = { hold = "15m" }');
const statesOf = (site: Site) => ["worker.2", "web.2"].map((id) => site.deployment(id).state);

/** The worker has no route. */
const unroutedShop = (release: number): string => shop(release).replace(/^routes = .*/m, "ports = [{}]");

async function holdingSite(blueprint = shop): Promise<Site> {
  const site = await servingSite(blueprint(1));
  await site.deploy(blueprint(2));
  await site.pass(30_000);
  expect(statesOf(site)).toEqual(["holding", "holding"]);
  return site;
}

/** A changed secret orders the same. */
const restart = (site: Site) => {
  site.apply([WorkloadRestarted.of("worker", {})]);
  return site.pass();
};

/** The scheduler and the agent act before the controller of services does, as they may if no entrance has to drain the instance. */
function restartUnseen(site: Site): Promise<void> {
  site.apply([WorkloadRestarted.of("worker", {})]);
  site.must("ReconcileWorkload", "worker", {}, memberOf("n1"));
  site.report("worker", { run: site.world.get(workloads, "worker")?.row.run, phase: "starting" });
  return site.pass();
}

/** As the migration of its volume does. */
async function stopForMove(site: Site): Promise<void> {
  const active = site.world.by(placements, "workload", "worker").filter(({ row }) => isActive(row));
  site.stopsTo = "stopping";
  site.apply(active.map(({ id }) => PlacementStopOrdered.of(id, { reason: "moved" })));
  await site.pass();
  site.stopsTo = "stopped";
}

async function scaleToZeroAndBack(site: Site): Promise<void> {
  await site.order("ScaleService", "worker", { total: 0, floor: 0, cause: "a test" });
  await site.pass(6 * 60_000);
  await site.order("ScaleService", "worker", { total: 1, floor: 1, cause: "a test" });
}

async function interruptWorker(interrupt: (site: Site) => Promise<void>, blueprint = shop): Promise<Site> {
  const site = await holdingSite(blueprint);
  const before = site.world.by(placements, "workload", "worker").find(({ row }) => isActive(row));
  site.reportOf = ({ id, row }) =>
    row.workload === "worker" && (id !== before?.id || row.run !== before.row.run) ? { phase: "starting" } : {};
  await interrupt(site);
  await site.pass(40_000);
  expect(statesOf(site)).toEqual(["holding", "holding"]);
  return site;
}

it.each([
  ["a restart", restart, shop],
  ["a restart that the agent reports at once", restartUnseen, unroutedShop],
  ["a move", stopForMove, shop],
  ["scaling to 0", scaleToZeroAndBack, shop],
])("%s is no failure of the release", async (_, interrupt, blueprint) => {
  const site = await interruptWorker(interrupt, blueprint);
  site.reportOf = () => ({});
  await site.pass(15 * 60_000);
  expect(statesOf(site)).toEqual(["completed", "completed"]);
});

it.each([
  ["the only instance", "worker", ["worker.2"]],
  ["one of four instances", "web-r2", []],
])("a migration that stops %s of %s interrupts the stages of %j in the same entry", async (_, workload, interrupted) => {
  const site = await holdingSite();
  const active = site.world.by(placements, "workload", workload).filter(({ row }) => isActive(row));
  const stops = active.slice(0, 1).map(({ id }) => PlacementStopOrdered.of(id, { reason: "moved" }));
  const rule = ReviewVolumeMigration.decidedBy(() => ({ events: stops }));
  const decide = guardRule(guards, () => registry, rule);
  const decision = decide(site.world, { type: rule.type, id: "move" }, { actor: memberOf("n1"), at: site.clock.now(), bits: "" });
  expect(decision).toMatchObject({
    events: [...stops, ...interrupted.map((id) => ({ type: "DeploymentStageInterrupted", id }))],
  });
});

it("a candidate that does not come back from a restart is rolled back", async () => {
  const site = await interruptWorker(restart);
  await site.pass(5 * 60_000);
  expect(site.deployment("worker.2").reason).toMatch(/^no instance is healthy/);
});

it("a candidate is measured again after a restart", async () => {
  const site = await interruptWorker(restart);
  site.reportOf = () => ({});
  site.sharedFault = "0.5";
  await site.pass(30_000);
  expect(site.deployment("worker.2").timeline.map(({ what }) => what)).toContain("broken");
});

it("a candidate whose only instance fails its readiness check has 10 s to recover", async () => {
  const site = await holdingSite();
  site.requestsPerS = 0;
  site.reportOf = ({ row }) => (row.workload === "worker" ? { health: "unhealthy" } : {});
  await site.pass(5_000);
  expect(statesOf(site)).toEqual(["holding", "holding"]);
  await site.pass(10_000);
  expect(site.deployment("worker.2").reason).toMatch(/^no instance is healthy/);
});

it.each([
  ["becomes ready", "running", "holding"],
  ["never becomes ready", "starting", "rolled-back"],
] as const)("a first release that was long at 0 instances gets its whole deadline, and %s", async (_, phase, state) => {
  const web = (release: number) => serviceText(release, 'deployment = { hold = "1h" }');
  const site = await servingSite(web(1));
  await site.deploy(web(2) + serviceText(1, "", "0", "api"));
  await site.order("ScaleService", "api", { total: 0, floor: 0, cause: "a test" });
  await site.pass(11 * 60_000);
  site.reportOf = ({ row }) => (row.workload === "api-r1" ? { phase: "starting" } : {});
  await site.order("ScaleService", "api", { total: 1, floor: 1, cause: "a test" });
  await site.pass(9 * 60_000);
  expect(site.deployment("api.1").state).toBe("holding");
  site.reportOf = ({ row }) => (row.workload === "api-r1" ? { phase } : {});
  await site.pass(2 * 60_000);
  expect(site.deployment("api.1").state).toBe(state);
});
