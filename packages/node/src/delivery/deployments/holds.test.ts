/** The entrances hold the requests of a service whose only instance has a volume, and so restarts in place. */
import { holdMsMax } from "@aether/core/internal/delivery/routing/bounds";
import { levelFor } from "@aether/core/internal/kernel/features";
import { stopForMove } from "@aether/core/internal/workloads/placement/stop-for-move";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { describe, expect, it } from "vitest";
import { serviceText, Site, siteAtLevel } from "./testing/site.ts";

const wiki = (release: number): string =>
  serviceText(release, 'volumes = [{ name = "data", path = "data", size = "1GiB" }]').replace("instances = 4", "instances = 1");

const listed = (site: Site) => site.routing()?.sides.flatMap(({ instances }) => instances.map(({ id }) => id)) ?? [];
const countTakeDowns = (site: Site): number =>
  site.events("PlacementRestartOrdered").length + site.events("PlacementStopOrdered").length;

/** What a visitor meets at the entrance. */
function stateOf(site: Site): "served" | "held" | "refused" {
  if (listed(site).length > 0) return "served";
  return site.routing()?.heldSince === undefined ? "refused" : "held";
}

async function servingWiki(site = siteAtLevel(levelFor("heldRequests"))): Promise<Site> {
  await site.deploy(wiki(1));
  await site.pass(30_000);
  expect(stateOf(site)).toBe("served");
  return site;
}

/** The states that visitors meet in this time, in their order. */
async function watch(site: Site, durationMs: number): Promise<readonly string[]> {
  const states = new Array<string>();
  for (let passedMs = 0; passedMs < durationMs; passedMs += 100) {
    await site.pass(100);
    if (states.at(-1) !== stateOf(site)) states.push(stateOf(site));
  }
  return states;
}

describe.each<[string, (site: Site) => unknown]>([
  ["a release", (site) => site.try(site.command(wiki(2)))],
  ["a restart", (site) => site.order("RestartApplication", "shop")],
  ["a move of its data", (site) => site.apply(stopForMove(site.world, site.world.by(placements, "workload", "web")))],
])("%s", (_what, begin) => {
  it("takes the instance down only when the entrance holds requests, and refuses none", async () => {
    const site = await servingWiki();
    site.isLate = true;
    await begin(site);
    await site.pass(3_000);
    expect(countTakeDowns(site)).toBe(0);
    site.isLate = false;
    expect([await watch(site, 1_500), countTakeDowns(site)]).toEqual([["held", "served"], 1]);
    expect(site.routing()?.heldSince).toBeUndefined();
  });
});

it("a connection that stays open puts a restart off for 5 s, also across a change of leader", async () => {
  const site = await servingWiki();
  for (const id of listed(site)) site.busy.add(id);
  await site.order("RestartService", "web");
  site.changeLeader();
  await site.pass(3_000);
  expect([stateOf(site), countTakeDowns(site)]).toEqual(["held", 0]);
  await site.pass(2_000);
  expect([stateOf(site), countTakeDowns(site)]).toEqual(["served", 1]);
});

describe("an instance that does not come back", () => {
  async function restartInVain(): Promise<Site> {
    const site = await servingWiki();
    site.reportOf = ({ row }) => (row.run === 1 ? {} : { phase: "starting" });
    await site.order("RestartService", "web");
    return site;
  }

  it("is awaited for a minute", async () => {
    const site = await restartInVain();
    await site.pass(holdMsMax - 2_000);
    expect(await watch(site, 4_000)).toEqual(["held", "refused"]);
  });

  it("is not awaited once its service is stopped", async () => {
    const site = await restartInVain();
    await site.pass(2_000);
    await site.order("StopService", "web");
    expect(await watch(site, 1_000)).toEqual(["refused"]);
  });
});

it.each<[string, (site: Site) => unknown]>([
  ["a crash", (site) => (site.reportOf = () => ({ phase: "restarting", restarts: 1 }))],
  ["a stop", (site) => site.order("StopService", "web")],
  [
    "a drain that it cannot leave",
    (site) => site.order("DrainAgent", site.world.by(placements, "workload", "web")[0]?.row.node ?? ""),
  ],
])("nothing is held after %s", async (_what, begin) => {
  const site = await servingWiki();
  await begin(site);
  const states = await watch(site, 5_000);
  expect([states.includes("held"), states.at(-1)]).toEqual([false, "refused"]);
});

it("nothing is held while a member of the release before may read the routing", async () => {
  const site = await servingWiki(siteAtLevel(levelFor("heldRequests") - 1));
  site.isLate = true;
  await site.order("RestartService", "web");
  await site.pass(500);
  expect(countTakeDowns(site)).toBe(1);
  expect(JSON.stringify(site.events("RoutingSet"))).not.toContain("heldSince");
});
