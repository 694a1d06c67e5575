/** What the list of stakes says about a machine's root disk that is no volume. It stands under the name that a volume would have. */
import type { World } from "../../kernel/world.ts";
import { artifacts } from "../../workloads/artifact/state.ts";
import { hasLastingRootDisk } from "../../workloads/placement/own-files.ts";
import { placements, type Placement, type PlacementRow } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { VolumeAtStake } from "../../cluster/consent/shapes.ts";
import { adviseOnUnkeptRootDisk, hasUnkeptRootDisk } from "../../workloads/placement/unkept-root-disk.ts";

export const describeRootDisk = (world: World, { row }: Placement): VolumeAtStake => ({
  volume: `${row.workload}.${row.slot}.root`,
  effect: "deleted",
  needsConsent: true,
  node: row.node,
  sizeBytes: estimateSize(world, row),
  usedBytes: null,
  lastBackupAt: null,
  owner: null,
  renameHint: hasUnkeptRootDisk(world, row)
    ? adviseOnUnkeptRootDisk(world, row)
    : 'a machine gives its root disk up when its file says root_disk = "temporary"',
});

export const describeRootDisksOn = (world: World, node: string): readonly VolumeAtStake[] =>
  world
    .by(placements, "view", node)
    .filter(({ row }) => hasLastingRootDisk(world, row))
    .map((placement) => describeRootDisk(world, placement));

/** Without `disk`, the disk is at least as large as its image. */
function estimateSize(world: World, { workload, reservation }: PlacementRow): number {
  const image = world.get(workloads, workload)?.row.spec.template.image;
  const imageBytes = image !== undefined && "digest" in image ? world.get(artifacts, image.digest)?.row.bytes : undefined;
  return Math.max(reservation.diskBytes, imageBytes ?? 0);
}
