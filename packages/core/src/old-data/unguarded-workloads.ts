/**
 * A workload that was first declared below level 6 goes without two guards of that level. It asks no node to isolate tenants, since an
 * upgrade must not leave it without a node. And a drain may stop it, although that loses its temporary root disk.
 */
import { theCluster } from "../cluster/cluster/state.ts";
import type { World } from "../kernel/world.ts";

export const isUnguarded = (world: World, { created }: { readonly created: number }): boolean =>
  created <= (theCluster(world)?.row.level6Index ?? 0);
