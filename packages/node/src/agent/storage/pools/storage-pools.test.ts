import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import { expect, it, onTestFinished, vi } from "vitest";
import { openAgentMeter } from "../../monitoring/disk-contents/agent-contents.ts";
import { refuseIfLow } from "../backup/disk-space-guard.ts";
import type { Pool, VolumeContent } from "../drivers/content.ts";
import { StoragePools } from "./storage-pools.ts";

const order = (sizeBytes: number): VolumeOrder => ({ driver: "zfs", wanted: "kept", index: 1, sizeBytes });
const tank: Pool = { name: "tank", totalBytes: 1_000, freeBytes: 600, reserveBytes: 100, usedBy: new Map(), lostSnapshots: [] };

function watch(volumes: Record<string, VolumeOrder>) {
  let now = 0;
  let measure = () => Promise.resolve(tank);
  const onChange = vi.fn<() => void>();
  const pools = new StoragePools({
    node: "a1",
    clock: { now: () => now, after: (_ms, f) => clearImmediate.bind(null, setImmediate(f)) },
    log: { info: () => undefined, warn: () => undefined },
    driver: async () => ({ measurePool: () => measure() }),
    volumes: () => new Map(Object.entries(volumes)),
    onChange,
  });
  const offerAfter = async (next: Partial<Pool> | typeof measure) => {
    now = now + 60_000;
    measure = typeof next === "function" ? next : () => Promise.resolve({ ...tank, ...next });
    return (await pools.offer(["driver:zfs"], 100)).storagePools?.["zfs"]?.capacity;
  };
  return { pools, offerAfter, onChange };
}

it("what a volume uses of its size is not counted twice, while snapshots and strangers take room", async () => {
  const { pools, offerAfter } = watch({ "db.0.data": order(300), "big.0.data": order(50) });
  const usedBy = new Map(Object.entries({ "db.0.data": 120, "big.0.data": 80, "left.0.behind": 70 }));
  expect(await offerAfter({ usedBy })).toBe(600 + 120 + 50 - 100);
  expect(pools.telemetry).toEqual({ storagePools: [{ name: "tank", totalBytes: 1_000, freeBytes: 600, unpromisedBytes: 320 }] });
});

it("a pool that cannot be measured is unknown and not low, and one that hangs holds up no bid", async () => {
  const { pools, offerAfter } = watch({ "db.0.data": order(1) });
  await offerAfter({ freeBytes: 0 });
  expect([await offerAfter(() => Promise.reject(new Error("not imported"))), pools.faults]).toEqual(["unknown", []]);
  expect(await offerAfter(() => new Promise(() => undefined))).toBe("unknown");
});

it("a pool is reported once as low, until well more than its reserve is free", async () => {
  const { pools, offerAfter, onChange } = watch({ "db.0.data": order(1) });
  const lows = [];
  for (const freeBytes of [110, 99, 50, 110, 121]) lows.push(await offerAfter({ freeBytes }).then(() => pools.faults.length));
  expect([lows, onChange.mock.calls.length]).toEqual([[0, 1, 1, 1, 0], 2]);
});

it("a snapshot that would grow is refused in the reserve", async () => {
  const driver = { measurePool: async () => ({ ...tank, freeBytes: 99 }) } as VolumeContent;
  await expect(refuseIfLow(driver, { driver: "qcow2" })).rejects.toThrow("tank has 99 B free, less than its reserve of 100 B");
  await refuseIfLow(driver, { driver: "folder" });
});

it("the view of the node's disks has its pools and locations, and names a pool that cannot be measured", async () => {
  const location = mkdtempSync(join(tmpdir(), "aether-location-"));
  onTestFinished(() => rmSync(location, { recursive: true }));
  mkdirSync(join(location, "aether-volumes/wiki.0.data"), { recursive: true });
  writeFileSync(join(location, "aether-volumes/wiki.0.data/file"), randomBytes(8_192));
  const { pools, offerAfter } = watch({ "db.0.data": order(300), "wiki.0.data": { ...order(1), driver: "folder", location } });
  await offerAfter({ usedBy: new Map([["db.0.data", 120]]) });
  const meter = openAgentMeter(join(location, "agent"), pools);
  await expect
    .poll(async () => (await meter.read()).disks, { timeout: 20_000 })
    .toMatchObject([
      { path: "tank", isPool: true, usedBytes: 400, parts: [{ kind: "volume", name: "db.0.data", bytes: 120 }] },
      { parts: [{ kind: "volume", name: "wiki.0.data" }] },
    ]);
  await offerAfter(() => Promise.reject(new Error("not imported")));
  expect(pools.contents).toEqual({ disks: [], faults: ["its zfs pool was not measured: not imported"] });
});
