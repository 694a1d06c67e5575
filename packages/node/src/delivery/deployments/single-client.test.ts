/** A service with one visitor, whose requests the candidate fails. */
import { expect, it } from "vitest";
import { deploymentConditions } from "@aether/core/internal/delivery/deployment/conditions";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { serviceText, servingSite } from "./testing/site.ts";

async function deployForOneVisitor(fault: string, probedErrors: number) {
  const site = await servingSite();
  const served = { ...noTraffic, requests: 200 };
  site.hasOneClient = true;
  site.probed = { stable: served, candidate: { ...served, errors: probedErrors } };
  await site.deploy(serviceText(2, "", fault), "canary");
  return site;
}

it.each([
  ["0.5", 100, 1],
  ["0.05", 10, 1],
  ["0.05", 4, 3],
])("an error rate of %s is rolled back if %i of the entrance's own requests fail too", async (fault, errors, probes) => {
  const site = await deployForOneVisitor(fault, errors);
  await site.pass(60_000);
  expect(site.deployment("web.2").state).toBe("rolled-back");
  expect(site.probes).toHaveLength(probes);
  expect(site.probes[0]).toEqual({ service: "web", stable: "web-r1", candidate: "web-r2", withFailedPages: false });
});

it("errors that only the visitor gets leave the decision to a person, and the probes slow down", async () => {
  const site = await deployForOneVisitor("0.5", 0);
  await site.pass(16 * 60_000);
  expect(site.deployment("web.2")).toMatchObject({ state: "waiting", reason: expect.stringContaining("one client") });
  expect(site.probes.length).toBeLessThan(40);
  const finding = deploymentConditions[0]?.check(site.world.get(deployments, "web.2")!.row, "web.2", site.world, 0);
  expect(finding).toMatchObject({ next: { command: "aether app cancel web.2" } });
});

it.each([
  ["PromoteDeployment", "web-r2 ×4"],
  ["RollBackDeployment", "web-r1 ×4"],
])("a hold with such errors keeps the old instances until %s", async (command, running) => {
  const site = await deployForOneVisitor("0.5", 0);
  site.must("PromoteDeployment", "web.2", { full: true });
  await site.pass(6 * 60_000);
  expect([site.deployment("web.2").state, site.running()]).toEqual(["waiting", "web-r1 ×4, web-r2 ×4"]);
  site.must(command, "web.2", {});
  await site.pass(20_000);
  expect(site.running()).toBe(running);
});

it("a good release is never probed", async () => {
  const site = await deployForOneVisitor("0", 0);
  await site.pass(60_000);
  expect(site.probes).toEqual([]);
});
