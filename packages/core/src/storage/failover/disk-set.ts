/**
 * The volumes that are copied at one moment and promoted together (docs/internals/storage/volumes.md#several-disks): the replicated disks of
 * one machine and, with `failover`, the folders of one instance or of one group.
 * Invariant: a promotion that has begun for one of them goes on for all, since the machine can run only where all its disks are.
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

/** Whether another disk of its machine has been promoted from its node to the node of its replica. */
export const isLeftBehind = (world: World, volume: Volume): boolean =>
  diskSetOf(world, volume).some(({ row }) => row.promoted?.from === volume.row.node && row.node === volume.row.replica?.node);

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
