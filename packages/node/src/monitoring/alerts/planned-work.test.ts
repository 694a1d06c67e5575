/** Planned work raises only warnings, and excuses nothing once it has failed or is overdue. */
import { alerts } from "@aether/core/internal/monitoring/alert/state";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { expect, it } from "vitest";
import { ServiceLifetimeSet } from "@aether/core/internal/delivery/copies/events";
import { NodeRebootPlanned, NodeRebootResumed, NodeRebootFailed } from "@aether/core/internal/maintenance/reboot/events";
import { samples as jobSamples } from "@aether/core/internal/storage/job/testing/samples";
import { samples as moveSamples } from "@aether/core/internal/migration/volume/testing/samples";
import { VolumeJobEnded } from "@aether/core/internal/storage/job/events";
import { traceWork } from "@aether/core/internal/scheduling/workload/trace";
import { failing, serving, WatchedSite, withDatabase } from "./testing/watched-site.ts";

async function withDatabaseDown(): Promise<WatchedSite> {
  const site = await serving(withDatabase);
  site.reportOf = () => ({ health: "unhealthy" });
  await site.pass(2_000);
  expect(isPlanned(site)).toBe(false);
  return site;
}

const sample = (wanted: string) => [...jobSamples, ...moveSamples].find(({ type }) => type === wanted)!;
const isPlanned = (site: WatchedSite) => traceWork(site.world, "web", site.clock.now()).isPlanned;

async function expectOnlyWarnings(site: WatchedSite): Promise<void> {
  await site.visit(5, failing);
  expect(site.findings).toContain("route-failing:web warning");
  expect([...site.world.all(alerts)].filter(({ row }) => row.peak === "critical")).toEqual([]);
}

it("a reboot of a volume's host, also while the instances start again", async () => {
  const site = await withDatabaseDown();
  const { node } = site.world.get(volumes, "db.0.data")!.row;
  const until = site.clock.now() + 600_000;
  site.apply([NodeRebootPlanned.of(node, { reboot: "0000aaaa", incarnation: 1, until }), NodeRebootResumed.of(node, { until })]);
  await expectOnlyWarnings(site);
  site.apply([NodeRebootFailed.of(node, { why: "its instances are not ready" })]);
  await site.visit(4, failing);
  expect(site.findings).toContain("route-failing:web critical");
});

it.each([
  ["a restore", "VolumeJobRequested", "VolumeJobEnded"],
  ["a migration", "VolumeMigrationBegun", "VolumeMigrationAborted"],
])("%s", async (_, begun, ended) => {
  const site = await withDatabaseDown();
  // The controller of jobs would end this made-up job at once.
  await site.runner.stop();
  site.apply([sample(begun)]);
  await expectOnlyWarnings(site);
  site.apply([sample(ended)]);
  expect(isPlanned(site)).toBe(false);
});

const endedMoves = [
  [
    "a restore",
    [sample("VolumeJobRequested"), VolumeJobEnded.of(sample("VolumeJobRequested").id, { state: "succeeded", outcome: {} })],
  ],
  ["a migration", [sample("VolumeMigrationBegun"), sample("VolumeMigrationCommitted")]],
] as const;

it.each(endedMoves)("%s excuses no crash", async (_, events) => {
  const site = await withDatabaseDown();
  await site.runner.stop();
  site.apply(events);
  await expectOnlyWarnings(site);
  site.reportOf = () => ({ phase: "restarting", restarts: 1 });
  await site.visit(4, failing);
  expect(site.findings).toEqual(expect.arrayContaining(["route-failing:web critical", "service-down:db critical"]));
});

it.each(endedMoves)("a slow start after %s, for ten minutes", async (_, events) => {
  const site = await withDatabaseDown();
  await site.runner.stop();
  site.apply(events);
  await expectOnlyWarnings(site);
  await site.visit(65, failing);
  expect(site.findings).toEqual(expect.arrayContaining(["route-failing:web critical", "service-down:db critical"]));
});

it("a restart, for ten minutes", async () => {
  const site = await withDatabaseDown();
  await site.order("RestartService", "db", {});
  await expectOnlyWarnings(site);
  expect(traceWork(site.world, "web", site.clock.now() + 600_000).isPlanned).toBe(false);
});

it("a preview, even when its volume's node is lost", async () => {
  const site = await serving(withDatabase);
  const until = site.clock.now() + 3_600_000;
  const lifetime = { application: "shop", spanMs: 3_600_000, until, dueAt: until };
  site.apply(["web", "db"].map((service) => ServiceLifetimeSet.of(service, { lifetime })));
  await site.contact(site.world.get(volumes, "db.0.data")!.row.node, "lost");
  await expectOnlyWarnings(site);
});
