import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { byClientMark, noTraffic, trafficOfRoute } from "@aether/core/internal/delivery/routing/counters";
import { canary } from "@aether/core/internal/delivery/routing/testing/samples";
import { SideReading, TrafficMeter } from "@aether/core/internal/delivery/routing/traffic";
import * as Schema from "effect/Schema";
import { expect, it } from "vitest";
import { Router, type Destination } from "./builtin/router.ts";
import { sumOverParts } from "./parts.ts";

const host = "example.com";
const side = { ...canary.sides[0]!, weight: 10_000 };
const routingTo = (...paths: string[]) => ({
  ...canary,
  sides: [side],
  rules: [],
  routes: paths.map((path) => ({ host, path })),
});

it("the built-in proxy counts a route apart from its first error on", () => {
  const router = new Router();
  router.apply({ settings: defaultSettings, routings: { web: routingTo("/", "/pay") }, certificates: {}, challenges: {} });
  const meter = new TrafficMeter("web");
  const visit = (url: string, status: number) => {
    const request = { url, headers: { host }, headersDistinct: {}, rawHeaders: [], socket: { remoteAddress: "192.0.2.1" } };
    const { pool, route } = router.ofRequest(request as never) as Destination;
    pool.clients.begin("192.0.2.1", `GET ${host} ${url}`, route)({ kind: "answered", status, latencyMs: 1 });
    const sides = structuredClone(router.traffic(["web", byClientMark]));
    expect(sides.every(Schema.is(SideReading))).toBe(true);
    return meter.advance([{ entrance: "edge", sides }]).get(side.name)!;
  };
  expect(visit("/pay", 200).routes).toBeUndefined();
  expect(trafficOfRoute(visit("/pay/now", 500), `${host}/pay`)).toMatchObject({ requests: 1, errors: 1 });
  expect(trafficOfRoute(visit("/pay", 200), `${host}/pay`)).toMatchObject({ requests: 1, errors: 0 });
  expect(trafficOfRoute(visit("/", 500), `${host}/pay`)).toEqual(noTraffic);
});

it("a route with a port of its own has that port's counters, unless an older member asks", () => {
  const parts = { web: routingTo("/", "/blog"), "web/pay/0": routingTo("/pay") };
  const readings = Object.keys(parts).map((routing) => ({
    ...noTraffic,
    routing,
    side: "r1",
    series: "a",
    requests: 9,
    errors: 7,
  }));
  expect(sumOverParts(readings, parts)[0]).not.toHaveProperty("routes");
  const byClient = readings.map((reading) => ({ ...reading, clients: [] }));
  expect(sumOverParts(byClient, parts)).toMatchObject([
    { requests: 18, routes: [{ route: `${host}/pay`, requests: 9, errors: 7 }] },
  ]);
});
