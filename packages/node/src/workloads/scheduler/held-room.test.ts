/** What a successor holds is still there when its instance has stopped: its share of a quota, and the room for larger volumes. */
import { batchBytesMax } from "@aether/core/internal/scheduling/auction/batch";
import { sumAccount } from "@aether/core/internal/workloads/capacity/ledger";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { successors } from "@aether/core/internal/workloads/successor/state";
import { expect, it } from "vitest";
import { Market, memory } from "./testing/market.ts";

const image = { kind: "container", image: { reference: `registry.example/api@sha256:${"1".repeat(64)}` } } as const;
const volume = { volumes: [{ name: "data", path: "/data", sizeBytes: 2 * GiB, driver: "folder" }] } as const;

const setQuota = (market: Market, gib: number): Promise<void> =>
  market.order("SetTenant", "shop", { tenant: { quota: { memoryBytes: gib * GiB }, vlan: null } });

const listReadyRevisions = (market: Market) =>
  market.show("api").instances.flatMap(({ ready, revision }) => (ready ? [revision] : []));

function makeMarket(): Market {
  const market = new Market("a1");
  market.loadsInputs = false;
  return market;
}

/** The instances of `api` have 1 GiB each, and their node loads an update to 2 GiB. */
async function beginUpdate(replicas: number, maxUnavailable: number, update: Partial<Template> = {}): Promise<Market> {
  const market = makeMarket();
  const spec = { tenant: "shop", replicas, maxUnavailable };
  await setQuota(market, 8);
  await market.run("api", spec, { ...image, ...memory(1) });
  await market.run("api", spec, { ...image, ...memory(2), ...update });
  expect(market.events("SuccessorChosen")).toHaveLength(replicas);
  return market;
}

async function finishLoads(market: Market): Promise<void> {
  for (const { id, row } of market.world.by(successors, "node", "a1"))
    market.receipt("a1", "ReportSuccessor", id, { index: row.chosen.index, fault: null });
  await market.pass();
}

async function lowerQuotaDuringStops(market: Market, gib: number): Promise<void> {
  market.stopsTo = "stopping";
  await finishLoads(market);
  await setQuota(market, gib);
  market.stopsTo = "stopped";
  await market.pass(10_000);
}

it("an update keeps the room that it has reserved, and the tenant gets no more", async () => {
  const market = await beginUpdate(1, 1);
  await setQuota(market, 1);
  await finishLoads(market);
  expect(listReadyRevisions(market)).toEqual([2]);
  await market.run("api", { tenant: "shop", replicas: 2 }, { ...image, ...memory(3) });
  await finishLoads(market);
  expect(listReadyRevisions(market)).toEqual([2]);
  expect(market.why("api")).toEqual([expect.stringContaining("memory-quota")]);
});

it.each([1, 2, 3])("instances that have stopped, %i at a time, start again", async (maxUnavailable) => {
  const market = await beginUpdate(3, maxUnavailable);
  await lowerQuotaDuringStops(market, 3);
  expect(listReadyRevisions(market)).toEqual([2, 2, 2]);
});

it("an instance that gets a volume starts again too", async () => {
  const market = await beginUpdate(1, 1, volume);
  await lowerQuotaDuringStops(market, 1);
  expect(listReadyRevisions(market)).toEqual([2]);
});

it("a new volume keeps its share of the quota of disk", async () => {
  const market = await beginUpdate(1, 1, volume);
  await market.order("SetTenant", "shop", { tenant: { quota: { diskBytes: GiB }, vlan: null } });
  await finishLoads(market);
  expect(listReadyRevisions(market)).toEqual([2]);
});

it.each([
  { limit: "disk", driver: "folder", quotaGib: 500, volumeGib: 60 },
  { limit: "disk-quota", driver: "folder", quotaGib: 50, volumeGib: 40 },
  { limit: "storage-pool", driver: "zfs", quotaGib: 500, volumeGib: 30 },
] as const)(
  "an instance runs on if its $limit holds only its sibling's larger volume",
  async ({ limit, driver, quotaGib, volumeGib }) => {
    const market = makeMarket();
    const node = market.box("a1");
    node.offer = { ...node.offer, storagePools: { zfs: { name: "tank", capacity: 50 * GiB } } };
    await market.order("SetTenant", "shop", { tenant: { quota: { diskBytes: quotaGib * GiB }, vlan: null } });
    for (const gib of [10, volumeGib]) {
      const volumes = [{ ...volume.volumes[0], driver, sizeBytes: gib * GiB }];
      await market.run("api", { tenant: "shop", replicas: 2 }, { ...image, volumes });
    }
    // The second instance's auction is repeated meanwhile, and must find the room taken each time.
    await market.pass(60_000);
    await finishLoads(market);
    await market.pass(60_000);
    expect(listReadyRevisions(market)).toEqual([2, 1]);
    expect(market.why("api")).toEqual([expect.stringContaining(`${limit}:`)]);
  },
);

it("a successor that cannot load its update leaves its share of the quota to the next one", async () => {
  const market = await beginUpdate(1, 1, volume);
  market.join("a2");
  await market.order("SetTenant", "shop", { tenant: { quota: { diskBytes: 2 * GiB, memoryBytes: 2 * GiB }, vlan: null } });
  const { chosen } = market.world.get(successors, "api.0")!.row;
  market.receipt("a1", "ReportSuccessor", "api.0", { index: chosen.index, fault: "no space left on device" });
  market.loadsInputs = true;
  await market.pass(180_000);
  expect(market.where("api")).toEqual(["a2 running"]);
});

it("a volume's growth takes the disk that the old placement gives up", async () => {
  const market = makeMarket();
  await market.run("api", {}, { ...image, resources: { cpuMillis: 100, memoryBytes: GiB, diskBytes: 50 * GiB } });
  await market.run("api", {}, { ...image, volumes: [{ ...volume.volumes[0], sizeBytes: 60 * GiB }] });
  expect(sumAccount(market.world, "node", "a1").reserved.diskBytes).toBe(60 * GiB);
});

it("a new replica counts against the quota with the size that its volume is about to get", async () => {
  const market = makeMarket();
  await market.order("SetTenant", "shop", { tenant: { quota: { diskBytes: 30 * GiB }, vlan: null } });
  const replication = { everyMs: 60_000, maxPauseMs: 5_000 };
  for (const gib of [10, 20]) {
    const volumes = [{ ...volume.volumes[0], sizeBytes: gib * GiB, replication }];
    await market.run("api", { tenant: "shop" }, { ...image, singleton: true, volumes });
  }
  market.join("a2");
  await market.pass(120_000);
  await finishLoads(market);
  expect(listReadyRevisions(market)).toEqual([2]);
  expect(sumAccount(market.world, "tenant", "shop").reserved.diskBytes).toBe(20 * GiB);
});

it("the successors of many instances are chosen in several entries, each of which fits into the log", async () => {
  const market = makeMarket();
  for (const node of ["a2", "a3", "a4", "a5", "a6", "a7", "a8"]) {
    market.join(node);
  }
  const replicas = 1_600;
  for (const cpuMillis of [10, 20]) {
    await market.run("api", { replicas }, { ...image, resources: { cpuMillis, memoryBytes: GiB / 32, diskBytes: 0 } });
    await market.pass(10_000);
  }
  expect(market.events("SuccessorChosen")).toHaveLength(replicas);
  const entryBytes = market.entries.map((events) => JSON.stringify(events).length);
  expect(Math.max(...entryBytes)).toBeLessThan(batchBytesMax);
});
