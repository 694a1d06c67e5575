/** How large a cloud disk must be. Disks only grow, and vendors allow few changes a day, so each step is a large one. */
import type { CloudDiskReport } from "./order.ts";

const gib = 2 ** 30;
/** Hetzner's least size, and the room that a volume without a size begins with. */
const leastGiB = 10;
/** For the file system's own blocks, and for what a capture or a restore holds beside the data. */
const spareShare = 0.25;
/** All volumes without a size on one disk share this room. */
export const unsizedRoomBytes = (leastGiB / (1 + spareShare)) * gib;
const fullShare = 0.8;
const growthFactor = 1.5;
/** A runaway writer must not run up a bill without end. Stated sizes go beyond this. */
export const grownGiBMax = 1_024;

/** For volumes of these sizes in bytes. A volume without a size has 0. */
export function sizeForVolumes(sizesBytes: readonly number[]): number {
  const statedGiB = sizesBytes.reduce((sum, bytes) => sum + bytes, 0) / gib;
  const unsizedGiB = sizesBytes.includes(0) ? unsizedRoomBytes / gib : 0;
  return Math.max(leastGiB, Math.ceil((statedGiB + unsizedGiB) * (1 + spareShare)));
}

/** The device's size counts and not the file system's, which lags after a growth and would order the next one. */
export const isNearlyFull = (sizeGiB: number, usage: CloudDiskReport["usage"]): boolean =>
  usage !== undefined && usage.usedBytes >= fullShare * sizeGiB * gib;

/** The size for a disk of `sizeGiB` that is this full. */
export function sizeForUsage(sizeGiB: number, usage: CloudDiskReport["usage"]): number {
  if (sizeGiB >= grownGiBMax || !isNearlyFull(sizeGiB, usage)) return sizeGiB;
  return Math.min(grownGiBMax, Math.ceil(sizeGiB * growthFactor));
}
