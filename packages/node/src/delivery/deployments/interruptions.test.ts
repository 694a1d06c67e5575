/** A candidate that has all traffic, and loses its instances while it holds for a sibling. */
import { expect, it } from "vitest";
import { PlacementStopOrdered } from "@aether/core/internal/workloads/placement/events";
import { isActive, placements } from "@aether/core/internal/workloads/placement/state";
import { WorkloadRestarted } from "@aether/core/internal/workloads/workload/events";
import { serviceText, servingSite, type Site } from "./testing/site.ts";

const volume = 'volumes = [{ name = "data", path = "data", size = "1GiB" }]';
const shop = (release: number): string =>
  serviceText(release, volume, "0", "worker").replace("instances = 4", "instances = 1") +
  serviceText(release, 'deployment = { hold = "15m" }');
const statesOf = (site: Site) => ["worker.2", "web.2"].map((id) => site.deployment(id).state);

async function holdingSite(): Promise<Site> {
  const site = await servingSite(shop(1));
  await site.deploy(shop(2));
  await site.pass(30_000);
  expect(statesOf(site)).toEqual(["holding", "holding"]);
  return site;
}

/** A changed secret orders the same. */
const restart = (site: Site) => {
  site.apply([WorkloadRestarted.of("worker", {})]);
  return site.pass();
};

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

async function interruptWorker(interrupt: (site: Site) => Promise<void>): Promise<Site> {
  const site = await holdingSite();
  const before = site.world.by(placements, "workload", "worker").find(({ row }) => isActive(row));
  site.reportOf = ({ id, row }) =>
    row.workload === "worker" && (id !== before?.id || row.run !== before.row.run) ? { phase: "starting" } : {};
  await interrupt(site);
  await site.pass(40_000);
  expect(statesOf(site)).toEqual(["holding", "holding"]);
  return site;
}

it.each([
  ["a restart", restart],
  ["a move", stopForMove],
  ["scaling to 0", scaleToZeroAndBack],
])("%s is no failure of the release", async (_, interrupt) => {
  const site = await interruptWorker(interrupt);
  site.reportOf = () => ({});
  await site.pass(15 * 60_000);
  expect(statesOf(site)).toEqual(["completed", "completed"]);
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
