/** A service with one visitor, whose requests the candidate fails. */
import { expect, it } from "vitest";
import { deploymentConditions } from "@aether/core/internal/delivery/deployment/conditions";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import type { Strategy } from "@aether/core/internal/delivery/release/rollout";
import { findAlias } from "@aether/core/internal/delivery/application/alias";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { serviceText, servingSite } from "./testing/site.ts";

async function deployForOneVisitor(fault: string, probedErrors: number, strategy: Strategy = "canary") {
  const site = await servingSite();
  const served = { ...noTraffic, requests: 200 };
  site.hasOneClient = true;
  site.probed = { stable: served, candidate: { ...served, errors: probedErrors } };
  await site.deploy(serviceText(2, "", fault), strategy);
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

async function suspendedInHold(strategy?: Strategy) {
  const site = await deployForOneVisitor("0.5", 0, strategy);
  site.must("PromoteDeployment", "web.2", { full: true });
  await site.pass(45_000);
  return site;
}

it.each(["canary", "rolling", "ab"] as const)("%s sends that visitor back to the stable release", async (strategy) => {
  const site = await deployForOneVisitor("0.5", 0, strategy);
  await site.pass(35_000);
  expect(site.split()).toMatch(/^web-r1 100% ×4, web-r2 0%/);
  expect(site.deployment("web.2")).toMatchObject({ state: "waiting", split: 0, isSuspended: true });
});

it("a suspension outlasts the hold and its leader, and can be cancelled", async () => {
  const site = await suspendedInHold();
  site.changeLeader();
  await site.pass(6 * 60_000);
  expect([site.split(), findAlias(site.world, "web-r1")]).toEqual(["web-r1 100% ×4, web-r2 0% ×4", "web"]);
  site.must("RollBackDeployment", "web.2", {});
  await site.pass(20_000);
  expect(site.running()).toBe("web-r1 ×4");
});

it("a rolling release returns its traffic only as the old instances return", async () => {
  const site = await deployForOneVisitor("0.5", 0, "rolling");
  site.must("PromoteDeployment", "web.2", { full: true });
  await site.pass(15_000);
  for (const node of ["a1", "a2"]) site.box(node).lacks = { process: "it is full" };
  await site.pass(30_000);
  expect(site.split()).toBe("web-r1 25% ×1, web-r2 75% ×3");
  for (const node of ["a1", "a2"]) site.box(node).lacks = {};
  await site.pass(70_000);
  expect(site.split()).toBe("web-r1 100% ×4, web-r2 0% ×1");
});

it("only a forced promotion overrules the visitor, who then cannot stop the release again", async () => {
  const site = await suspendedInHold();
  expect(site.refusal({ type: "PromoteDeployment", id: "web.2" })).toMatch(/^conflict: /);
  expect(site.refusal({ type: "CompleteDeployment", id: "web.2" })).toMatch(/only 0%/);
  site.must("PromoteDeployment", "web.2", { force: true });
  await site.pass(6 * 60_000);
  expect(site.running()).toBe("web-r2 ×4");
});

it("the next release replaces a suspended one and its sibling", async () => {
  const blueprint = (release: number, fault = "0") => serviceText(release, "", fault) + serviceText(release, "", "0", "api");
  const site = await servingSite(blueprint(1));
  site.hasOneClient = true;
  await site.deploy(blueprint(2, "0.5"), "canary");
  await site.pass(30_000);
  expect((await site.deploy(blueprint(3))).replaced.toSorted()).toEqual(["api.2", "web.2"]);
});

it("a resumed release is measured again, and suspended again", async () => {
  const site = await suspendedInHold();
  site.must("ResumeDeployment", "web.2", {});
  await site.pass(5_000);
  expect(site.split()).toMatch(/web-r2 100%/);
  await site.pass(25_000);
  expect(site.split()).toMatch(/web-r2 0%/);
});

it("the release goes on by itself if the stable one fails that visitor too, but only once", async () => {
  const site = await suspendedInHold();
  site.sharedFault = "0.5";
  await site.pass(3 * 60_000);
  const { timeline, isSuspended } = site.deployment("web.2");
  expect([timeline.filter(({ what }) => what === "holding").length, isSuspended]).toEqual([2, true]);
});

it("a paused release is suspended too, and never goes on by itself", async () => {
  const site = await deployForOneVisitor("0.5", 0);
  site.must("PauseDeployment", "web.2", {});
  await site.pass(30_000);
  site.sharedFault = "0.5";
  await site.pass(2 * 60_000);
  expect(site.split()).toMatch(/web-r2 0%/);
});

it("a late probe delays no verdict, and still rolls the release back", async () => {
  const site = await deployForOneVisitor("0.5", 100);
  site.probeMs = 40_000;
  await site.pass(30_000);
  expect([site.deployment("web.2").isSuspended, site.probes.length]).toEqual([true, 1]);
  await site.pass(30_000);
  expect(site.deployment("web.2").state).toBe("rolled-back");
});

it("a good release is never probed", async () => {
  const site = await deployForOneVisitor("0", 0);
  await site.pass(60_000);
  expect(site.probes).toEqual([]);
});
