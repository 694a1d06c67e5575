/** Somebody waits for the end of an act, nobody visits any more, and the front page answers. */
import { decideServing, visitFor } from "@aether/core/internal/delivery/application/serving";
import { noTraffic } from "@aether/core/internal/delivery/routing/counters";
import type { Traffic } from "@aether/core/internal/delivery/routing/traffic-shape";
import { keepFailedVisitors } from "@aether/core/internal/monitoring/health/failed-requests";
import { expect, it } from "vitest";
import { serviceText } from "../delivery/deployments/testing/site.ts";
import { passwordRepair, VisitedSite } from "./why/testing/visited-site.ts";

const database = '[[services]]\nname = "db"\ncommand = ["db"]\ncpu = 0.1\nports = [{ name = "sql", protocol = "tcp" }]\n';
const shop = (release: number): string => serviceText(release, 'uses = ["db"]') + database;
const frontPages = [{ host: "*", path: "/", status: 200 }];

interface Asking {
  readonly visitors?: Traffic;
  readonly role?: "operator" | "viewer";
}

async function awaited() {
  const site = new VisitedSite();
  await site.deploy(shop(1));
  site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" });
  await site.pass(120_000);
  const { world, clock, countsOf } = site;
  function ask({ visitors = noTraffic, role = "operator" }: Asking = {}) {
    const visit = keepFailedVisitors(world, "web", { visitors, frontPages }, { now: clock.now(), countsOf });
    return decideServing(world, ["web"], new Map([["web", visitFor({ role }, visit)]]), clock.now());
  }
  const decide = (asking?: Asking): string => ask(asking).state;
  return { site, ask, decide };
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

it("errors that only the member remembers come with the step that ends them", async () => {
  const { site, ask } = await awaited();
  await site.visit(4, 500, "/notes");
  const errors = "its last visitors got errors, as at /notes";
  expect(ask().outages[0]?.why).toBe(`${errors}; if that is repaired, repeat such a request: one that succeeds settles it`);
  expect(ask({ visitors: { ...noTraffic, requests: 4, errors: 4, failedPaths: ["/notes"] } }).outages[0]?.why).toBe(errors);
});

it("a path that has failed before a change is named until somebody is served, but not to a viewer", async () => {
  const { site, ask } = await awaited();
  await site.visit(4, 500, "/");
  await site.visit(4, 500, "/notes");
  await site.release(shop(2));
  expect(ask()).toMatchObject({ state: "serves", untriedPaths: [{ name: "shop/web", path: "/notes" }] });
  expect(ask({ role: "viewer" }).untriedPaths).toBeUndefined();
  await site.visit(1, 200);
  expect(ask().untriedPaths).toBeUndefined();
});

it("a path is not named if a success was counted together with its errors, since that may have come after them", async () => {
  const { site, ask } = await awaited();
  await site.count({ requests: 4, errors: 3, failedPaths: ["/notes"] });
  await site.release(shop(2));
  expect(ask().untriedPaths).toBeUndefined();
});

it.each([
  ["a release without an interruption", (site: VisitedSite) => site.release(shop(2))],
  ["a repair of the database's password", async (site: VisitedSite) => site.apply(passwordRepair("db"))],
  ["a restart of the database", (site: VisitedSite) => site.order("RestartService", "db")],
])("%s during the wait ends them", async (_, repair) => {
  const { site, decide } = await awaited();
  await site.visit(4, 500);
  await repair(site);
  await site.pass(20_000);
  expect(decide()).toBe("serves");
});
