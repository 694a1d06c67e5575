/** Where the cluster's backups are pushed to. */
import { findBackupBucket, gitRemoteIn, type BackupBucket } from "../../config/backup-bucket.ts";
import type { World } from "../../kernel/world.ts";
import { supports, theCluster } from "../cluster/state.ts";

export function backupBucketOf(world: World): BackupBucket | null {
  const row = theCluster(world)?.row;
  return row !== undefined && supports(world, "backupsInBucket") ? findBackupBucket(row.name, row.configuration) : null;
}

export const hasBackupRemote = (world: World): boolean =>
  gitRemoteIn(theCluster(world)?.row.configuration) !== null || backupBucketOf(world) !== null;
