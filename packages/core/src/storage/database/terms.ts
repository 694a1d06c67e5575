/** Decides whether a database's log is copied, and where to. It goes into the repository of the volume's next backup. */
import type { World } from "../../kernel/world.ts";
import { workloadOfVolume } from "../../workloads/placement/volume-users.ts";
import { backupPolicyOf } from "../../workloads/spec/default-backup.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { describeKeys } from "../backup/repositories/access.ts";
import { declarationOf } from "../backup/target.ts";
import { findOwnRepository, usesClusterStorage } from "../repository/state.ts";
import type { LogTerms } from "./events.ts";
import { restoreWindowMsOf } from "./window.ts";

export function findLogTerms(world: World, volume: string): LogTerms | null {
  const workload = world.get(workloads, workloadOfVolume(world, volume))?.row;
  const name = declarationOf(world, volume)?.name;
  if (workload === undefined || isRemoved(workload.wanted) || name === undefined) return null;
  const { spec } = workload;
  const policy = backupPolicyOf(world, spec);
  // Without a schedule nobody renews the base backup, so the log would grow for ever.
  if (policy?.repository === undefined || policy.schedule === undefined || policy.volumes?.includes(name) === false) return null;
  const windowMs = restoreWindowMsOf(policy);
  if (windowMs === null) return null;
  const own = usesClusterStorage(world, spec) ? findOwnRepository(world, volume) : undefined;
  return {
    tenant: spec.tenant ?? null,
    repository: policy.repository,
    usesClusterSecrets: spec.backup?.repository === undefined,
    ...(own !== undefined && { own: describeKeys(world, own, false) }),
    windowMs,
  };
}
