/** What a release makes of the options of routes. */
import { expect, it } from "vitest";
import { routing } from "@aether/core/internal/delivery/routing/routing";
import type { RoutingView } from "@aether/core/internal/delivery/routing/spec";
import { noTraffic, type SideReading } from "@aether/core/internal/delivery/routing/traffic";
import { deployments } from "@aether/core/internal/delivery/deployment/state";
import { routings } from "@aether/core/internal/delivery/routing/state";
import { StageMeter } from "./stage-meter.ts";
import { serviceText, servingSite } from "./testing/site.ts";

const routed = (release: number, keys: string): string => serviceText(release).replace('.com" }', `.com", ${keys} }`);

it("a candidate that speaks gRPC runs beside a stable side that does not", async () => {
  const site = await servingSite();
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

it.each([
  ["at its first step", ""],
  ["at a large step", "deployment.steps = [{ percent = 90 }]"],
  ["in its hold, by max_latency", 'deployment.steps = [{ percent = 100 }]\ndeployment.max_latency = "1s"'],
])("a canary that hangs on every fifth request is rolled back %s", async (_when, keys) => {
  const site = await servingSite();
  await site.deploy(serviceText(2, keys, "hangs"), "canary");
  await site.pass(60_000);
  expect([site.split(), site.deployment("web.2")]).toMatchObject([
    "web-r1 100% ×4",
    { state: "rolled-back", reason: expect.stringMatching(/^worse twice in a row: .* have got no answer/) },
  ]);
});

it.each([
  ["long polls, while the last ones of the stable side end", "20s", "deployment.steps = [{ percent = 100 }]"],
  ["long polls, after a large step", "40s", "deployment.steps = [{ percent = 90 }]"],
  ["answers that take nearly its max_latency", "4s", 'deployment.steps = [{ percent = 100 }]\ndeployment.max_latency = "10s"'],
])("a release is not taken to hang for %s", async (_what, latency, keys) => {
  const site = await servingSite(serviceText(1, "", keys.includes("max_latency") ? "0" : latency));
  await site.pass(40_000);
  await site.deploy(serviceText(2, keys, latency), "canary");
  await site.pass(60_000);
  expect(site.deployment("web.2").state).not.toMatch(/^roll/);
});

it("an entrance is told a service's check once, and only to connect where that is large", async () => {
  const viewOf = async (bytes: number) => {
    const check = `health = { path = "/up", headers = { X-Probe = "${"x".repeat(bytes)}" } }`;
    const { world } = await servingSite(serviceText(1, check));
    return (routing.view?.render(world.get(routings, "web")?.row, 6, world) as RoutingView | undefined)?.checks;
  };
  const small = await viewOf(100);
  const large = await viewOf(4_000);
  expect(small).toMatchObject([{ path: "/up", headers: { Host: "web.example.com", "X-Probe": "x".repeat(100) } }]);
  expect(Object.keys(small?.[0]?.ports ?? {})).toHaveLength(4);
  expect(large).toEqual([{ timeoutMs: small?.[0]?.timeoutMs, ports: small?.[0]?.ports }]);
});
