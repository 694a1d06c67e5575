/** What releases make of readiness, and which route their checks imitate. */
import { expect, it } from "vitest";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { serviceText, servingSite, Site } from "./testing/site.ts";

const checked = (release: number): string =>
  serviceText(release, 'health.path = "/up"').replace('.com" }', '.com", tls = "cluster", redirect_https = false }');
const routeOf = (site: Site, workload: string) => site.world.get(workloads, workload)?.row.spec.template.checkRoute;

it("checks get the first route's host", async () => {
  const site = new Site();
  await site.deploy(checked(2));
  expect(routeOf(site, "web-r1")).toEqual({ host: "web.example.com", isTls: true });
  expect((await site.deploy(checked(2))).services).toMatchObject([{ action: "none" }]);
  const moved = await site.deploy(checked(2).replace("web.example", "www.example"));
  expect(moved.services).toMatchObject([{ action: "amend", changes: ["routes"] }]);
});

it("a release with an instance that stays unready does not complete, and is rolled back", async () => {
  const site = await servingSite();
  await site.deploy(serviceText(2, 'deployment = { hold = "30s", healthy_within = "2m" }'), "blue-green");
  expect(site.deployment("web.2").state).toBe("holding");
  const unready = { health: "unhealthy", message: "its readiness check failed: no database" } as const;
  site.box("a1").reports = unready;
  site.report("web-r2", unready);
  await site.pass(60_000);
  expect([site.deployment("web.2").state, site.split()]).toEqual(["holding", expect.stringContaining("web-r2 100% ×2")]);
  await site.pass(70_000);
  expect(site.deployment("web.2")).toMatchObject({
    state: "rolled-back",
    reason: expect.stringMatching(/^web-r2\.\d was not ready for 120 s: its readiness check failed: no database$/),
  });
});

it.each([
  ["completes if they return", true, { state: "completed" }],
  [
    "is rolled back at its deadline",
    false,
    { state: "rolled-back", reason: expect.stringMatching(/^no progress for 120 s: 0 of 4 ready/) },
  ],
])("a first release that has lost all its instances before its hold %s", async (_title, returns, end) => {
  const site = new Site();
  const report = (state: { health: "healthy" | "unhealthy"; message: string }): void => {
    for (const node of ["a1", "a2"]) site.box(node).reports = state;
    site.report("web-r1", state);
  };
  site.isLate = true;
  await site.deploy(serviceText(1, 'deployment = { healthy_within = "2m", progress_deadline = "2m" }'));
  report({ health: "unhealthy", message: "its readiness check failed: no database" });
  site.isLate = false;
  await site.pass(100_000);
  expect(site.deployment("web.1").state).toBe("holding");
  if (returns) report({ health: "healthy", message: "" });
  await site.pass(40_000);
  expect(site.deployment("web.1")).toMatchObject(end);
});
