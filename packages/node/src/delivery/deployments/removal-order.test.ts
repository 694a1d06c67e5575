import { wantedAddress } from "@aether/core/internal/delivery/discovery/wanted-address";
import { expect, it } from "vitest";
import { serviceText, siteAtLevel } from "./testing/site.ts";

it("a service that is removed with its user serves until that has ended", async () => {
  const site = siteAtLevel(8);
  await site.deploy(`${serviceText(1, 'uses = ["db"]')}[[services]]\nname = "db"\ncommand = ["db"]\nports = [{ name = "sql" }]`);
  site.isLate = true;
  for (const id of ["web", "db"]) await site.order("RemoveService", id);
  await site.pass(2_000);
  expect([site.running(), wantedAddress(site.world, "db")?.sides.length]).toEqual(["db-r1 ×1, web-r1 ×4", 1]);
  site.isLate = false;
  await site.pass(60_000);
  expect(site.running()).toBe("");
});
