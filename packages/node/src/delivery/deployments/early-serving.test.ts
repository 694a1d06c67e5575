/** A first release and a rollback serve while their instances still wait out `healthy_for`. */
import { expect, it } from "vitest";
import { UpdateAddress } from "@aether/core/internal/delivery/discovery/commands";
import { addresses } from "@aether/core/internal/delivery/discovery/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { serviceText, servingSite, Site } from "./testing/site.ts";

const unready = { health: "unhealthy" } as const;

/** `web` calls `api`, which has no routes. */
const withApi = (release: number): string =>
  serviceText(release, 'ports = [{ name = "http" }]', "0", "api").replace(/routes = .*\n/, "") + serviceText(1, 'uses = ["api"]');

/** Does the work of the controller of addresses, and gives "workload weight" of each side. */
function updateAddress(site: Site): string | undefined {
  site.must(UpdateAddress.type, "api", {}, memberOf("n1"));
  const sides = site.world.get(addresses, "api")?.row.sides;
  return sides?.map(({ workload, weight }) => `${workload} ${weight / 100}%`).join(", ");
}

/** Release 2 has no ready instance any more, and release 3 brings the first one back. */
async function rollBackFromOutage(service: string, blueprint: (release: number) => string): Promise<Site> {
  const site = await servingSite(blueprint(1));
  await site.deploy(blueprint(2));
  await site.pass(60_000);
  site.reportOf = ({ row }) => (row.workload === `${service}-r2` ? unready : {});
  site.must("RevertService", service, {});
  await site.pass(3_000);
  return site;
}

function crashOneInstance(site: Site, workload: string): Promise<void> {
  const { reportOf } = site;
  site.reportOf = (placement) => {
    const isCrashing = placement.row.workload === workload && placement.row.slot === "0";
    return isCrashing ? { phase: "restarting", restarts: 2 } : reportOf(placement);
  };
  return site.pass();
}

it("a rollback that fails keeps its visitors until the release that it replaces has an instance, also with a new leader", async () => {
  const site = await rollBackFromOutage("web", serviceText);
  expect(site.split()).toBe("web-r2 0% ×0, web-r3 100% ×4");
  await crashOneInstance(site, "web-r3");
  site.changeLeader();
  await site.pass(30_000);
  expect([site.deployment("web.3").state, site.split()]).toEqual(["rolling-back", "web-r2 0% ×0, web-r3 100% ×3"]);
  site.reportOf = () => ({});
  await site.pass(5_000);
  expect([site.deployment("web.3").state, site.split()]).toEqual(["rolled-back", "web-r2 100% ×4"]);
});

it("a rollback without routes keeps its callers in the same way", async () => {
  const site = await rollBackFromOutage("api", withApi);
  expect(updateAddress(site)).toBe("api-r2 0%, api-r3 100%");
  await crashOneInstance(site, "api-r3");
  expect([site.deployment("api.3").state, updateAddress(site)]).toEqual(["rolling-back", "api-r2 0%, api-r3 100%"]);
});

it("a first release without routes keeps its callers while one instance is not ready", async () => {
  const site = new Site();
  site.refusal(site.command(withApi(1)));
  await site.pass(3_000);
  expect(updateAddress(site)).toBe("api-r1 100%");
  site.reportOf = ({ row }) => (row.workload === "api-r1" && row.slot === "0" ? unready : {});
  await site.pass();
  expect(updateAddress(site)).toBe("api-r1 100%");
});
