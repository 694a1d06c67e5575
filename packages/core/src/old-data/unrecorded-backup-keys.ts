/** Nothing has recorded the backups' keys before level 8, so an unused secret of that time may be one. */
import { theCluster } from "../cluster/cluster/state.ts";
import type { World } from "../kernel/world.ts";
import { secrets } from "../workloads/secret/state.ts";

export function predatesKeyRecords(world: World, path: string): boolean {
  const secret = world.get(secrets, path);
  return secret?.row.sealed != null && secret.index < (theCluster(world)?.row.accessScopesIndex ?? 0);
}
