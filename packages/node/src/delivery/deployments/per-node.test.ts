import { showService } from "@aether/core/internal/delivery/application/show";
import { services } from "@aether/core/internal/delivery/application/state";
import { expect, it } from "vitest";
import { siteAtLevel, type Site } from "./testing/site.ts";

const blueprint = (release: number, keys = ""): string =>
  `[[services]]\nname = "web"\ncommand = ["web", "${release}"]\nper_node = true\nroutes = [{ path = "/" }]\n` +
  `constraints.nodes = ["a1", "a2", "a3"]\n${keys}\n`;
const show = (site: Site) => showService(site.world, site.world.get(services, "web")!, site.clock.now());
const countRouted = (site: Site): number => site.routing()?.sides[0]?.instances.length ?? 0;

async function deployed(keys = ""): Promise<Site> {
  const site = siteAtLevel(8);
  await site.deploy(blueprint(1, keys));
  await site.pass(30_000);
  return site;
}

it("a service with per_node follows the nodes that join and drain", async () => {
  const site = await deployed();
  expect([site.where("web"), site.deployment("web.1").state]).toEqual([["a1 running", "a2 running"], "completed"]);
  site.join("a3");
  await site.pass(5_000);
  expect([show(site), countRouted(site)]).toMatchObject([{ ready: 3, total: 3 }, 3]);
  expect((await site.deploy(blueprint(1))).services).toMatchObject([{ action: "none", total: 3, totalBefore: 3 }]);

  site.isLate = true;
  await site.order("DrainAgent", "a1");
  expect(site.running(), "the entrance still sends it requests").toBe("web ×3");
  site.isLate = false;
  await site.pass(60_000);
  expect([site.running(), show(site), countRouted(site)]).toMatchObject(["web ×2", { ready: 2, total: 2, trouble: null }, 2]);
});

it("it serves through a release, and through the rollback of a bad one", async () => {
  const site = await deployed();
  const counts: number[] = [];
  site.onEntry = () => void counts.push(countRouted(site));
  await site.deploy(blueprint(2));
  await site.pass(60_000);
  site.reportOf = ({ row }) => (row.revision === 3 ? { phase: "restarting", restarts: 2 } : {});
  await site.deploy(blueprint(3));
  await site.pass(60_000);
  expect(["web.2", "web.3"].map((id) => site.deployment(id).state)).toEqual(["completed", "rolled-back"]);
  expect([Math.min(...counts), countRouted(site)]).toEqual([1, 2]);
});

it("a lost node holds up no release, and gets it when it returns", async () => {
  const site = await deployed();
  await site.contact("a2", "lost");
  await site.deploy(blueprint(2));
  await site.pass(60_000);
  expect(site.deployment("web.2").state).toBe("completed");
  await site.contact("a2", "reachable");
  await site.pass(60_000);
  expect(show(site)).toMatchObject({ release: 2, ready: 2 });
});

it("a release that matches no node does not complete", async () => {
  expect((await deployed('constraints.labels = { rack = "none" }')).deployment("web.1").state).toBe("preparing");
});

it("a node that cannot run it holds up no release, and gets it once it can", async () => {
  const site = siteAtLevel(8);
  site.box("a2").lacks = { process: "not yet" };
  for (const release of [1, 2]) {
    await site.deploy(blueprint(release));
    await site.pass(30_000);
    expect([site.deployment(`web.${release}`).state, show(site)]).toMatchObject(["completed", { ready: 1, total: 2 }]);
  }
  site.box("a2").lacks = {};
  await site.pass(60_000);
  expect(show(site)).toMatchObject({ release: 2, ready: 2 });
});

it("nor does a node that has come back from a drain unfit", async () => {
  const site = await deployed();
  await site.order("DrainAgent", "a2");
  await site.pass(60_000);
  site.box("a2").lacks = { process: "no longer" };
  await site.order("UndrainAgent", "a2");
  await site.deploy(blueprint(2));
  await site.pass(60_000);
  expect([site.deployment("web.2").state, site.running()]).toEqual(["completed", "web ×1"]);
});

it("a release does not complete if it would lose a node that runs the service", async () => {
  const site = await deployed();
  site.box("a2").lacks = { process: "not this release" };
  await site.deploy(blueprint(2));
  await site.pass(60_000);
  expect([site.deployment("web.2").state, site.running()]).toEqual(["preparing", "web ×2"]);
});

it("a rollback from per_node keeps the number of instances, and one to it follows the nodes again", async () => {
  const site = siteAtLevel(8);
  for (const text of [blueprint(1).replace("per_node = true", "instances = 4"), blueprint(2)]) {
    await site.deploy(text);
    await site.pass(60_000);
  }
  site.must("RevertService", "web", {});
  await site.pass(60_000);
  expect(site.running()).toBe("web-r3 ×2");
  site.must("RevertService", "web", { to: 2 });
  await site.pass(60_000);
  expect([site.running(), site.world.get(services, "web")?.row.settings.instances]).toEqual(["web ×2", 1]);
});

it("a service keeps its name and size when a change to per_node is taken back", async () => {
  const site = await deployed();
  const blog = `name = "blog"\n${blueprint(1).replace('"/"', '"/blog"')}`;
  await site.deploy(blog.replace("per_node = true", "instances = 3"));
  await site.deploy(`${blog}constraints.labels = { rack = "none" }`);
  await site.order("RollBackDeployment", "blog-web.2");
  await site.pass(5_000);
  expect(site.world.get(services, "blog-web")?.row).toMatchObject({ shortName: "web", total: 3 });
});

it("it cannot be scaled", async () => {
  const site = await deployed();
  expect(site.refusal({ type: "ScaleService", id: "web", total: 3, cause: "by hand" })).toContain("on each node");
});

it("a service that is replaced in place cannot lose per_node", async () => {
  const site = await deployed();
  const counted = blueprint(2).replace("per_node", "in_place");
  expect(site.refusal(site.command(counted))).toContain("shop/web is replaced in place");
});
