import { addTraffic, noTraffic } from "@aether/core/internal/delivery/routing/counters";
import { latencyBucket } from "@aether/core/internal/delivery/routing/latency";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { expect, it } from "vitest";
import { Market } from "../../workloads/scheduler/testing/market.ts";
import { seriesLimits, serviceMetrics, type Selection } from "./service-metrics.ts";
import { ServiceUsage } from "./service-usage.ts";
import { renderMetrics } from "@aether/core/internal/monitoring/metrics/text-format";

/** Each placement on a node that answers has used `used.cpuMs`. */
function watch(market: Market) {
  const { world } = market;
  const used = { cpuMs: 5_000, isSilent: false, questions: 0 };
  const store = {
    world,
    get applied() {
      return world.index;
    },
  };
  const totalsOn = (node: string) =>
    Object.fromEntries(world.by(placements, "node", node).map(({ id }) => [id, { cpuMs: used.cpuMs, memoryBytes: 100 }]));
  const usage = new ServiceUsage({
    store,
    ask: async ({ names }) => {
      used.questions++;
      return used.isSilent ? [] : names.map((name) => ({ name, body: totalsOn(name) }));
    },
  });
  let now = 0;
  async function scrape(selection: Partial<Selection> = {}, afterMs = 15_000): Promise<string> {
    now += afterMs;
    return renderMetrics(serviceMetrics(await usage.read(now), () => undefined, { hasInstances: false, ...selection }));
  }
  return { used, scrape };
}

it("a service's CPU time goes on through silence, new instances and fewer of them", async () => {
  const market = new Market("a");
  const { used, scrape } = watch(market);
  const cpu = async () => /^aether_service_cpu_seconds_total\{service="web"\} (.*)$/m.exec(await scrape())?.[1];
  await market.run("web");
  expect(await cpu()).toBe("0");
  used.isSilent = true;
  const silent = await scrape();
  expect(silent).toContain('aether_service_instances_unmeasured{service="web"} 1');
  expect(silent).not.toContain("aether_service_memory_bytes");
  used.isSilent = false;
  used.cpuMs = 7_000;
  expect(await cpu()).toBe("2");
  await market.run("web", { replicas: 2 });
  expect(await cpu()).toBe("9");
  await market.run("web", { replicas: 1 });
  expect(await cpu()).toBe("9");
});

it("gives a tenant its own services and instances, from one question for all scrapers", async () => {
  const market = new Market("a");
  market.must("SetTenant", "shop", { tenant: { quota: {}, vlan: null } });
  const { used, scrape } = watch(market);
  await market.run("web", { tenant: "shop" });
  await market.run("secret-project");
  expect(await scrape()).toContain("secret-project");
  const own = await scrape({ tenant: "shop", hasInstances: true }, 1_000);
  expect(own).toContain('aether_instance_memory_bytes{tenant="shop",service="web",name="web.0",node="a"} 100');
  expect(own).not.toContain("secret-project");
  expect(used.questions).toBe(1);
});

const service = (id: string) => ({ id, labels: { service: id }, isWanted: true, cpuMs: 0, restarts: 0, instances: [] });

it("says how many services it leaves out", () => {
  const many = Array.from({ length: seriesLimits.services + 3 }, (_, at) => service(`s${at}`));
  const text = renderMetrics(serviceMetrics(many, () => undefined, { hasInstances: false }));
  expect(text.match(/^aether_service_wanted/gm)).toHaveLength(seriesLimits.services);
  expect(text).toContain('aether_metrics_omitted{kind="service"} 3');
});

it("puts each answer into the first bucket that holds it", () => {
  const answerIn = (ms: number) => ({ ...noTraffic, latency: noTraffic.latency.with(latencyBucket(ms), 1) });
  const traffic = [5, 6, 150, 60_000].reduce((sum, ms) => addTraffic(sum, answerIn(ms)), noTraffic);
  const text = renderMetrics(serviceMetrics([service("web")], () => traffic, { hasInstances: false }));
  const buckets = Object.fromEntries(
    Array.from(text.matchAll(/le="(.*)"\} (\d+)/g), ([, bound, count]) => [bound, Number(count)]),
  );
  expect(buckets).toMatchObject({ "0.005": 1, "0.01": 2, "0.1": 2, "0.2": 3, "30": 3, "+Inf": 4 });
});
