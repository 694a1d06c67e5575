/**
 * The volumes that are copied at one moment and promoted together (docs/internals/storage.md): the replicated disks of
 * one machine and, with `failover`, the folders of one instance or of one group.
 * Invariant: all of them are promoted in one entry, or none is, since the instance can run only where all its volumes are.
 */
import type { World } from "../../kernel/world.ts";
import { volumes, type Volume } from "../volume/state.ts";
import { mountsApplicationVolume, slotOf, volumeIdOf } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { byText } from "../../kernel/sort-steps.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { groupOfVolume } from "../claim/application-volumes.ts";

/** The set's volumes that have data, in the same order for each of them. Any other volume is a set by itself. */
export function diskSetOf(world: World, volume: Volume): readonly Volume[] {
  const disks = listEntriesOfSet(world, volume.id).flatMap(([id, entry]) => {
    const disk = world.get(volumes, id);
    return entry.replication !== undefined && disk?.row.wanted === "kept" && disk.row.used ? disk : [];
  });
  return disks.some(({ id }) => id === volume.id) ? disks : [volume];
}

function listEntriesOfSet(world: World, id: string): readonly (readonly [id: string, entry: Template["volumes"][number]])[] {
  const workload = workloadOfVolume(world, id);
  const template = world.get(workloads, workload)?.row.spec.template;
  if (template === undefined || (template.kind !== "vm" && template.failoverMs === undefined)) return [];
  if (mountsApplicationVolume(template))
    return [...groupOfVolume(world, id).volumes].toSorted(([one], [other]) => byText(one, other));
  return template.volumes.map((entry) => [volumeIdOf(workload, slotOf(id), entry), entry]);
}

/** The volume, and those of its set that would have to follow it from its node. */
export const disksToPromote = (world: World, volume: Volume): readonly Volume[] =>
  diskSetOf(world, volume).filter(({ row }) => row.node === volume.row.node);

/** Whether its replica's node has unpacked it for the promotion that is under way. */
export const isPrepared = ({ row: { promotion, replica } }: Volume): boolean =>
  promotion !== null && replica?.preparedFor === promotion.epoch.index;

/** A volume that would have to move with this one, or this one itself, whose last promotion has failed and has not been ordered again. */
export const findFailedDisk = (world: World, volume: Volume): Volume | undefined =>
  disksToPromote(world, volume).find(({ row }) => row.promotion === null && row.replica?.unpackFault != null);

/** The same for one that its replica's node has no room to unpack. */
export const findDiskWithoutRoom = (world: World, volume: Volume): Volume | undefined =>
  disksToPromote(world, volume).find(({ row }) => row.replica?.lacksRoom === true);

/**
 * The volumes of its set that have been promoted without it, from its node to that of its replica. Only a cluster without
 * the feature `wholePromotions` does that.
 */
export const listGoneAhead = (world: World, volume: Volume): readonly Volume[] =>
  diskSetOf(world, volume).filter(({ row }) => row.promoted?.from === volume.row.node && row.node === volume.row.replica?.node);

export const isLeftBehind = (world: World, volume: Volume): boolean => listGoneAhead(world, volume).length > 0;

/** A disk of its machine that the node of its replica has neither a copy nor the data of. */
export function findUncopiedDisk(world: World, volume: Volume): Volume | undefined {
  const target = volume.row.replica?.node;
  const isThere = ({ row }: Volume): boolean =>
    row.node === target || (row.replica?.node === target && row.replica?.copy != null);
  return diskSetOf(world, volume).find((disk) => !isThere(disk));
}

/** The node that has the set's replicas: that of the first disk which has one. */
export const replicaNodeOf = (disks: readonly Volume[]): string | undefined =>
  disks.find(({ row }) => row.replica !== null)?.row.replica?.node;
