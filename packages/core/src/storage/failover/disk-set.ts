/**
 * The replicated disks of one machine, which are copied at one moment and promoted together (docs/internals/storage/volumes.md#several-disks).
 * Invariant: a promotion that has begun for one of them goes on for all, since the machine can run only where all its disks are.
 */
import type { World } from "../../kernel/world.ts";
import { volumes, writerOf, type Volume } from "../volume/state.ts";
import { slotOf, volumeIdOf } from "../../workloads/spec/storage.ts";
import { workloads } from "../../workloads/workload/state.ts";

/** The set's volumes that have data, in the order of the spec. Any other volume is a set by itself. */
export function diskSetOf(world: World, volume: Volume): readonly Volume[] {
  const workload = writerOf(volume);
  const template = world.get(workloads, workload)?.row.spec.template;
  if (template?.kind !== "vm") return [volume];
  const disks = template.volumes.flatMap((entry) => {
    const disk = world.get(volumes, volumeIdOf(workload, slotOf(volume.id), entry));
    return entry.replication !== undefined && disk?.row.wanted === "kept" && disk.row.used ? disk : [];
  });
  return disks.some(({ id }) => id === volume.id) ? disks : [volume];
}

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
