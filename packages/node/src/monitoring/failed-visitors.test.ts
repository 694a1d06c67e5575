/** Somebody waits for the end of an act, nobody visits any more, and the front page answers. */
import { decideServing } from "@aether/core/internal/delivery/application/serving";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { keepFailedVisitors } from "@aether/core/internal/monitoring/health/failed-requests";
import { expect, it } from "vitest";
import { serviceText } from "../delivery/deployments/testing/site.ts";
import { VisitedSite } from "./why/testing/visited-site.ts";

const database = '[[services]]\nname = "db"\ncommand = ["db"]\ncpu = 0.1\nports = [{ name = "sql", protocol = "tcp" }]\n';
const shop = (release: number): string => serviceText(release, 'uses = ["db"]') + database;
const frontPages = [{ host: "*", path: "/", status: 200 }];

async function awaited() {
  const site = new VisitedSite();
  await site.deploy(shop(1));
  site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
  await site.pass(120_000);
  const { world, clock, countsOf } = site;
  function decide({ visitors = noTraffic, repairedAt = -Infinity } = {}): string {
    const visit = keepFailedVisitors(world, "web", { visitors, frontPages }, { now: clock.now(), countsOf }, repairedAt);
    return decideServing(world, ["web"], new Map([["web", visit]]), clock.now()).state;
  }
  return { site, decide };
}

it("errors stand while their visitors stay away", async () => {
  const { site, decide } = await awaited();
  expect(decide()).toBe("serves");
  await site.visit(4, 500);
  await site.pass(30_000);
  expect(decide()).toBe("down");
});

it("a visitor who is served ends them, during a watch or between two", async () => {
  const { site, decide } = await awaited();
  await site.visit(4, 500);
  expect(decide({ visitors: { ...noTraffic, requests: 1 } })).toBe("serves");
  await site.visit(1, 200);
  expect(decide()).toBe("serves");
});

it("the errors of a new release count, though they came before anybody asked, and the watch meets only one more", async () => {
  const { site, decide } = await awaited();
  await site.release(shop(2));
  await site.visit(4, 500);
  expect(decide({ visitors: { ...noTraffic, requests: 1, errors: 1 } })).toBe("down");
});

it("a repair that restarts nothing ends the errors before it, and no later ones", async () => {
  const { site, decide } = await awaited();
  await site.visit(4, 500);
  const repairedAt = site.clock.now();
  expect(decide({ repairedAt })).toBe("serves");
  await site.visit(4, 500);
  expect(decide({ repairedAt })).toBe("down");
});

it.each([
  ["a release without an interruption", (site: VisitedSite) => site.release(shop(2))],
  ["a restart of the database", (site: VisitedSite) => site.order("RestartService", "db")],
])("%s during the wait ends them", async (_, repair) => {
  const { site, decide } = await awaited();
  await site.visit(4, 500);
  await repair(site);
  await site.pass(20_000);
  expect(decide()).toBe("serves");
});
