/** Without `[backup] remote`, the bucket of `[volume_backup]` also takes the cluster's own backups. */
import { volumeBackupIn } from "./volume-backup-section.ts";

export interface BackupBucket {
  /** `s3:https://HOST/BUCKET/PATH/cluster.NAME`. With its dot, the folder's name is none that restic uses. */
  readonly url: string;
  /** References to secrets of the cluster. */
  readonly accessKey: string;
  readonly secretKey: string;
  readonly region: string | null;
}

export const isBucketUrl = (url: string): boolean => /^s3:https?:\/\//.test(url);

export function gitRemoteIn(configuration: unknown): string | null {
  return (configuration as { readonly backup?: { readonly remote?: string } } | null | undefined)?.backup?.remote ?? null;
}

/** `configuration` is what the log stores of a cluster file. A cluster uses the bucket once it has the feature `backupsInBucket`. */
export function findBackupBucket(cluster: string, configuration: unknown): BackupBucket | null {
  const { repository = "", access_key = "", secret_key = "", region = null } = volumeBackupIn(configuration) ?? {};
  if (gitRemoteIn(configuration) !== null || !isBucketUrl(repository)) return null;
  return { url: `${repository.replace(/\/+$/, "")}/cluster.${cluster}`, accessKey: access_key, secretKey: secret_key, region };
}
