/** Services that one blueprint releases together. */
import { describe, expect, it } from "vitest";
import { serviceText, servingSite, type Site } from "./testing/site.ts";

const statesOf = (site: Site) => ["web.2", "api.2"].map((id) => site.deployment(id).state);

describe("a stopped service in its sibling's hold", () => {
  async function deployWhileStopped(fault: string, webKeys = "") {
    const api = (release: number) => serviceText(release, 'deployment = { hold = "5m" }', "0", "api");
    const site = await servingSite(serviceText(1, webKeys) + api(1));
    await site.order("StopService", "web");
    await site.deploy(serviceText(2, webKeys, fault) + api(2));
    await site.pass(2 * 60_000);
    return site;
  }

  it("is not rolled back for the visitors whom it turns away", async () => {
    const site = await deployWhileStopped("0");
    await site.pass(4 * 60_000);
    expect(statesOf(site)).toEqual(["completed", "completed"]);
  });

  it.each([
    ["good", "0", "completed"],
    ["slow but allowed", "4s", "completed"],
    ["failing", "0.5", "rolled-back"],
  ])("is measured from when the entrance has its instances, whose answers are %s", async (_, fault, state) => {
    const site = await deployWhileStopped(fault, 'deployment = { max_latency = "5s" }');
    site.isLate = true;
    await site.order("StartService", "web");
    await site.pass(5_000);
    site.isLate = false;
    await site.pass(4 * 60_000);
    expect(statesOf(site)).toEqual([state, state]);
  });
});

describe("a service whose sibling has an unready instance at the end of the hold", () => {
  const unready = { health: "unhealthy", message: "its readiness check failed" } as const;

  async function deployWithUnreadyApi() {
    const api = (release: number) => serviceText(release, 'deployment = { hold = "30s", healthy_within = "2m" }', "0", "api");
    const site = await servingSite(serviceText(1) + api(1));
    await site.deploy(serviceText(2) + api(2));
    site.reportOf = ({ row }) => (row.workload === "api-r2" && row.slot === "0" ? unready : {});
    await site.pass(60_000);
    return site;
  }

  it("is rolled back with it", async () => {
    const site = await deployWithUnreadyApi();
    await site.pass(90_000);
    expect(statesOf(site)).toEqual(["rolled-back", "rolled-back"]);
  });

  it("completes with it as soon as the instance recovers", async () => {
    const site = await deployWithUnreadyApi();
    expect(statesOf(site)).toEqual(["holding", "holding"]);
    site.reportOf = () => ({});
    await site.pass(2_000);
    expect(statesOf(site)).toEqual(["completed", "completed"]);
  });
});
