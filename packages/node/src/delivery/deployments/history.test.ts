/** What the plan and the history tell of the difference between two releases. */
import { describeChanges } from "@aether/core/internal/delivery/application/release-changes";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { expect, it } from "vitest";
import { serviceText, Site } from "./testing/site.ts";

const withGreeting = (greeting: string): string =>
  serviceText(1).replace("environment = {", `environment = { GREETING = "${greeting}",`);

it("a plan names the variable that changes, and a rollback the release that it brings back", async () => {
  const site = new Site();
  await site.deploy(withGreeting("hello"));
  await site.pass(120_000);
  expect((await site.deploy(withGreeting("goodbye"))).services).toMatchObject([
    { changes: ["environment", "environment.GREETING"] },
  ]);
  await site.pass(120_000);
  await site.order("RevertService", "web");
  expect(site.deployment("web.3")).toMatchObject({ cause: "rollback", returnsTo: 1 });
  expect(site.deployment("web.2")).not.toHaveProperty("returnsTo");
});

it("the history names the variable that a release has changed, without its value", async () => {
  const site = new Site();
  for (const greeting of ["hello", "goodbye", "welcome", "farewell"]) {
    await site.deploy(withGreeting(greeting));
    await site.pass(120_000);
  }
  const changesOf = (id: string) => describeChanges(site.world, site.world.get(deployments, id)!, { role: "viewer" });
  expect(["web.1", "web.2", "web.4"].map(changesOf)).toEqual([undefined, "environment.GREETING", "environment.GREETING"]);
});
