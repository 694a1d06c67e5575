/** How a workload's volumes are backed up. It is no part of the template, so a change restarts nothing (docs/guides/storage/volume-backups.md). */
import { backupSection, type BackupPolicy, type Repository } from "./keys/backup.ts";
import { storeKeys } from "./keys/convert.ts";
import { inOrder, storedOrder } from "./keys/released-order.ts";
import { referencesIn } from "./secrets.ts";

export { BackupPolicy, Repository } from "./keys/backup.ts";
export { Location, Schedule, SecretReference } from "./keys/stored-values.ts";

/** How a `[backup]` without keys is stored. `backupPolicyOf` gives the values that are in force. */
export const defaultBackupPolicy = inOrder(storedOrder.backup, {
  ...storeKeys(backupSection.keys, {}),
  keep: {},
}) as BackupPolicy;

export function backendOf({ location }: Repository): "folder" | "sftp" | "s3" {
  if (location.startsWith("/")) return "folder";
  return location.startsWith("s3:") ? "s3" : "sftp";
}

/** The paths of its secrets, as a node asks for them. */
export function repositorySecretsOf(
  policy: Pick<BackupPolicy, "repository"> | undefined,
  tenant: string | null | undefined,
): readonly string[] {
  const { password = "", accessKey = "", secretKey = "", sshKey = "" } = policy?.repository ?? {};
  return [...new Set(referencesIn([password, accessKey, secretKey, sshKey], tenant).map(({ path }) => path))];
}

export const passwordPathOf = (repository: Repository | undefined, tenant: string | null | undefined): string | null =>
  referencesIn([repository?.password ?? ""], tenant)[0]?.path ?? null;
