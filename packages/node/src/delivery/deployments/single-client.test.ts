/** A service with one visitor, whose requests the candidate fails. */
import { describe, expect, it } from "vitest";
import { deploymentConditions } from "@aether/core/internal/delivery/deployment/conditions";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import type { Strategy } from "@aether/core/internal/delivery/release/rollout";
import { findAlias } from "@aether/core/internal/delivery/application/alias";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { showService } from "@aether/core/internal/delivery/application/show";
import { services } from "@aether/core/internal/delivery/application/state";
import { evaluateCommit } from "@aether/core/internal/sources/git-source/progress";
import { commitCommand, plainSpec, sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { serviceText, servingSite, Site } from "./testing/site.ts";

async function deployForOneVisitor(fault: string, probedErrors: number, strategy: Strategy = "canary", keys = "") {
  const site = await servingSite();
  const served = { ...noTraffic, requests: 200 };
  site.hasOneClient = true;
  site.probed = { stable: served, candidate: { ...served, errors: probedErrors } };
  await site.deploy(serviceText(2, keys, fault), strategy);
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
  expect(site.deployment("web.2").rollsBackAt).toBeNull();
  expect(site.probes.length).toBeLessThan(40);
  const finding = deploymentConditions[0]?.check(site.world.get(deployments, "web.2")!.row, "web.2", site.world, 0);
  expect(finding).toMatchObject({ next: { command: "aether deploy rollback shop/web.2" } });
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
  expect(site.refusal({ type: "CompleteDeployment", id: "web.2" })).toMatch(/^conflict: release 2 of web is suspended/);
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

it("a visitor whom the stable release fails too suspends a release twice, and then no longer counts", async () => {
  const site = await suspendedInHold();
  site.sharedFault = "0.5";
  await site.pass(8 * 60_000);
  const holds = site.deployment("web.2").timeline.filter(({ what }) => what === "holding");
  expect([holds.length, site.running()]).toEqual([3, "web-r2 ×4"]);
});

it("a passing fault of the stable release does not let a bad release through", async () => {
  const site = await suspendedInHold();
  site.sharedFault = "0.5";
  while (site.deployment("web.2").isSuspended) await site.pass(1_000);
  site.sharedFault = undefined;
  await site.pass(8 * 60_000);
  expect([site.deployment("web.2").isSuspended, site.split()]).toEqual([true, "web-r1 100% ×4, web-r2 0% ×4"]);
});

const ignoring = "deployment = { ignore_single_client = true }";

it.each([
  [0, "completed"],
  [100, "rolled-back"],
])("with ignore_single_client and %i errors of the entrance's own requests, a release is %s", async (errors, state) => {
  const site = await deployForOneVisitor("0.5", errors, "blue-green", ignoring);
  await site.pass(12 * 60_000);
  expect(site.deployment("web.2").state).toBe(state);
});

it("with ignore_single_client, a step still needs min_requests", async () => {
  const site = await servingSite();
  site.hasOneClient = true;
  site.requestsPerS = 0.2;
  const keys = 'deployment = { ignore_single_client = true, steps = [{ percent = 50, observe = "2m" }] }';
  await site.deploy(serviceText(2, keys, "1"), "canary");
  await site.pass(7 * 60_000);
  expect(site.deployment("web.2")).toMatchObject({ step: 1, waitsFor: "little-traffic" });
});

/** `web` fails its only visitor. `api` is healthy, and is released together with it. */
async function deployTogether(webKeys: string, apiKeys: string) {
  const blueprint = (release: number, fault: string) =>
    serviceText(release, webKeys, fault) + serviceText(release, apiKeys, "0", "api");
  const site = await servingSite(blueprint(1, "0"));
  site.hasOneClient = true;
  await site.deploy(blueprint(2, "0.5"));
  await site.pass(60_000);
  return site;
}

const canary = 'deployment = { strategy = "canary" }';
const briefCanary = 'deployment = { strategy = "canary", steps = [{ percent = 50, observe = "2m" }], hold = "0s" }';
const statesOf = (site: Site) => ["web.2", "api.2"].map((id) => site.deployment(id).state);

it.each([
  ["beside the stable release", canary, ""],
  ["in place", "in_place = true", briefCanary],
])("a suspended release %s is rolled back with its sibling at the deadline, also by a new leader", async (_, web, api) => {
  const site = await deployTogether(web, api);
  const { isSuspended, since, rollsBackAt } = site.deployment("web.2");
  expect([isSuspended, rollsBackAt]).toEqual([true, since + 600_000]);
  site.changeLeader();
  await site.pass(8 * 60_000);
  expect(statesOf(site)).toEqual(["waiting", "holding"]);
  await site.pass(3 * 60_000);
  expect(statesOf(site)).toEqual(["rolled-back", "rolled-back"]);
  expect(site.deployment("web.2").reason).toMatch(/^nobody promoted it within 600 s.*one client/);
});

describe.each([
  ["in place", "in_place = true"],
  ["with volumes", 'volumes = [{ name = "data", path = "data", size = "1GiB" }]'],
])("a release %s that has a hold", (_, keys) => {
  async function deployAlone(fault: string, hasOneClient: boolean) {
    const held = `${keys}\ndeployment = { hold = "1m" }`;
    const site = await servingSite(serviceText(1, held));
    site.hasOneClient = hasOneClient;
    await site.deploy(serviceText(2, held, fault));
    await site.pass(3 * 60_000);
    return site;
  }

  it("is suspended if it fails its only visitor, and rolled back at the deadline", async () => {
    const site = await deployAlone("0.5", true);
    expect(site.deployment("web.2").isSuspended).toBe(true);
    await site.pass(12 * 60_000);
    expect(site.deployment("web.2").state).toBe("rolled-back");
  });

  it.each([
    ["rolled-back", "0.5"],
    ["completed", "0"],
  ])("is %s if its share of errors for many visitors is %s", async (state, fault) => {
    expect((await deployAlone(fault, false)).deployment("web.2").state).toBe(state);
  });
});

it.for(["", 'volumes = [{ name = "data", path = "data", size = "1GiB" }]'])(
  "a ready release that fails its requests is rolled back only in a hold: %s",
  async (keys) => {
    const states = ["", 'deployment = { hold = "1m" }'].map(async (hold) => {
      const site = await servingSite(serviceText(1, `${keys}\n${hold}`));
      await site.deploy(serviceText(2, `${keys}\n${hold}`, "1"));
      await site.pass(3 * 60_000);
      return site.deployment("web.2").state;
    });
    expect(await Promise.all(states)).toEqual(["completed", "rolled-back"]);
  },
);

it("a suspended release in place shows that it serves, and can be promoted", async () => {
  const site = await deployTogether("in_place = true", briefCanary);
  const listed = showService(site.world, site.world.get(services, "web")!, site.clock.now()).deployment;
  expect([listed?.isSuspended, listed?.split, site.split()]).toEqual([true, 10_000, "web 100% ×4"]);
  site.must("PromoteDeployment", "web.2", { force: true });
  await site.pass(12 * 60_000);
  expect(statesOf(site)).toEqual(["completed", "completed"]);
});

it("a service does not complete while the verdict on its sibling is in doubt", async () => {
  const blueprint = (release: number, fault: string) =>
    serviceText(release, 'deployment = { hold = "1m" }', fault) +
    serviceText(release, 'deployment = { hold = "15s" }', "0", "api");
  const site = await servingSite(blueprint(1, "0"));
  site.hasOneClient = true;
  await site.deploy(blueprint(2, "0.5"));
  await site.pass(12 * 60_000);
  expect(statesOf(site)).toEqual(["rolled-back", "rolled-back"]);
});

it("a service keeps its way back through its sibling's hold, and completes with it", async () => {
  const blueprint = (release: number, fault: string) =>
    serviceText(release, 'deployment = { strategy = "blue-green" }', fault) + serviceText(release, "in_place = true", "0", "api");
  const site = await servingSite(blueprint(1, "0"));
  site.hasOneClient = true;
  await site.deploy(blueprint(2, "0.5"));
  await site.pass(12 * 60_000);
  expect(statesOf(site)).toEqual(["rolled-back", "rolled-back"]);
  await site.deploy(blueprint(3, "0"));
  await site.pass(11 * 60_000);
  expect(site.running()).toBe("api ×4, web-r3 ×4");
  expect(site.deployment("api.3").state).toBe("completed");
});

it("a stopped service starts during its sibling's hold, and a suspension does not start its earlier release", async () => {
  const blueprint = (release: number, fault: string) =>
    serviceText(release, "", fault) + serviceText(release, 'deployment = { hold = "5m" }', "0", "api");
  const site = await servingSite(blueprint(1, "0"));
  site.hasOneClient = true;
  await site.order("StopService", "web");
  await site.pass(10_000);
  await site.deploy(blueprint(2, "0.5"));
  await site.order("StartService", "web");
  await site.pass(60_000);
  expect([site.deployment("web.2").isSuspended, site.running()]).toEqual([true, "api-r1 ×4, api-r2 ×4, web-r2 ×4"]);
});

it("a rolling release that cannot return its traffic is rolled back at the deadline", async () => {
  const site = await deployForOneVisitor("0.5", 0, "rolling");
  site.must("PromoteDeployment", "web.2", { full: true });
  await site.pass(15_000);
  for (const node of ["a1", "a2"]) site.box(node).lacks = { process: "it is full" };
  await site.pass(11 * 60_000);
  expect(site.deployment("web.2").state).toBe("rolling-back");
});

it("a suspended rolling release gets the whole deadline each time that it stands in for an old instance", async () => {
  const site = await deployForOneVisitor("0.5", 0, "rolling");
  const setOldHealth = (health: "healthy" | "unhealthy") => {
    site.reportOf = ({ row }) => (row.workload === "web-r1" && row.slot === "0" ? { health } : {});
  };
  await site.pass(12 * 60_000);
  setOldHealth("unhealthy");
  await site.pass(60_000);
  expect(site.deployment("web.2")).toMatchObject({ isSuspended: true, split: 2_500 });
  setOldHealth("healthy");
  await site.pass(12 * 60_000);
  expect(site.deployment("web.2")).toMatchObject({ isSuspended: true, rollsBackAt: null });
  setOldHealth("unhealthy");
  await site.pass(60_000);
  site.changeLeader();
  await site.pass(8 * 60_000);
  expect(site.deployment("web.2").rollsBackAt).toBeCloseTo(site.clock.now() + 60_000, -3);
  await site.pass(61_000);
  expect(site.deployment("web.2").reason).toMatch(/^nobody promoted it/);
});

it("a commit whose release stays suspended has failed, until a person promotes the release", async () => {
  const site = new Site();
  site.hasOneClient = true;
  site.must("SetGitSource", "fleet", { spec: plainSpec });
  const commit = (release: number, fault: string) => {
    const text = `name = "shop"\n${serviceText(release, 'deployment = { hold = "1m" }', fault)}`;
    site.try(...commitCommand(site.world, `release ${release}`, { "shop.toml": text }));
  };
  const evaluate = () => evaluateCommit(site.world, sourceIn(site.world), sourceIn(site.world).row.applied!, site.clock.now());
  commit(1, "0");
  await site.pass(30_000);
  commit(2, "0.5");
  await site.pass(45_000);
  expect([site.deployment("web.2").isSuspended, evaluate().health]).toEqual([true, "pending"]);
  await site.pass(60_000);
  expect(evaluate()).toEqual({ health: "failed", reason: expect.stringMatching(/^release 2 of web is suspended/) });
  site.must("PromoteDeployment", "web.2", { force: true });
  await site.pass(2 * 60_000);
  expect(evaluate().health).toBe("healthy");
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
