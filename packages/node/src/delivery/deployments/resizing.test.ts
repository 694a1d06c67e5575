/** A blueprint that changes the number of instances together with the release. */
import { expect, it } from "vitest";
import { serviceBackup } from "@aether/core/internal/delivery/application/restore";
import { services } from "@aether/core/internal/delivery/application/state";
import { memberOf } from "@aether/core/internal/testing/rules-bench";
import { serviceText, servingSite, type Site } from "./testing/site.ts";

const sized = (instances: number, release: number, more = "deployment.gate = true", fault = "0"): string =>
  serviceText(release, more, fault).replace("instances = 4", `instances = ${instances}`);
const rowOf = (site: Site) => site.world.get(services, "web")!.row;
const sizeOf = (site: Site): string => `${site.running()}; ${rowOf(site).total} from ${rowOf(site).floor}`;

async function atGate(): Promise<Site> {
  const site = await servingSite();
  await site.deploy(sized(1, 2), "blue-green");
  return site;
}

it("the plan names the change, and the stable side keeps its size until the hold ends", async () => {
  const site = await servingSite();
  expect((await site.deploy(sized(1, 2), "blue-green")).services).toMatchObject([{ total: 1, totalBefore: 4 }]);
  expect(site.split()).toBe("web-r1 100% ×4, web-r2 0% ×1");
  await site.order("PromoteDeployment", "web.2");
  await site.pass(1_000);
  expect(site.split()).toBe("web-r1 0% ×4, web-r2 100% ×1");
  await site.order("CompleteDeployment", "web.2");
  await site.pass(1_000);
  expect(sizeOf(site)).toBe("web-r2 ×1; 1 from 1");
});

it("a rollback by hand brings the numbers back, and the same blueprint changes them again", async () => {
  const site = await atGate();
  await site.order("RollBackDeployment", "web.2");
  await site.pass(1_000);
  expect(sizeOf(site)).toBe("web-r1 ×4; 4 from 2");
  await site.deploy(sized(1, 2, ""));
  expect(sizeOf(site)).toBe("web-r3 ×1; 1 from 1");
});

it.each([1, 6])("a release of %i instances that is judged broken leaves the size as it was", async (instances) => {
  const site = await servingSite();
  await site.deploy(sized(instances, 2, "", "0.5"), "canary");
  await site.pass(30_000);
  expect([site.deployment("web.2").state, sizeOf(site)]).toEqual(["rolled-back", "web-r1 ×4; 4 from 2"]);
});

it("what a person has scaled meanwhile stays, also the blueprint's own number", async () => {
  const site = await atGate();
  site.must("ScaleService", "web", { total: 1, floor: 1, cause: "a test" });
  await site.order("RollBackDeployment", "web.2");
  await site.pass(1_000);
  expect(sizeOf(site)).toBe("web-r1 ×1; 1 from 1");
});

it("what the load adds meanwhile stays, never shrinks the stable side, and the floor returns", async () => {
  const site = await atGate();
  for (const [total, stable] of [
    [2, 4],
    [5, 5],
  ]) {
    site.must("ScaleService", "web", { total, cause: "cpu" }, memberOf("n1"));
    await site.pass(1_000);
    expect(site.split()).toBe(`web-r1 100% ×${stable}, web-r2 0% ×${total}`);
  }
  await site.order("RollBackDeployment", "web.2");
  await site.pass(1_000);
  expect(sizeOf(site)).toBe("web-r1 ×5; 5 from 2");
});

it("a replacement goes back to the size before the first release, and one without a release has its own", async () => {
  const site = await atGate();
  await site.deploy(sized(1, 3), "blue-green", { replace: true });
  expect(site.split()).toBe("web-r1 100% ×4, web-r3 0% ×1");
  await site.deploy(sized(3, 1), "blue-green", { replace: true });
  expect(sizeOf(site)).toBe("web-r1 ×3; 3 from 2");
});

it("a release in place stops its surplus last", async () => {
  const site = await servingSite(sized(4, 1, "in_place = true"));
  await site.deploy(sized(1, 2, 'in_place = true\ndeployment.healthy_for = "1m"'));
  expect(site.running()).toBe("web ×4");
  await site.pass(70_000);
  expect(sizeOf(site)).toBe("web ×1; 1 from 1");
});

it("a backup has the stable release with its own size", async () => {
  const row = rowOf(await atGate());
  const wanted = serviceBackup.wanted(row);
  expect(wanted).toMatchObject({ total: 4, floor: 2, settings: { instances: 4 } });
  expect(serviceBackup.row(wanted, serviceBackup.observed!(row))).toEqual(row);
});
