import { RoutingRemoved, RoutingSet } from "@aether/core/internal/delivery/routing/events";
import { canary } from "@aether/core/internal/delivery/routing/testing/samples";
import { latencyBucket, noTraffic, type TrafficReading } from "@aether/core/internal/delivery/routing/traffic";
import { makePlainWorld } from "@aether/core/internal/kernel/plain-world";
import { registry } from "@aether/core/internal/registry";
import { expect, it } from "vitest";
import { TrafficHistory } from "./traffic-history.ts";

const t0 = Date.UTC(2026, 0, 1);

/** All of its requests have taken 20 ms. */
const reading = (entrance: string, requests: number, errors = 0, routing = "shop"): TrafficReading => {
  const latency = noTraffic.latency.with(latencyBucket(20), requests);
  return { entrance, sides: [{ routing, side: "r1", series: "s", ...noTraffic, requests, errors, latency }] };
};

function shop() {
  const world = makePlainWorld(registry);
  world.apply([RoutingSet.of("shop", { revision: 1, routing: canary })]);
  let now: number = t0;
  let next: readonly TrafficReading[] = [];
  let asked: number[] = [];
  const history = new TrafficHistory(world, (names) => (asked.push(names.length), Promise.resolve(next)));
  return {
    world,
    asked,
    round: (...readings: TrafficReading[]) => ((next = readings), history.round((now += 10_000))),
    last: (steps: number, name = "shop") => history.series(name, now, steps * 10_000),
  };
}

it("the entrances' counters become rates and latencies; what a silent entrance has counted meanwhile makes no peak", async () => {
  const { round, last } = shop();
  await round(reading("a", 5_000), reading("b", 7_000));
  await round(reading("a", 5_100, 10), reading("b", 7_100));
  await round(reading("a", 5_200, 10));
  await round(reading("a", 5_300, 10), reading("b", 7_300));
  await round(reading("a", 5_300, 10), reading("b", 7_300));
  await round();
  expect(last(6)).toMatchObject({
    requests: [null, 20, 10, 20, 0, null],
    errors: [null, 1, 0, 0, 0, null],
    p95Ms: [null, 20, 20, 20, null, null],
  });
});

it("a new service does not get the traffic of a removed one of its name", async () => {
  const { world, round, last } = shop();
  await round(reading("a", 0));
  await round(reading("a", 100));
  expect(last(1).requests).toEqual([10]);
  world.apply([RoutingRemoved.of("shop", {})]);
  world.apply([RoutingSet.of("shop", { revision: 1, routing: { ...canary, tenant: "acme" } })]);
  expect(last(1).requests).toEqual([null]);
  await round(reading("a", 0));
  expect(last(2).requests).toEqual([null, null]);
});

it("many services take turns, and their series have no gaps", async () => {
  const { world, round, last, asked } = shop();
  world.apply(Array.from({ length: 299 }, (_, at) => RoutingSet.of(`s${at}`, { revision: 1, routing: canary })));
  for (let count = 0; count < 6; count++) await round(reading("a", 100 * count, 0, "s7"));
  expect(asked).toEqual([250, 50, 250, 50, 250, 50]);
  expect(last(5, "s7").requests).toEqual([10, 10, 10, 10, null]);
});
