/** What a new volume gets. */
import { supports, theCluster } from "../../cluster/cluster/state.ts";
import { currentGeneration } from "../../cluster/generation/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import type { Template, WorkloadSpec } from "../../workloads/spec/spec.ts";
import { VolumeBegun } from "../volume/events.ts";
import { anyCloudDisk, isDefaultStorage, isReader, withStorage } from "../../workloads/spec/storage.ts";
import { asMigrated, volumes } from "../volume/state.ts";

/** For a new volume, which must not get what an earlier one of its id has left on a node. */
export const beginEvents = (world: World, id: string): readonly DomainEvent[] =>
  supports(world, "guardedVolumes") ? [VolumeBegun.of(id, { generation: currentGeneration(world)?.generation ?? 1 })] : [];

/** Whether `[cloud]` says `volumes = "cloud"`. Each plan of a new instance asks, so the section is not parsed. */
export function defaultsToCloudDisks(world: World): boolean {
  const configuration = theCluster(world)?.row.configuration as { readonly cloud?: { readonly volumes?: string } } | undefined;
  return configuration?.cloud?.volumes === "cloud" && supports(world, "cloudDisks");
}

/**
 * The entry with the storage that its volume has, or is to get. A replica needs a local volume, a daemon never leaves its node, and a
 * machine keeps its live migration.
 */
export function asBorn(world: World, spec: WorkloadSpec, id: string, entry: Template["volumes"][number]) {
  const row = world.get(volumes, id)?.row;
  if (row !== undefined) return asMigrated(entry, row);
  const isPlain = isDefaultStorage(entry) && !isReader(entry) && (entry.isLocal ?? entry.replication) === undefined;
  const canFollowDisk = spec.type !== "daemon" && spec.template.kind !== "vm";
  return isPlain && canFollowDisk && defaultsToCloudDisks(world) ? withStorage(entry, anyCloudDisk) : entry;
}
