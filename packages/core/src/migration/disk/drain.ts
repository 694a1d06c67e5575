/** What a drain makes of the cloud disks of its node. move.ts moves them by itself, so this only says how far that is. */
import { agents } from "../../cluster/agent/state.ts";
import { cloudInstances } from "../../cluster/cloud-instance/state.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { parseCloudSettings, settingsOfPool } from "../../config/cloud-settings.ts";
import type { World } from "../../kernel/world.ts";
import { findDiskSet, isAwaited, type DiskSet } from "../../scheduling/disks/disk-set.ts";
import { constraintsOfSet } from "../../scheduling/disks/waiting-disks.ts";
import { zoneOfDisk } from "../../storage/cloud-disk/holders.ts";
import { cloudDisks, type CloudDisk } from "../../storage/cloud-disk/state.ts";
import { planDiskStep } from "./move.ts";

interface DiskProgress {
  readonly volumes: readonly string[];
  readonly state: "waiting" | "moving" | "staying";
  readonly detail: string;
}

/** Null if no node of the zone can take the disk, or will. Its volumes are then copied like any others. */
export function reviewDrainedDisk(world: World, disk: CloudDisk, now: number): DiskProgress | null {
  const set = findDiskSet(world, disk);
  const volumes = set.volumes.map(({ id }) => id);
  const { target, delay } = set.first.row;
  if (delay !== undefined) {
    const outcome = reviewWithoutTarget(world, set, delay);
    return outcome && { volumes, ...outcome };
  }
  const step = planDiskStep(world, set.first.id, now);
  if (step !== null && "waits" in step) return { volumes, state: "waiting", detail: step.waits };
  return {
    volumes,
    state: "moving",
    detail: target === undefined ? "the nodes are asked for bids" : `its disk moves to ${target}`,
  };
}

/** For disks that no node takes now. Null: their volumes are copied. */
export function reviewWithoutTarget(world: World, set: DiskSet, why: string): Omit<DiskProgress, "volumes"> | null {
  const zone = zoneOfDisk(world, set.first.row);
  if (set.tie !== undefined) return null;
  if (!isAwaited(world, set))
    return { state: "staying", detail: `nothing uses it now, and its cloud disk outlives the node in ${zone}` };
  return mayGetNode(world, set, zone)
    ? { state: "waiting", detail: `its cloud disk waits for a new node in ${zone}: ${why}` }
    : null;
}

/** Whether a disk has yet to find a target, or to be unmounted. A drained node's machine may be deleted, which loses unflushed writes. */
export const hasLeavingDisk = (world: World, node: string): boolean =>
  world.by(cloudDisks, "node", node).some(({ row }) => {
    if (row.node === node) return row.state === "kept" && row.delay === undefined;
    return row.attachment?.node === node && row.attachment.phase !== "detaching";
  });

/**
 * Whether the pool of the disks' users may add a node in the zone. Agents that have joined since the drain began do not count towards
 * `max`, or the node that comes for the disks would end the wait.
 */
export function mayGetNode(world: World, set: DiskSet, zone: string): boolean {
  const { pool, nodes } = constraintsOfSet(world, set);
  const settings = parseCloudSettings(theCluster(world)?.row.configuration);
  const max = settings?.pools?.find(({ name }) => name === pool)?.max;
  if (settings === null || max === undefined || nodes.length > 0) return false;
  const { zones } = settingsOfPool(settings, pool);
  const drainedAt = world.get(agents, set.first.row.node ?? "")?.row.volumeMoves ?? Infinity;
  const earlier = world
    .by(agents, "standing", "active")
    .filter(
      ({ id, row }) =>
        row.profile.pool === pool && row.incarnation < drainedAt && world.get(cloudInstances, id)?.row.agent !== undefined,
    );
  return earlier.length < max && (zones.length === 0 || zones.includes(zone));
}
