import { RoutingRemoved, RoutingSet } from "@aether/core/internal/delivery/routing/events";
import { routings } from "@aether/core/internal/delivery/routing/state";
import { canary } from "@aether/core/internal/delivery/routing/testing/samples";
import { latencyBucket, noTraffic, type TrafficReading } from "@aether/core/internal/delivery/routing/traffic";
import { makePlainWorld } from "@aether/core/internal/kernel/testing/plain-world";
import { registry } from "@aether/core/internal/registry";
import { describe, expect, it } from "vitest";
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
    history,
    answer: (...readings: TrafficReading[]) => void (next = readings),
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

describe("recent failures", () => {
  it("stay while nobody visits, until a round has only successes", async () => {
    const { round, history } = shop();
    for (const requests of [0, 2, 2, 3]) await round(reading("a", requests, requests));
    expect(history.countsOf("shop")).toMatchObject([
      { since: t0 + 30_000, traffic: { errors: 1 } },
      { since: t0 + 10_000, traffic: { errors: 2 } },
    ]);
    await round(reading("a", 4, 3));
    expect(history.countsOf("shop")).toEqual([]);
  });

  it("are known as soon as somebody asks, by one reading that all askers share, and the round still counts them", async () => {
    const { world, round, history, answer, asked, last } = shop();
    world.apply([RoutingSet.of("wiki", { revision: 1, routing: canary })]);
    await round(reading("a", 0));
    answer(reading("a", 10, 10));
    await Promise.all([history.catchUp(t0 + 12_000), history.catchUp(t0 + 12_100)]);
    expect(history.countsOf("shop")).toMatchObject([{ since: t0 + 10_000, traffic: { errors: 10 } }]);
    expect(asked).toEqual([2, 2]);
    await round(reading("a", 10, 10));
    expect(last(1).errors).toEqual([1]);
  });

  it("are read at once for only 25 of many services, and first for one that has just failed", async () => {
    const { world, round, history, answer, asked } = shop();
    world.apply(Array.from({ length: 99 }, (_, at) => RoutingSet.of(`s${at}`, { revision: 1, routing: canary })));
    for (const errors of [0, 1]) await round(reading("a", errors, errors, "s98"));
    answer(reading("a", 5, 5, "s98"));
    await history.catchUp(t0 + 22_000);
    expect(asked.at(-1)).toBe(25);
    expect(history.countsOf("s98")[0]).toMatchObject({ traffic: { errors: 4 } });
  });

  it("are not ended by a success between two errors, and a busy service is judged by its last moments", async () => {
    const { round, history, answer } = shop();
    await round(reading("a", 0));
    await round(reading("a", 1_000, 3));
    answer(reading("a", 1_001, 3));
    await history.readUnsettled(t0 + 22_000);
    expect(history.countsOf("shop")).toHaveLength(2);
    answer(reading("a", 1_101, 103));
    await history.readUnsettled(t0 + 24_000);
    expect(history.countsOf("shop")).toMatchObject([{ traffic: { requests: 100, errors: 100 } }]);
  });

  it("are read between the rounds only just after a change or an error", async () => {
    const { world, history, asked } = shop();
    const changedAt = world.get(routings, "shop")!.at;
    await history.readUnsettled(changedAt + 5_000);
    await history.readUnsettled(changedAt + 20_000);
    expect(asked).toEqual([1]);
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

it("a service with errors is read in every round, until they end", async () => {
  const { world, round, asked } = shop();
  world.apply(Array.from({ length: 299 }, (_, at) => RoutingSet.of(`s${at}`, { revision: 1, routing: canary })));
  for (const errors of [0, 0, 10, 20, 20, 20]) await round(reading("a", errors, errors, "s7"));
  expect(asked).toEqual([250, 50, 250, 51, 250, 50]);
});

it("an idle service is asked only for its totals, and its next visitor is counted in the same round", async () => {
  const asked: string[] = [];
  let requests = 50;
  const history = new TrafficHistory(shop().world, async (names, detail = "by-client") => {
    if (names.length === 0) return [];
    asked.push(detail);
    const byClient = detail === "by-client" && { clients: [{ ...noTraffic, requests, hung: 0 }] };
    return [{ entrance: "a", sides: reading("a", requests).sides.map((side) => ({ ...side, ...byClient })) }];
  });
  for (const step of [1, 2, 3]) await history.round(t0 + step * 10_000);
  requests += 10;
  await history.round(t0 + 40_000);
  expect(asked).toEqual(["by-client", "totals", "totals", "totals", "by-client"]);
  expect(history.series("shop", t0 + 40_000, 30_000).requests).toEqual([0, 0, 1]);
  expect(history.totalOf("shop", canary.tenant)).toMatchObject({ requests: 10, clients: [{ requests: 10 }] });
});
