/** What people are told of an application's secrets and volumes. */
import { expect, it } from "vitest";
import { RenameService } from "../../delivery/rename/commands.ts";
import { operator } from "../../testing/rules-bench.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { workloadGrant } from "../../workloads/secret/grants.ts";
import { listSecrets } from "../../workloads/secret/show.ts";
import { CopiesBench, shopText } from "../testing/copies-bench.ts";
import { listDemands } from "./fit.ts";

it("no instance would wait for a secret that is generated", () => {
  const { after, plan } = new CopiesBench().planned({ "shop.toml": shopText() });
  expect(listDemands(after, plan.changes).flatMap(({ needs }) => needs)).not.toContain("secret:shop/db");
});

it("a hint names an application's volume as people do", () => {
  const bench = new CopiesBench();
  bench.deploy(
    shopText({ top: '[[volumes]]\nname = "uploads"\nsize = "1GiB"', web: 'volumes = [{ name = "uploads", path = "data" }]' }),
  );
  expect(nameOfVolume(bench.world, "shop._app.uploads")).toBe("shop/uploads");
});

it("a secret's users have their present names", () => {
  const bench = new CopiesBench();
  bench.deploy(shopText());
  const readNames = () =>
    listSecrets({ world: bench.world, caller: operator, grants: [workloadGrant], keyIds: [] }, undefined)[0]?.userNames;
  expect(readNames()).toEqual({ "workload db": "workload shop/db" });
  bench.must(RenameService.of("db", { to: "postgres" }));
  expect(readNames()).toEqual({ "workload db": "workload shop/postgres" });
});
