import { PassThrough } from "node:stream";
import { ServiceDeclared } from "@aether/core/internal/delivery/application/events";
import { DeploymentRequested } from "@aether/core/internal/delivery/deployment/events";
import { releaseOf, rolloutOf } from "@aether/core/internal/delivery/release/testing/releases";
import { AlertRaised } from "@aether/core/internal/monitoring/alert/events";
import { said } from "@aether/core/internal/monitoring/alert/testing/samples";
import type { Overview } from "@aether/core/internal/monitoring/overview/shapes";
import { nounsOfTenants } from "@aether/core/internal/monitoring/overview/tenant-overview";
import { registry } from "@aether/core/internal/registry";
import { readyCluster } from "@aether/core/internal/testing/rules-bench";
import { expect, it, onTestFinished } from "vitest";
import type { LiveOverview } from "./live.ts";
import { TenantOverviews } from "./tenant-overviews.ts";
import { MemoryLog } from "./testing/memory-log.ts";

function start(leader: string | null = "n1") {
  const log = new MemoryLog();
  for (const events of readyCluster(3).entries) log.write(events);
  const observe = () => ({ member: "n1", leader, unheard: ["n3"] });
  const overviews = new TenantOverviews({
    recentTraffic: () => ({ now: 0, version: 0, countsOf: () => [] }),
    store: log,
    observe,
    clock: () => 0,
    onError: (error) => expect.fail(String(error)),
  });
  onTestFinished(() => overviews.stop());
  const read = async (tenant: string) =>
    JSON.parse(String(await (overviews.openFor(tenant, new PassThrough()) as LiveOverview).read())) as Overview;
  return { log, overviews, read };
}

const deployed = (service: string, tenant: string | null) => [
  ServiceDeclared.of(service, {
    application: service,
    tenant,
    stage: "production",
    settings: { instances: 1, minAvailable: 1, rollout: rolloutOf() },
  }),
  DeploymentRequested.of(`${service}.1`, { cause: "deploy", release: releaseOf(1), rollout: rolloutOf(), together: [] }),
  AlertRaised.of(`deployment-waits:${service}.1`, { ...said, summary: `${service} waits`, noun: "deployment", silenced: false }),
];

it("a tenant gets its deployments and alerts, and nothing of others or of the cluster", async () => {
  const { log, read } = start();
  log.write([
    ...deployed("ledger", "rival"),
    ...deployed("plain", null),
    AlertRaised.of("node-lost:box9", { ...said, noun: "agent", silenced: false }),
  ]);
  expect((await read("shop")).verdict).toMatchObject({ status: "healthy", headline: "tenant shop has no alert" });
  log.write(deployed("till", "shop"));
  const overview = await read("shop");
  expect(overview).toMatchObject({
    operations: [{ thing: "deployment/till.1" }],
    verdict: { status: "warning", reasons: [{ summary: "till waits" }], alerts: { warning: 1 } },
  });
  expect(JSON.stringify(overview)).not.toMatch(/ledger|plain|box9|n2|n3/);
});

it("the changes of others cost a tenant's overview no read of the log", async () => {
  const { log, read } = start();
  await read("shop");
  const { reads } = log;
  log.write(deployed("ledger", "rival"));
  expect([(await read("shop")).index, log.reads]).toEqual([log.applied, reads]);
});

it("a tenant hears that there is no leader", async () => {
  expect(await start(null).read("shop")).toMatchObject({ status: { stale: true }, verdict: { status: "down" } });
});

it("one tenant cannot take all readers, and its overview goes with the last of them", async () => {
  const { log, overviews } = start();
  const readers = Array.from({ length: 32 }, () => new PassThrough());
  await (readers.map((reader) => overviews.openFor("shop", reader))[0] as LiveOverview).read();
  expect(["shop", "rival"].map((tenant) => "rejected" in overviews.openFor(tenant, new PassThrough()))).toEqual([true, false]);
  expect(log.listeners.size).toBe(1);
  for (const reader of readers) reader.destroy();
  await expect.poll(() => log.listeners.size).toBe(0);
});

it("the nouns of tenants exist", () => {
  expect([...nounsOfTenants].filter((noun) => registry.noun(noun) === undefined)).toEqual([]);
});
