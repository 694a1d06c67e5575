/**
 * Has the cluster try the repository of `[volume_backup]`, because this computer may reach other hosts than the cluster does. A failure only
 * warns, as that of the git remote does: the file is applied by then.
 */
import { volumeBackupIn } from "@aether/core/internal/config/volume-backup-section";
import { clientOf, type Api } from "../../base/context/api.ts";
import { orNull } from "../../base/placement/read.ts";
import { printable } from "../../base/terminal/printable.ts";

const checkMs = 30_000;

/** Resolves with the result of the try, or with "" if there is no repository. */
export async function tryRepository(api: Api, configuration: unknown, inform: (text: string) => void): Promise<string> {
  const location = volumeBackupIn(configuration)?.repository;
  if (location === undefined) return "";
  inform("trying the repository of [volume_backup]");
  // A member of the previous release does not have the route.
  const checked = await orNull(clientOf(api).volumeBackups.checkRepository({ timeoutMs: checkMs }));
  if (checked?.lacksSftp !== undefined)
    return `note: ${location} was not tried, because ${checked.lacksSftp} has no sftp; install the OpenSSH client there\n`;
  if (checked?.checkedBy == null)
    return `note: the cluster could not try ${location}; the first backup will show whether it works\n`;
  if (checked.fault === null) return `${location} works, tried from ${checked.checkedBy}\n`;
  return (
    `warning: backups to ${location} fail on ${checked.checkedBy}: ${printable(checked.fault)}\n` +
    "hint: correct [volume_backup], the repository, or a key with `aether secret set`; to try again: aether cluster apply FILE\n"
  );
}
