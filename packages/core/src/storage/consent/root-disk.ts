/** What the list of stakes says about a machine's root disk that is no volume. It stands under the name that a volume would have. */
import type { World } from "../../kernel/world.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { workloads } from "../../workloads/workload/state.ts";
import type { VolumeAtStake } from "./shapes.ts";

export const describeRootDisk = (world: World, { row }: Placement): VolumeAtStake => ({
  volume: `${row.workload}.${row.slot}.root`,
  effect: "deleted",
  needsConsent: true,
  node: row.node,
  sizeBytes: world.get(workloads, row.workload)?.row.spec.template.resources.diskBytes ?? 0,
  usedBytes: null,
  lastBackupAt: null,
  owner: null,
  renameHint: 'a machine gives its root disk up when its file says root_disk = "temporary"',
});
