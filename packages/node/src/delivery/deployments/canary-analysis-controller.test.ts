import { awaitsInstances } from "@aether/core/internal/delivery/application/stage-start";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { expect, it, vi } from "vitest";
import { serviceText, Site } from "./testing/site.ts";

it("a change of one deployment reads none of the other services that await instances", async () => {
  const site = new Site();
  site.isLate = true;
  for (const name of ["web", "api"])
    await site.deploy(`name = "${name}"\n${serviceText(1, "", "0", name).replace("instances = 4", "instances = 0")}`);
  expect(site.world.by(deployments, "measured", "").filter((each) => awaitsInstances(site.world, each))).toHaveLength(2);

  const get = vi.spyOn(site.world, "get");
  site.store.announce([`${deployments.name}/web.1`]);
  await site.pass(20);
  const read = get.mock.calls.map(([, id]) => id);
  expect(read).toContain("web-r1");
  expect(read).not.toContain("api-r1");
});
