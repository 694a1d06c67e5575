/** The health of a commit that changes only routes, with the real controller of services. */
import { evaluateCommit } from "@aether/core/internal/sources/git-source/progress";
import { commitCommand, plainSpec, sourceIn } from "@aether/core/internal/sources/git-source/testing/source-bench";
import { expect, it } from "vitest";
import { serviceText, Site } from "../delivery/deployments/testing/site.ts";

it("a commit that protects a public route is healthy once the entrances have confirmed that", async () => {
  const site = new Site();
  const commit = (subject: string, keys: string) => {
    const text = `name = "shop"\n${serviceText(1).replace('.com" }', `.com"${keys} }`)}`;
    return site.try(...commitCommand(site.world, subject, { "shop.toml": text }));
  };
  const evaluate = () => evaluateCommit(site.world, sourceIn(site.world), sourceIn(site.world).row.applied!, site.clock.now());
  site.must("SetGitSource", "fleet", { spec: plainSpec });
  commit("public", "");
  await site.pass(30_000);
  expect(evaluate().health).toBe("healthy");

  site.isLate = true;
  commit("private", ', allow = ["192.0.2.0/24"]');
  expect(evaluate()).toEqual({ health: "pending", reason: "the routes of shop/web are not yet sent to the entrances" });
  await site.pass(1_000);
  expect(evaluate()).toEqual({ health: "pending", reason: "the routes of shop/web are not confirmed by edge" });
  site.isLate = false;
  await site.pass(1_000);
  expect([evaluate().health, site.routing()?.routes[0]?.allow]).toEqual(["healthy", ["192.0.2.0/24"]]);
});
