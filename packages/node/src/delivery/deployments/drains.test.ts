/** The drain of a node that holds an application's database and some of its clients. */
import { expect, it } from "vitest";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { serviceText, Site } from "./testing/site.ts";

const database = `[[services]]\nname = "db"\ncommand = ["db"]\nports = [{}]\nvolumes = [{ name = "data", path = "data", size = "1GiB" }]\n`;

/** All runs on a1, and what a2 takes stays `starting`. */
async function draining(web: string): Promise<Site> {
  const site = new Site();
  site.box("a2").lacks = { process: "not yet" };
  await site.deploy(database + serviceText(1, web));
  Object.assign(site.box("a2"), { lacks: {}, reports: { phase: "starting" } });
  await site.order("DrainAgent", "a1");
  await site.pass(5_000);
  return site;
}

const leftOn = (site: Site, node: string): readonly string[] =>
  site.world.by(placements, "node", node).flatMap(({ row }) => (row.ended === null ? [`${row.workload}.${row.slot}`] : []));

it("stops the database last, since its clients cannot become ready elsewhere without it", async () => {
  const site = await draining('uses = ["db"]');
  expect(leftOn(site, "a1")).toContain("db.0");
  site.box("a2").reports = {};
  site.report("web-r1", { phase: "running", health: "healthy" });
  await site.pass(10_000);
  expect(leftOn(site, "a1")).toEqual([]);
});

it("does not keep a database that nobody uses", async () => {
  expect(leftOn(await draining(""), "a1")).not.toContain("db.0");
});

it("does not keep an instance that has ceased to serve until its successor is ready", async () => {
  const site = await draining('readiness = { path = "/" }');
  expect(leftOn(site, "a1")).toHaveLength(4);
  for (const { id, row } of site.world.by(placements, "node", "a1"))
    if (row.ended === null) site.receipt("a1", "ReportPlacement", id, { ...row.report?.state, health: "unhealthy" });
  await site.pass(5_000);
  expect(leftOn(site, "a1")).toEqual([]);
});
