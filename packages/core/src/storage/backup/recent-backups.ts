/**
 * The rule `keep_daily` keeps only the last backup of a day. So a backup "to be safe" after a mistake would remove the night's good one,
 * and a backup after a release would remove the one from before it. Unless the policy has its own `keep_last`, recent backups stay.
 */
import type { World } from "../../kernel/world.ts";
import type { BackupPolicy } from "../../workloads/spec/backup.ts";
import type { VolumeJob } from "../job/state.ts";
import { catalogOf } from "./state.ts";

const recentMs = 24 * 3_600_000;
/** A schedule of every few minutes must not fill the repository. */
const recentBackupsMax = 10;

export function withRecentBackupsKept(world: World, { row }: VolumeJob, policy: BackupPolicy): BackupPolicy {
  const removesBackups = "upkeep" in row.task && Object.keys(policy.keep).length > 0;
  if (!removesBackups || policy.keep.last !== undefined) return policy;
  const recent = catalogOf(world, row.volume).backups.filter(({ at }) => at > row.requested.at - recentMs);
  if (recent.length === 0) return policy;
  return { ...policy, keep: { ...policy.keep, last: Math.min(recent.length, recentBackupsMax) } };
}
