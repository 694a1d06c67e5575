import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { expect, it } from "vitest";
import { Site } from "./testing/site.ts";

const service = (_: unknown, at: number): string => `[[services]]\nname = "web-${at}"\ncommand = ["serve"]\n`;
const blueprint = (count: number): string => `name = "shop"\n${Array.from({ length: count }, service).join("")}`;

it("an application of 64 services is released in one entry", () => {
  const site = new Site();
  expect(site.refusal(site.command(blueprint(64)))).toBe("accepted");
});

it("a cluster whose members may be older takes 32", () => {
  const site = new Site();
  site.apply([FeatureLevelRaised.of(theCluster(site.world)!.id, { from: 7, level: 6 })]);
  expect(site.refusal(site.command(blueprint(33)))).toBe(
    "too_large: below feature level 7, an application has at most 32 services",
  );
});
