/**
 * What an agent measures of its host. A value that cannot be read, or makes no sense, is "unknown". The sources are in
 * docs/guides/cluster/nodes.md#sensors.
 */
import * as Schema from "effect/Schema";

export type Reading<T> = T | "unknown";

const reading = <S extends Schema.Top>(value: S) => Schema.Union([value, Schema.Literal("unknown")]);
const number = reading(Schema.Finite);
const text = reading(Schema.String);

/** Percent of the last 10, 60 and 300 seconds in which some, or all, tasks waited for the resource. */
const Stall = reading(Schema.Struct({ avg10: Schema.Finite, avg60: Schema.Finite, avg300: Schema.Finite }));
const Pressure = Schema.Struct({ some: Stall, full: Stall });

const Disk = Schema.Struct({
  mount: Schema.String,
  type: Schema.String,
  totalBytes: number,
  usedBytes: number,
  availableBytes: number,
});
export type Disk = typeof Disk.Type;

/** A ZFS dataset, a volume group or thin pool, or the file system of a location. `unpromisedBytes`: what new volumes may still get. */
const StoragePool = Schema.Struct({ name: Schema.String, totalBytes: number, freeBytes: number, unpromisedBytes: number });
export type StoragePool = typeof StoragePool.Type;

const Temperature = Schema.Struct({ sensor: Schema.String, celsius: number, highCelsius: number, criticalCelsius: number });
export type Temperature = typeof Temperature.Type;

/** `usedPercent` is of the rated endurance, and can exceed 100. */
const Wear = Schema.Struct({ device: Schema.String, usedPercent: number, failing: reading(Schema.Boolean) });
export type Wear = typeof Wear.Type;

/** `because`: the agent's setting names it; it is installed; or the node still has its containers, though another is wanted. */
const ContainerEngine = Schema.Struct({
  name: Schema.Literals(["podman", "docker"]),
  because: Schema.Literals(["setting", "installed", "in-use"]),
});
export type ContainerEngine = typeof ContainerEngine.Type;

export const Telemetry = Schema.Struct({
  boot: text,
  uptimeSeconds: number,
  versions: Schema.Struct({ aether: Schema.String, node: Schema.String, kernel: text, os: text, architecture: Schema.String }),
  /** Percent of all CPUs together, since the sample before. */
  cpu: Schema.Struct({ count: number, usedPercent: number, stealPercent: number }),
  load: Schema.Struct({ one: number, five: number, fifteen: number }),
  pressure: Schema.Struct({ cpu: Pressure, memory: Pressure, io: Pressure }),
  memory: Schema.Struct({
    totalBytes: number,
    availableBytes: number,
    committedBytes: number,
    swapTotalBytes: number,
    swapFreeBytes: number,
    bandwidthBytesPerSecond: number,
  }),
  /** The root file system first, then the largest. */
  disks: reading(Schema.Array(Disk)),
  /** Absent if there is none. */
  storagePools: Schema.optionalKey(Schema.Array(StoragePool)),
  /** Absent if there is none. */
  containerEngine: Schema.optionalKey(ContainerEngine),
  /** The nearest to its limit first. */
  temperatures: reading(Schema.Array(Temperature)),
  /** The most worn first. */
  wear: reading(Schema.Array(Wear)),
  /** How many entries were cut from the end of each list. */
  omitted: Schema.Struct({ disks: Schema.Int, temperatures: Schema.Int, wear: Schema.Int }),
});
export type Telemetry = typeof Telemetry.Type;
