import { expect, it } from "vitest";
import { describeLeftUsers, listUsersFirst } from "./removal.ts";
import type { JobShown } from "./shapes.ts";

it("users are removed first, also where services use each other", () => {
  const services = [{ name: "db" }, { name: "api", uses: ["db", "web"] }, { name: "web", uses: ["api"] }];
  expect(listUsersFirst(services)).toEqual(["web", "api", "db"]);
});

it("a removal names the services and jobs that stay and use what goes", () => {
  const jobs = [{ name: "report", fullName: "shop/report", uses: ["db"] } as unknown as JobShown];
  const db = { name: "db", fullName: "shop/db", jobs };
  const web = { name: "web", fullName: "shop/web", uses: ["db"], jobs };
  const stats = { name: "stats", fullName: "office/stats", uses: ["db"] };
  const all = [db, web, stats];
  expect(describeLeftUsers(all, [db])).toEqual([expect.stringContaining("used by shop/web, office/stats, shop/report,")]);
  expect(describeLeftUsers(all, [db, web])).toEqual([expect.stringContaining("shop/db is still used by office/stats,")]);
  expect(describeLeftUsers(all, [web])).toEqual([]);
});
