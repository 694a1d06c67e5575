/** Decides whether a database's log is copied, and where to. It goes into the repository of the volume's next backup. */
import { theCluster } from "../../cluster/cluster/state.ts";
import type { World } from "../../kernel/world.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { backupPolicyOf } from "../../workloads/spec/default-backup.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { describeKeys } from "../backup/repositories/access.ts";
import { ownerNamesOf } from "../backup/state.ts";
import { declarationOf } from "../backup/target.ts";
import { usersOfVolume } from "../failover/volume-failover.ts";
import { findOwnRepository, usesClusterStorage } from "../repository/state.ts";
import type { LogTerms } from "./events.ts";
import { restoreWindowMsOf } from "./window.ts";

/** `present` are the row's. */
export function findLogTerms(world: World, volume: string, present: LogTerms | null): LogTerms | null {
  const workload = world.get(workloads, workloadOfVolume(world, volume))?.row;
  const name = declarationOf(world, volume)?.name;
  // A release that is being replaced must not drop the log that its server keeps for the next one.
  if (workload === undefined || isRemoved(workload.wanted) || name === undefined)
    return usersOfVolume(world, volume).length > 0 ? present : null;
  const { spec } = workload;
  const policy = backupPolicyOf(world, spec);
  // Without a schedule nobody renews the base backup, so the log would grow for ever.
  if (policy?.repository === undefined || policy.schedule === undefined || policy.volumes?.includes(name) === false) return null;
  const windowMs = restoreWindowMsOf(policy);
  if (windowMs === null) return null;
  const own = usesClusterStorage(world, spec) ? findOwnRepository(world, volume) : undefined;
  return {
    cluster: theCluster(world)?.row.clusterId ?? "",
    tenant: spec.tenant ?? null,
    application: ownerNamesOf(world, volume)?.[0] ?? "",
    repository: policy.repository,
    usesClusterSecrets: spec.backup?.repository === undefined,
    ...(own !== undefined && { own: describeKeys(world, own, false) }),
    windowMs,
  };
}
