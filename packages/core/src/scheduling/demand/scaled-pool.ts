/** The pools whose agents follow demand, and the machines that they can order. */
import { machinePoolOf } from "../../cluster/agent/machine-pool.ts";
import { agents, type AgentRow } from "../../cluster/agent/state.ts";
import { cloudInstances, isDeleted } from "../../cluster/cloud-instance/state.ts";
import { supports, theCluster } from "../../cluster/cluster/state.ts";
import { machineSizes } from "../../cluster/machine-size/state.ts";
import { parseCloudSettings, settingsOfPool, sizesOf, zonesOf, type CloudSettings } from "../../config/cloud-settings.ts";
import { removeAfterDefault } from "../../config/pool-section.ts";
import { labelsOfPool, storedPoolsIn } from "../../config/pool-settings.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { parseDurationMs } from "../../kernel/text/parse-duration.ts";
import type { Stored, World } from "../../kernel/world.ts";
import type { Place } from "./packing.ts";

export interface ScaledPool {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  readonly removeAfterMs: number;
  readonly settings: CloudSettings;
  /** Without zones of its own, the pool follows a disk into any zone. */
  readonly hasOwnZones: boolean;
}

const MiB = 1024 ** 2;
/** What a machine has less than its size says: the kernel's share of the memory, and what the system and the agent use. */
const overhead = { kernelShare: 0.05, memoryBytes: 384 * MiB, diskBytes: 4_096 * MiB };
/** No vendor's default disk is smaller. */
const leastDiskGiB = 40;

export function listScaledPools(world: World): readonly ScaledPool[] {
  const cluster = theCluster(world)?.row;
  // Every reader of a waiting workload comes here, and parsing the settings is slow.
  const hasMax = Object.keys(storedPoolsIn(cluster?.configuration)).some((key) => key.endsWith(".max"));
  if (!hasMax || cluster?.state !== "ready" || !supports(world, "nodeScaling")) return [];
  // A cluster that was recovered on another computer has given up all its machines, and new ones could not reach it.
  if (world.countBy(cloudInstances, "state", "enrolled") === 0) return [];
  const settings = parseCloudSettings(cluster.configuration);
  if (settings?.pools === undefined) return [];
  return settings.pools.flatMap(({ name, min = 0, max, zones, remove_after = removeAfterDefault }) => {
    if (max === undefined) return [];
    const removeAfterMs = parseDurationMs(remove_after);
    return { name, min, max, removeAfterMs, settings: settingsOfPool(settings, name), hasOwnZones: zones.length > 0 };
  });
}

/** The agents that count towards `min` and `max`. A lost one does not, or it could keep the machine away that its work needs. */
export const listLiveAgents = (world: World, pool: string): readonly Stored<AgentRow>[] =>
  world.by(agents, "managed", "staying").filter(({ id, row }) => row.contact !== "lost" && machinePoolOf(world, id) === pool);

/** The pool's lost agents whose machines are still billed. */
export const countLostMachines = (world: World, pool: string): number =>
  world
    .by(agents, "managed", "staying")
    .filter(({ id, row }) => row.contact === "lost" && machinePoolOf(world, id) === pool)
    .filter(({ id }) => !isDeleted(world.get(cloudInstances, id)?.row)).length;

/**
 * How many more machines the pool may order. Only `max` lost machines are left out of the count: work that hangs each machine that it gets,
 * or a bad network, would otherwise order machines without end, while the fences' guards keep the lost ones from being deleted.
 */
export const countOrderable = (world: World, { name, max }: ScaledPool): number =>
  max - listLiveAgents(world, name).length - Math.max(0, countLostMachines(world, name) - max);

/** The preferred size first. A size that the vendor has not described yet is left out. */
export function listPlaces(
  world: World,
  { name, settings }: ScaledPool,
  zones = zonesOf(settings),
  sizes = sizesOf(settings),
): readonly Place[] {
  const labels = labelsOfPool(theCluster(world)?.row.configuration, name);
  return sizes.flatMap((size) => {
    const facts = world.get(machineSizes, size)?.row;
    if (facts === undefined) return [];
    const offer = {
      cpuMillis: { total: 1_000 * facts.cpus, outside: 0 },
      memoryBytes: { total: facts.memoryMiB * MiB * (1 - overhead.kernelShare), outside: overhead.memoryBytes },
      diskBytes: { total: (settings.diskGiB ?? leastDiskGiB) * 1_024 * MiB, outside: overhead.diskBytes },
      thermalMargin: "unknown",
      wear: "unknown",
    } as const;
    return zones.map((zone) => {
      const profile = { ...defaultProfile, pool: name, labels: { zone, size, spot: String(settings.spot), ...labels } };
      return { zone, size, facts, offer, profile, ...(settings.spot && { spotVendor: settings.provider }) };
    });
  });
}
