/** Each strategy, forwards and back. In every test the site fails if an instance is stopped while the entrance uses it. */
import { describe, expect, it } from "vitest";
import { volumes } from "@aether/core/internal/storage/volume/state";
import { serviceText, servingSite, Site } from "./testing/site.ts";

const minute = 60_000;
const short = '[services.deployment]\nsteps = [{ percent = 25, observe = "1m" }]\nhold = "1m"\n';

describe("a first release", () => {
  it("says where it serves while it proves healthy, but only once the entrances have its routes", async () => {
    const site = new Site();
    site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
    site.isLate = true;
    site.refusal(site.command(serviceText(1)));
    await site.pass(3_000);
    const proving = "4 of 4 ready, and must stay so for 10 s";
    expect(site.deployment("web.1").reason).toBe(proving);
    site.isLate = false;
    await site.pass(500);
    expect(site.deployment("web.1").reason).toBe(`${proving}; all visitors already get it at http://web.example.com/`);
  });

  it("serves once its instances are ready, and completes when they have proven healthy, whatever the strategy", async () => {
    const site = new Site();
    site.refusal(site.command(serviceText(1), {}, { strategy: "canary" }));
    await site.pass(9_000);
    expect([site.split(), site.running()]).toEqual(["web-r1 100% ×4", "web-r1 ×4"]);
    const reason = "4 of 4 ready, and must stay so for 10 s";
    expect(site.deployment("web.1")).toMatchObject({ state: "preparing", split: 10_000, reason });
    await site.pass(2_000);
    expect([site.split(), site.deployment("web.1").state]).toEqual(["web-r1 100% ×4", "completed"]);
  });
});

describe("strategies", () => {
  it("immediate starts all, switches once, and stops an old instance only when it is drained", async () => {
    const site = await servingSite();
    site.busy.add(site.routing()!.sides[0]!.instances[0]!.id);
    await site.deploy(serviceText(2));
    expect([site.split(), site.running(), site.deployment("web.2").state]).toEqual([
      "web-r2 100% ×4",
      "web-r1 ×4, web-r2 ×4",
      "draining",
    ]);
    site.busy.clear();
    await site.pass();
    expect([site.running(), site.deployment("web.2").state]).toEqual(["web-r2 ×4", "completed"]);
  });

  it("a canary takes 5, 25 and 50 % for their times, holds, and logs only changes of its verdict", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2), "canary");
    const seen = [site.split()];
    for (const minutes of [5, 10.2, 10.2, 5]) seen.push((await site.pass(minutes * minute + 12_000), site.split()));
    expect(seen).toEqual([
      "web-r1 95% ×4, web-r2 5% ×1",
      "web-r1 75% ×4, web-r2 25% ×1",
      "web-r1 50% ×4, web-r2 50% ×2",
      "web-r1 0% ×4, web-r2 100% ×4",
      "web-r2 100% ×4",
    ]);
    expect(site.events("DeploymentJudged").length).toBeLessThan(10);
  });

  it("rolling shrinks the stable side, and a rollback lets it grow again", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2), "rolling");
    expect(site.split()).toBe("web-r1 75% ×3, web-r2 25% ×1");
    await site.pass(45_000);
    expect([site.split(), site.running()]).toEqual(["web-r1 50% ×2, web-r2 50% ×2", "web-r1 ×2, web-r2 ×2"]);
    await site.order("RollBackDeployment", "web.2");
    expect([site.split(), site.running(), site.deployment("web.2").state]).toEqual([
      "web-r1 100% ×4",
      "web-r1 ×4",
      "rolled-back",
    ]);
  });

  /** Rolled back in the hold, while no node starts an old instance. */
  async function slowRollback() {
    const site = await servingSite();
    await site.deploy(serviceText(2), "rolling");
    while (site.deployment("web.2").state !== "holding") await site.pass(5_000);
    await site.pass();
    expect(site.running()).toBe("web-r1 ×1, web-r2 ×4");
    for (const node of ["a1", "a2"]) site.box(node).lacks = { process: "it is full" };
    await site.order("RollBackDeployment", "web.2");
    return site;
  }

  it("a rolling rollback returns the traffic as the old release grows back, and makes room for it", async () => {
    const site = await slowRollback();
    expect([site.split(), site.running()]).toEqual(["web-r1 25% ×1, web-r2 75% ×3", "web-r1 ×1, web-r2 ×3"]);
    expect(site.deployment("web.2")).toMatchObject({ state: "rolling-back", split: 7_500 });
    const loads: number[] = [];
    site.onEntry = () =>
      void loads.push(...(site.routing()?.sides ?? []).map(({ weight, instances }) => weight / instances.length));
    for (const node of ["a1", "a2"]) site.box(node).lacks = {};
    await site.pass(70_000);
    expect([Math.max(...loads), site.split(), site.deployment("web.2").state]).toEqual([2_500, "web-r1 100% ×4", "rolled-back"]);
  });

  it("a rolling rollback ends after healthy_within, if the old release cannot grow", async () => {
    const site = await slowRollback();
    await site.pass(290_000);
    expect(site.split()).toBe("web-r1 25% ×1, web-r2 75% ×3");
    await site.pass(15_000);
    expect([site.split(), site.running(), site.deployment("web.2").state]).toEqual([
      "web-r1 100% ×1",
      "web-r1 ×1",
      "rolled-back",
    ]);
  });

  it("blue-green waits at its gate, reachable by the header alone, then switches in one revision", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2, "deployment.gate = true"), "blue-green");
    expect([site.split(), site.deployment("web.2").waitsFor]).toEqual(["web-r1 100% ×4, web-r2 0% ×4", "gate"]);
    expect(site.routing()?.rules).toContainEqual({ by: "header", name: "x-aether-side", value: "candidate", side: "web-r2" });
    expect(site.refusal({ type: "CompleteDeployment", id: "web.2" })).toMatch(/has only 0%/);
    const before = site.events("RoutingSet").length;
    await site.order("PromoteDeployment", "web.2");
    expect([site.split(), site.events("RoutingSet").length - before]).toEqual(["web-r1 0% ×4, web-r2 100% ×4", 1]);
    await site.order("CompleteDeployment", "web.2");
    expect(site.running()).toBe("web-r2 ×4");
    expect(site.refusal({ type: "RollBackDeployment", id: "web.2" })).toMatch(/^illegal_transition/);
  });

  it("a gate that nobody opens in its time rolls back", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2, 'deployment = { gate = true, gate_timeout = "1m" }'), "blue-green");
    await site.pass(minute);
    expect(site.deployment("web.2")).toMatchObject({ state: "rolled-back", reason: "nobody approved it within 60 s" });
  });

  it("A/B routes by its rule until a person decides, and bears a side that is only worse", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2, 'deployment = { cookie = "beta=yes", percent = 10 }', "slow"), "ab");
    await site.pass(5 * minute);
    expect(site.routing()).toMatchObject({
      sticky: "web.2",
      rules: [{}, {}, { by: "cookie", name: "beta", value: "yes", side: "web-r2" }],
    });
    expect(site.refusal({ type: "PromoteDeployment", id: "web.2" })).toMatch(/is worse/);
    await site.order("PromoteDeployment", "web.2", { force: true });
    await site.pass(12_000);
    expect(site.split()).toBe("web-r1 0% ×4, web-r2 100% ×4");
  });

  it("a service with a volume is replaced in place, and a bad release is undone there", async () => {
    const text = (release: number): string => serviceText(release, 'volumes = [{ name = "data", path = "data", size = "1GiB" }]');
    const site = await servingSite(text(1));
    await site.deploy(text(2), "canary");
    await site.pass(40_000);
    expect([site.deployment("web.2").state, site.split(), site.world.count(volumes)]).toEqual(["completed", "web 100% ×4", 4]);
    site.refusal(site.command(text(3)));
    await site.pass(2_000);
    site.report("web", { phase: "restarting", restarts: 2, message: "exit code 1" });
    await site.pass(5_000);
    expect([site.deployment("web.3").state, site.show("web").spec.template.environment["RELEASE"]]).toEqual(["rolled-back", "2"]);
  });
});

describe("a bad release is taken back", () => {
  it.each([
    ["0.5", 20_000, /^broken: \d+ of \d+ requests failed/],
    ["0.05", 40_000, /^worse twice in a row: \d+ of \d+ requests failed/],
    ["slow", 30_000, /^worse twice in a row: \d+ of \d+ requests took over 20 ms/],
  ])("with the fault %s within %i ms", async (fault, ms, reason) => {
    const site = await servingSite();
    await site.deploy(serviceText(2, "", fault), "canary");
    await site.pass(ms);
    expect([site.split(), site.running()]).toEqual(["web-r1 100% ×4", "web-r1 ×4"]);
    expect(site.deployment("web.2").reason).toMatch(reason);
    expect(site.events("DeploymentJudged").at(-1)).toMatchObject({ stable: { errors: 0, requests: expect.any(Number) } });
  });

  it("when an instance crashes twice, but not once", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2), "canary");
    site.report("web-r2", { phase: "restarting", restarts: 1 });
    await site.clock.advance(5);
    expect(site.events("RoutingSet").at(-1)).toMatchObject({ routing: { sides: [{ weight: 10_000 }, { weight: 0 }] } });
    await site.pass(20_000);
    expect(site.deployment("web.2").state).toBe("observing");
    site.report("web-r2", { phase: "restarting", restarts: 2, exit: { code: null, signal: "SIGKILL", oom: true } });
    await site.pass();
    expect(site.deployment("web.2")).toMatchObject({ state: "rolled-back", reason: "web-r2.0 crashed twice: out of memory" });
  });

  it("also while its split is not confirmed", async () => {
    const site = await servingSite();
    site.losesReceipts = true;
    await site.deploy(serviceText(2, "", "0.5"), "canary");
    await site.pass(10_000);
    expect([site.split(), site.deployment("web.2").state]).toEqual(["web-r1 100% ×4", "rolling-back"]);
  });

  it("when it finds no node, with the reason", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2, 'memory = "1TiB"\ndeployment.progress_deadline = "1m"'));
    await site.pass(minute);
    expect(site.deployment("web.2").reason).toMatch(/^no progress for 60 s: 0 of 4 ready; it waits for a node: memory/);
  });

  it("by the blueprint's limits during a hold, and while it is paused", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2, "", "0.05"), "blue-green");
    await site.order("PauseDeployment", "web.2");
    await site.pass(25_000);
    expect(site.deployment("web.2").reason).toMatch(/against a limit of 1%/);
  });

  it("together with the services that were released with it, which keep their way back until then", async () => {
    const both = (release: number, fault: string): string =>
      serviceText(release, `${short}strategy = "canary"`, fault) + serviceText(release, "", "0", "api");
    const site = await servingSite(both(1, "0"));
    await site.deploy(both(2, "0.05"));
    expect(site.split("api")).toBe("api-r1 0% ×4, api-r2 100% ×4");
    await site.pass(30_000);
    expect(site.running()).toBe("api-r1 ×4, web-r1 ×4");
  });

  it("and each of those names the one that has failed, not another that was taken along", async () => {
    const all = (release: number, fault: string): string =>
      ["api", "cache"].map((name) => serviceText(release, "", "0", name)).join("") +
      serviceText(release, `${short}strategy = "canary"`, fault);
    const site = await servingSite(all(1, "0"));
    await site.deploy(all(2, "0.05"));
    await site.pass(30_000);
    for (const id of ["api.2", "cache.2"]) expect(site.deployment(id).reason).toContain("together with release 2 of web");
  });
});

describe("a deployment waits", () => {
  it("for a person when there is too little traffic, after three times the stage", async () => {
    const site = await servingSite();
    site.requestsPerS = 0.5;
    await site.deploy(serviceText(2, short), "canary");
    await site.pass(2.5 * minute);
    expect(site.deployment("web.2").state).toBe("observing");
    await site.pass(0.7 * minute);
    expect(site.deployment("web.2").waitsFor).toBe("little-traffic");
    site.requestsPerS = 100;
    await site.order("ResumeDeployment", "web.2");
    await site.pass(1.3 * minute);
    expect(site.deployment("web.2").state).toBe("holding");
  });

  it("when both sides fail alike", async () => {
    const site = await servingSite(serviceText(1, "", "0.03"));
    await site.deploy(serviceText(2, short, "0.03"), "canary");
    await site.pass(minute);
    expect(site.deployment("web.2").waitsFor).toBe("stable-unhealthy");
  });

  it("for a late entrance, stops nothing, and goes on by itself", async () => {
    const site = await servingSite();
    site.isLate = true;
    await site.deploy(serviceText(2));
    await site.pass(minute);
    expect([site.deployment("web.2").reason, site.running()]).toEqual([
      expect.stringMatching(/not confirmed the split: edge/),
      "web-r1 ×4, web-r2 ×4",
    ]);
    site.isLate = false;
    await site.pass();
    expect(site.running()).toBe("web-r2 ×4");
  });

  it("while no entrance answers for its counters", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2, `${short}min_requests = 0`), "canary");
    site.isLate = true;
    await site.pass(2 * minute);
    expect(site.deployment("web.2")).toMatchObject({ state: "observing", step: 1 });
  });

  it("while it is paused", async () => {
    const site = await servingSite();
    await site.deploy(serviceText(2, short), "canary");
    await site.order("PauseDeployment", "web.2");
    await site.pass(2 * minute);
    expect(site.split()).toBe("web-r1 75% ×4, web-r2 25% ×1");
    await site.order("ResumeDeployment", "web.2");
    await site.pass(22_000);
    expect(site.deployment("web.2").state).toBe("holding");
  });
});

it("a new leader goes on with the stage's time and counts", async () => {
  const site = await servingSite();
  await site.deploy(serviceText(2, short), "canary");
  await site.pass(50_000);
  site.changeLeader();
  await site.pass(10_000);
  expect(site.deployment("web.2")).toMatchObject({ step: 2, judgement: { candidate: { requests: expect.closeTo(1_500, -2) } } });
});
