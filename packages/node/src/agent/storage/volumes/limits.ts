/**
 * Enforces the limit of a plain folder, where no file system does: in a local cluster, at a `location`, on a cloud disk, and on a host that
 * cannot make one. The agent stops the volume's writers once it has measured too much, and starts none until the volume fits again.
 */
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { fullnessOf } from "@aether/core/internal/storage/volume/fullness";
import type { VolumeOrder } from "@aether/core/internal/storage/volume/order";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { hasFilesOnNode } from "@aether/core/internal/workloads/spec/drivers";
import { volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { View } from "../../ports.ts";

export interface VolumeFigures {
  readonly orderOf: (id: string) => VolumeOrder | undefined;
  /** The last measurement. */
  readonly measuredBytes: (id: string) => number | undefined;
}

interface Meters {
  readonly pools: { volumeBytes(id: string, order: VolumeOrder): number | undefined };
  readonly meter: { volumeBytes(id: string): number | undefined };
}

export function volumeFiguresOf(meters: Meters, view: () => View): VolumeFigures {
  const orderOf = (id: string) => volumesInView.get(view(), id);
  return {
    orderOf,
    measuredBytes(id) {
      const order = orderOf(id);
      return (order && meters.pools.volumeBytes(id, order)) ?? meters.meter.volumeBytes(id);
    },
  };
}

export const waysToRoom = (hasSize: boolean): string =>
  `it starts when there is room. ${hasSize ? "Raise the size, or delete" : "Delete"} files: aether workload browse --help`;

/** Why the instance must not run, or null. */
export function findExceededLimit(
  { orderOf, measuredBytes }: VolumeFigures,
  { workload, slot, template }: Assignment,
): string | null {
  for (const entry of template.volumes.filter(({ readOnly }) => readOnly !== true)) {
    const id = volumeIdOf(workload, slot, entry);
    const order = orderOf(id);
    // The figure of an unused volume may be that of a deleted one with its id.
    if (order?.isLimited !== true || order.used !== true || !hasFilesOnNode(order.driver)) continue;
    const usedBytes = measuredBytes(id) ?? 0;
    if (fullnessOf(usedBytes, order.sizeBytes) !== "exceeded") continue;
    const sizes = `${bytesText(usedBytes)}, more than its size of ${bytesText(order.sizeBytes)}`;
    return `its volume ${entry.name} holds ${sizes}; ${waysToRoom(true)}`;
  }
  return null;
}
