/** What a release makes of the keys that feature level 6 added to routes. */
import { expect, it } from "vitest";
import { FeatureLevelRaised } from "@aether/core/cluster/events";
import { theCluster } from "@aether/core/cluster/state";
import { noTraffic, type SideReading } from "@aether/core/routing/traffic";
import { deployments } from "@aether/core/deployment/state";
import { StageMeter } from "./stage-meter.ts";
import { serviceText, servingSite, Site } from "./testing/site.ts";

const routed = (release: number, keys: string): string => serviceText(release).replace('.com" }', `.com", ${keys} }`);

it("a cluster below level 6 refuses them by name", () => {
  const site = new Site();
  site.apply([FeatureLevelRaised.of(theCluster(site.world)?.id ?? "", { from: 6, level: 5 })]);
  expect(site.refusal(site.command(routed(1, "redirect_https = true")))).toMatch(/below feature level 6.*redirect_https/);
});

it("a candidate that speaks gRPC runs beside a stable side that does not", async () => {
  const site = await servingSite();
  site.reportAgent("edge", { version: "0.6.0", level: 6 });
  await site.deploy(routed(2, 'protocol = "grpc"'), "canary");
  expect(site.routing()?.sides.map(({ http2 }) => http2)).toEqual([undefined, true]);
});

it("a stage sums the requests that ended without an answer, and takes those that wait as they are now", async () => {
  const site = await servingSite();
  await site.deploy(serviceText(2), "canary");
  const deployment = site.world.get(deployments, "web.2");
  if (deployment === undefined) throw new Error("there is no deployment");
  const meter = new StageMeter(site.world, deployment);
  const read = (unanswered: number, waiting: number) => {
    const side: SideReading = { ...noTraffic, routing: "web", side: "web-r2", series: "s", unanswered, waiting };
    return meter.advance([{ entrance: "other", sides: [side] }]).candidate;
  };
  expect([read(3, 5), read(4, 7), read(9, 2)].map(({ unanswered, waiting }) => [unanswered, waiting])).toEqual([
    [0, 5],
    [1, 7],
    [6, 2],
  ]);
});
