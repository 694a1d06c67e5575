/** What a person is told when a blueprint or an order cannot have its effect. */
import { expect, it } from "vitest";
import { serviceText, servingSite } from "./testing/site.ts";

const routed = (keys: string): string => serviceText(1).replace('.com" }', `.com", ${keys} }`);

it("a plan warns of a certificate that cannot be had", async () => {
  const site = await servingSite();
  const warnings = async (keys: string) => (await site.deploy(routed(keys), undefined, { dryRun: true })).warnings;
  expect(await warnings('tls_secret = "no/such", redirect_https = false')).toEqual([
    expect.stringMatching(/web.example.com .*aether secret set no\/such/),
  ]);
  expect(await warnings('tls = "acme", redirect_https = false')).toEqual([
    expect.stringMatching(/no ACME server.*aether ingress tls acme/),
  ]);
  expect(await warnings('tls = "cluster", redirect_https = false')).toEqual([]);
});

it("a release that no node can run says when it is rolled back, and is so then", async () => {
  const site = await servingSite();
  const start = site.clock.now();
  await site.deploy(serviceText(2, 'memory = "900GiB"\ndeployment.progress_deadline = "30s"'));
  expect(site.deployment("web.2")).toMatchObject({ state: "preparing", rollsBackAt: expect.closeTo(start + 30_000, -3) });
  expect(site.deployment("web.2").isPreparedByNodes).toBeUndefined();
  await site.pass(20_000);
  expect(site.deployment("web.2")).toMatchObject({ state: "rolled-back", rollsBackAt: null });
});

it.each([
  ["starting", 0, true],
  ["starting", 1, undefined],
  ["running", 0, undefined],
])("an instance that is %s after %i restarts counts as prepared by its node: %s", async (phase, restarts, isPrepared) => {
  const site = await servingSite();
  site.must("DeployApplication", "shop", site.command(serviceText(2)));
  await site.pass(1_000);
  site.report("web-r2", { phase, restarts, health: "unknown", message: "any words" });
  const { reason, isPreparedByNodes } = site.deployment("web.2");
  expect([reason, isPreparedByNodes]).toEqual([expect.stringContaining("any words"), isPrepared]);
});

it("a renamed service is told how to get its route, and that works", async () => {
  const site = await servingSite();
  const renamed = serviceText(1).replace('"web"', '"front"');
  expect(site.try(site.command(renamed))).toMatchObject({
    rejection: { hint: expect.stringMatching(/rename.*app remove shop\/web/) },
  });
  await site.deploy(renamed.replace(/routes = .*/, 'ports = [{ name = "http" }]'));
  await site.order("RemoveService", "web");
  await site.pass(1_000);
  await site.deploy(renamed);
  expect(site.split("front")).toBe("front-r1 100% ×4");
});

it("a pause is refused where it would not stop the clock", async () => {
  const site = await servingSite();
  await site.deploy(serviceText(2, 'deployment = { gate = true, gate_timeout = "1m" }'), "blue-green");
  expect(site.refusal({ type: "PauseDeployment", id: "web.2" })).toMatch(/^illegal_transition: .*gate_timeout/);
});

it("a pause is refused while an entrance is late, since its receipt would end the wait", async () => {
  const site = await servingSite();
  site.losesReceipts = true;
  await site.deploy(serviceText(2), "canary");
  await site.pass(46_000);
  expect(site.refusal({ type: "PauseDeployment", id: "web.2" })).toMatch(/^illegal_transition: .*entrance/);
});

it("a path that another client has not normalised is refused", async () => {
  const site = await servingSite();
  for (const path of ["/a/../b", "/%c3%bc"]) {
    const command = JSON.parse(JSON.stringify(site.command(routed('path = "/x"'))).replace('"/x"', `"${path}"`));
    expect(site.refusal(command)).toMatch(/^invalid: service web: the path/);
  }
});

it.each([
  [
    { message: "its health check failed: status 500; it restarts after 2 s" },
    "was restarted twice: its health check failed: status 500",
  ],
  [{ message: "other words", cause: "unhealthy" }, "was restarted twice: other words"],
  [
    { message: "its health check has not passed: refused", phase: "running", health: "unknown" },
    "was restarted twice: its health check has not passed: refused",
  ],
  [{ message: "exited with code 1" }, "crashed twice: exited with code 1"],
] as const)("a failing health check is not called a crash: %j", async (report, words) => {
  const site = await servingSite();
  await site.deploy(serviceText(2), "canary");
  site.report("web-r2", { phase: "restarting", restarts: 2, ...report });
  await site.pass();
  expect(site.deployment("web.2").reason).toBe(`web-r2.0 ${words}`);
});

it("a release that cannot start says why from its first attempt on, until an attempt runs", async () => {
  const single = (release: number): string => serviceText(release).replace("instances = 4", "instances = 1");
  const site = await servingSite(single(1));
  site.reportOf = ({ row }) => (row.workload === "web-r2" ? { phase: "starting" } : {});
  site.must("DeployApplication", "shop", site.command(single(2)));
  await site.pass();
  site.report("web-r2", { phase: "refused", message: "`/app/webb` not found" });
  expect(site.deployment("web.2").reason).toMatch(/; web-r2.0 could not be started \(attempt 1 of 3\): `\/app\/webb` not found$/);
  expect(site.deployment("web.2").startFault).toBe("`/app/webb` not found");
  site.reportOf = ({ row }) => (row.workload === "web-r2" ? { health: "unknown" } : {});
  await site.pass(15_000);
  expect(site.deployment("web.2").reason).toBe("0 of 1 ready");
  expect(site.deployment("web.2")).not.toHaveProperty("startFault");
});
