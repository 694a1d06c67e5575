/**
 * Measures the node's storage pools in the background: for bids, for `node show`, and for the report that one is running full
 * (docs/internals/storage.md). A pool's key is "zfs", "lvm", a location, or "data" for the disk of the data folder.
 */
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { PoolFault } from "@aether/core/internal/cluster/agent/events";
import type { StoragePool, Telemetry } from "@aether/core/internal/cluster/agent/telemetry";
import { sumParts } from "@aether/core/internal/monitoring/disk-contents/protocol";
import type { DiskContents, Measurement } from "@aether/core/internal/monitoring/disk-contents/routes";
import { isHeldBy, type VolumeOrder } from "@aether/core/internal/storage/volume/order";
import type { Offer, PoolSupply } from "@aether/core/internal/workloads/bid/protocol";
import {
  isShared,
  parseStorageKey,
  snapshotPoolOf,
  storagePoolOf,
  type Storage,
} from "@aether/core/internal/workloads/spec/storage";
import type { AgentPorts } from "../../ports.ts";
import { measureFolders } from "../../workloads/bid/meter.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { isOnAbsentDisk } from "../cloud-disks/wait.ts";
import type { Pool, VolumeContent } from "../drivers/content.ts";
import { replicaFolder } from "../drivers/folder.ts";
import { abilitiesOf, isMirrored } from "@aether/core/internal/workloads/spec/drivers";

export interface PoolPorts extends Pick<AgentPorts, "clock" | "log"> {
  readonly node: string;
  readonly driver: (storage: Storage) => Promise<Pick<VolumeContent, "measurePool">>;
  readonly volumes: () => ReadonlyMap<string, VolumeOrder>;
  readonly onChange: () => void;
}

interface Reading {
  pool?: Pool | undefined;
  fault?: string | undefined;
  isLow: boolean;
  freshUntil: number;
  measuring?: Promise<void> | undefined;
}

/** A pool with less than two reserves free is measured more often. */
const freshMs = { roomy: 15_000, tight: 4_000 };
/** A low pool stays so until this many reserves are free, so that its alert does not flap. */
const relievedAt = 1.2;
const listedMax = 8;
const settings = { zfs: "AETHER_ZFS", lvm: "AETHER_LVM" };

export class StoragePools {
  /** For the agent's report. */
  faults: readonly PoolFault[] = [];
  readonly #ports: PoolPorts;
  readonly #configured = Object.entries(settings).flatMap(([key, name]) => (process.env[name] ? key : []));
  readonly #readings = new Map<string, Reading>();
  /** The sizes of the volumes' folders at locations, as `measureFolders` last found them. */
  #folderBytes = new Map<string, number>();

  constructor(ports: PoolPorts) {
    this.#ports = ports;
  }

  /** Begins to measure the pools that are in use, and forgets the others. It waits for none, since one disk may hang. */
  check(): void {
    const keys = this.#keysInUse();
    for (const [key, { freshUntil, measuring }] of this.#readings)
      if (!keys.has(key) && measuring === undefined && freshUntil <= this.#ports.clock.now()) this.#readings.delete(key);
    for (const key of keys) void this.#refresh(key);
    this.#report();
  }

  async measureFolders(): Promise<void> {
    this.#folderBytes = await measureFolders(this.#held().flatMap(([id, order]) => foldersOf(id, order)));
  }

  /** The pools in use, and those that the needs name. One that is not measured within `waitMs` counts with its last reading. */
  async offer(needs: readonly string[], waitMs: number): Promise<Pick<Offer, "storagePools">> {
    const drivers = needs.flatMap((need) => /^driver:(.*)/.exec(need)?.[1] ?? []);
    const asked = new Set(drivers.flatMap((key) => storagePoolOf(parseStorageKey(key)) ?? []));
    if (asked.size > 0) {
      const late = Promise.withResolvers<void>();
      const cancel = this.#ports.clock.after(waitMs, late.resolve);
      await Promise.race([Promise.all([...asked].map((key) => this.#refresh(key))), late.promise]).finally(cancel);
    }
    const keys = [...new Set([...this.#keysInUse(), ...asked])].filter((key) => key !== "data");
    return keys.length === 0 ? {} : { storagePools: Object.fromEntries(keys.map((key) => [key, this.#supplyOf(key)])) };
  }

  /** What a ZFS volume, or a volume at a location, held when it was last measured. */
  volumeBytes(id: string, order: VolumeOrder): number | undefined {
    if (abilitiesOf(order.driver).pool === "zfs") return this.#readings.get("zfs")?.pool?.usedBy.get(id);
    return this.#folderBytes.get(foldersOf(id, order)[0] ?? "");
  }

  get telemetry(): Pick<Telemetry, "storagePools"> {
    const pools = [...this.#keysInUse()].flatMap((key): readonly StoragePool[] => {
      const { name, capacity } = this.#supplyOf(key);
      const pool = this.#readings.get(key)?.pool;
      if (key === "data") return [];
      if (pool === undefined || capacity === "unknown")
        return [{ name, totalBytes: "unknown", freeBytes: "unknown", unpromisedBytes: "unknown" }];
      const promised = this.#heldIn(pool).reduce((sum, [, { sizeBytes }]) => sum + sizeBytes, 0);
      return [
        { name, totalBytes: pool.totalBytes, freeBytes: pool.freeBytes, unpromisedBytes: Math.max(0, capacity - promised) },
      ];
    });
    const distinct = [...new Map(pools.map((pool) => [pool.name, pool])).values()];
    return distinct.length === 0 ? {} : { storagePools: distinct.slice(0, listedMax) };
  }

  /** The folders that hold the volumes at locations. */
  get volumeRoots(): readonly string[] {
    return [...new Set(this.#held().flatMap(([id, order]) => foldersOf(id, order).map((folder) => dirname(folder))))];
  }

  /** What fills the pools of ZFS and LVM, by their last readings. */
  get contents(): Pick<Measurement, "disks" | "faults"> {
    const disks: DiskContents[] = [];
    const faults: string[] = [];
    for (const key of [...this.#keysInUse()].filter((each) => each in settings)) {
      const { pool, fault = "it has not answered yet" } = this.#readings.get(key) ?? {};
      if (pool === undefined) {
        faults.push(`its ${key} pool was not measured: ${fault}`);
        continue;
      }
      const { name, totalBytes, freeBytes } = pool;
      const parts = this.#heldIn(pool).map(([id, order]) => ({
        kind: "volume",
        name: id,
        bytes: Math.round(bytesIn(pool, id, order) ?? 0),
      }));
      const space = { totalBytes, freeBytes, usedBytes: totalBytes - freeBytes };
      disks.push({ device: key, path: name, isPool: true, ...space, parts: sumParts(parts) });
    }
    return { disks, faults };
  }

  /** The leader subtracts the sizes of the volumes, so what they use of those sizes is added back. Snapshots count as used. */
  #supplyOf(key: string): PoolSupply {
    const pool = this.#readings.get(key)?.pool;
    if (pool === undefined) return { name: key, capacity: "unknown" };
    const usedBy = (id: string, order: VolumeOrder): number =>
      bytesIn(pool, id, order) ?? foldersOf(id, order).reduce((sum, folder) => sum + (this.#folderBytes.get(folder) ?? 0), 0);
    const ours = this.#heldIn(pool).reduce((sum, [id, order]) => sum + Math.min(order.sizeBytes, usedBy(id, order)), 0);
    return { name: pool.name, capacity: Math.max(0, Math.min(pool.totalBytes, pool.freeBytes + ours) - pool.reserveBytes) };
  }

  #refresh(key: string): Promise<void> {
    const reading = this.#readings.getOrInsertComputed(key, () => ({ isLow: false, freshUntil: 0 }));
    if (reading.freshUntil <= this.#ports.clock.now()) reading.measuring ??= this.#measure(key, reading);
    return reading.measuring ?? Promise.resolve();
  }

  async #measure(key: string, reading: Reading): Promise<void> {
    try {
      const pool = await (await this.#ports.driver(storageIn(key))).measurePool?.();
      if (pool !== undefined) reading.isLow = pool.freeBytes < pool.reserveBytes * (reading.isLow ? relievedAt : 1);
      reading.pool = pool;
      reading.fault = undefined;
    } catch (error) {
      // A bid may name a location that this node does not have.
      if (reading.fault !== reasonOf(error) && this.#keysInUse().has(key))
        this.#ports.log.warn("not-measured", { pool: key, why: reasonOf(error) });
      reading.pool = undefined;
      reading.fault = reasonOf(error);
    }
    const isRoomy = reading.pool !== undefined && reading.pool.freeBytes >= 2 * reading.pool.reserveBytes;
    reading.freshUntil = this.#ports.clock.now() + (isRoomy ? freshMs.roomy : freshMs.tight);
    reading.measuring = undefined;
    this.#report();
  }

  /** A pool that cannot be measured is not low: no snapshot is removed without evidence. */
  #report(): void {
    const keys = new Set([...this.#configured, ...this.#held().flatMap(([, order]) => snapshotPoolOf(order) ?? [])]);
    const faults = [...keys].flatMap((key) => {
      const { pool, isLow = false } = this.#readings.get(key) ?? {};
      if (pool === undefined || (!isLow && pool.lostSnapshots.length === 0)) return [];
      const lostSnapshots = pool.lostSnapshots.slice(0, listedMax).map((name) => name.slice(0, 200));
      return { key, name: pool.name.slice(0, 160).toWellFormed(), isLow, lostSnapshots };
    });
    if (isDeepStrictEqual(faults.slice(0, listedMax), this.faults)) return;
    this.faults = faults.slice(0, listedMax);
    this.#ports.onChange();
  }

  #keysInUse = (): ReadonlySet<string> =>
    new Set([...this.#configured, ...this.#held().flatMap(([, order]) => storagePoolOf(order) ?? snapshotPoolOf(order) ?? [])]);

  #held = () => [...this.#ports.volumes()].filter(([, order]) => isHeldBy(order, this.#ports.node) && !isOnAbsentDisk(order));

  #heldIn = ({ name }: Pool) =>
    this.#held().filter(([, order]) => this.#readings.get(storagePoolOf(order) ?? "")?.pool?.name === name);
}

const bytesIn = ({ usedBy }: Pool, id: string, { driver }: VolumeOrder): number | undefined =>
  usedBy.get(isMirrored(driver) ? `drbd_${id}` : id);

const storageIn = (key: string): Storage =>
  key === "zfs" || key === "lvm" ? { driver: key } : { driver: "folder", ...(key !== "data" && { location: key }) };

/** The folders of a volume at a location. */
function foldersOf(id: string, order: VolumeOrder): readonly string[] {
  if (order.location === undefined || isShared(order.driver)) return [];
  const folder = join(order.location, "aether-volumes", id);
  return order.holders === undefined ? [folder] : [folder, replicaFolder(folder)];
}
