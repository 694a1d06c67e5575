/** What keeps the leader from removing an agent, however much room there is elsewhere. */
import { whyOperationDrains } from "../../cluster/member/borrowed-drain.ts";
import { isDownOnPurpose } from "../../cluster/member/conditions.ts";
import { rootDiskRefusal, stayRefusal } from "../../cluster/member/removal-risks.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { fencings } from "../../fencing/levels/state.ts";
import type { World } from "../../kernel/world.ts";
import { volumeMigrations } from "../../migration/volume/state.ts";
import { standbys } from "../../storage/standby/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { isOnCloudDisk } from "../../workloads/spec/drivers.ts";
import { isShared } from "../../workloads/spec/storage.ts";
import { whyProtected } from "../protection/state.ts";

export function findTie(world: World, node: string): string | null {
  // The index also lists replicas, and the data that a failover has set aside.
  const local = world.by(volumes, "view", node).find(({ row }) => !isShared(row.driver) && !isOnCloudDisk(row.driver));
  if (local !== undefined) return `its own disk has data of ${local.id}`;
  if (world.countBy(standbys, "view", node) + world.countBy(volumeMigrations, "node", node) > 0)
    return "it has a copy of a volume";
  if (world.get(entrances, node) !== undefined) return "it is an entrance, whose address visitors may know";
  if ((world.get(fencings, node)?.row.lock ?? null) !== null || isDownOnPurpose(world, node)) return "an operator works on it";
  const refusal = rootDiskRefusal(world, node) ?? stayRefusal(world, node);
  return refusal?.message ?? whyOperationDrains(world, node) ?? whyProtected(world, node);
}
