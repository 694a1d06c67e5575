import { isReady } from "@aether/core/internal/workloads/placement/instances";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { expect, it } from "vitest";
import { siteAtLevel } from "./testing/site.ts";

const blueprint = (release: number, instances: number): string => `[[volumes]]\nname = "uploads"\nsize = "1GiB"
[[services]]\nname = "web"\ncommand = ["web", "${release}"]\ninstances = ${instances}\nroutes = [{ path = "/" }]
volumes = [{ name = "uploads", path = "uploads" }]`;

it.each([
  [1, 0],
  [2, 1],
])("a release of %i instances with shared uploads leaves visitors at least %i", async (instances, fewest) => {
  const site = siteAtLevel(8);
  await site.deploy(blueprint(1, instances));
  const counts: number[] = [];
  site.onEntry = () => {
    const routed = site.routing()?.sides[0]?.instances.flatMap(({ id }) => site.world.get(placements, id) ?? []) ?? [];
    counts.push(routed.filter((placement) => isReady(site.world, placement)).length);
  };
  await site.deploy(blueprint(2, instances));
  await site.pass(60_000);
  expect([site.deployment("web.2").state, Math.min(...counts)]).toEqual(["completed", fewest]);
});
