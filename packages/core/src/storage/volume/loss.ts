/** The volumes whose data is proven to exist no more: the vendor has deleted the machine or the cloud disk that held it. */
import type { World } from "../../kernel/world.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { diskAtLocation } from "../cloud-disk/order.ts";
import { cloudDisks } from "../cloud-disk/state.ts";
import type { VolumeRow } from "./row.ts";
import { findCandidate } from "../../workloads/placement/eligibility.ts";

/** Completes "the volume is lost: …". Undefined if nothing proves that. A replica or a backup may still have the data. */
export function describeLoss(world: World, row: VolumeRow): string | undefined {
  if (!isOnCloudDisk(row.driver)) return row.lost && `the machine of ${row.node} was deleted`;
  const disk = diskAtLocation(row.location);
  if (disk === undefined) return undefined;
  // A cluster that was made from a backup has no row of a disk that it could not adopt.
  const state = world.get(cloudDisks, disk)?.row.state ?? "lost";
  return state === "lost" ? `its cloud disk ${disk} is gone` : undefined;
}

export const isVolumeLost = (world: World, row: VolumeRow): boolean => describeLoss(world, row) !== undefined;

/** Whether no node has anything of it to delete, so that its row can go without a receipt. */
export const isLostWithoutCopy = (world: World, row: VolumeRow): boolean => row.replica === null && isVolumeLost(world, row);

/** Whether a node is to delete its data, however long that takes. A cloud disk goes to another node for that. */
export function canBeErased(world: World, row: VolumeRow): boolean {
  if (isLostWithoutCopy(world, row)) return false;
  // A disk that is not formatted has no data, and the vendor may never make it.
  if (world.get(cloudDisks, diskAtLocation(row.location) ?? "")?.row.isFormatted === false) return false;
  return findCandidate(world, row.node) !== undefined || (isOnCloudDisk(row.driver) && row.used);
}
