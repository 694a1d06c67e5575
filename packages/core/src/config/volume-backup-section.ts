/** The keys of `[volume_backup]` in the cluster file. They are those of a workload's `[backup]`, whose rules check their values. */
import * as Schema from "effect/Schema";
import * as is from "./cluster-values.ts";
import { key } from "./toml/keys.ts";

/** The defaults of both sections. */
export const volumeBackupDefaults = {
  schedule: "30 2 * * *",
  method: "snapshot",
  max_pause: "30s",
  keep_daily: 7,
  keep_weekly: 4,
  keep_monthly: 6,
  verify_percent: 2,
} as const;

const line = is.optionalText(/^\P{Cc}{1,2300}$/u, "one line, as in a workload's [backup]");
const reference = is.optionalText(/^\$\{secrets:[^{}]{1,512}\}$/, "one reference to a secret of the cluster");
const secret = (name: string, doc: string) =>
  key({ ...reference, secret: true as const, staysReference: true as const }, `"\${secrets:backup/${name}}"`, "none", doc);
const count = is.optional(is.whole([0, 10_000]));

export const volumeBackup = is.struct({
  repository: key(
    { ...line, unshown: true },
    '"s3:https://s3.example.com/backups"',
    "there is no default policy",
    "Each application gets a restic repository below it: S3, SFTP, or a folder that every node mounts from elsewhere. " +
      "Without `[backup] remote`, an S3 bucket also takes the cluster's own backups.",
  ),
  password: secret("password", "It opens all of them."),
  access_key: secret("access-key", "For S3."),
  secret_key: secret("secret-key", "For S3."),
  region: key(line, '"eu-central-1"', "the server is asked", "For S3."),
  ssh_key: secret("ssh-key", "For SFTP: a private key without a passphrase."),
  host_key: key(line, '"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA"', "none", "For SFTP: the server's public key."),
  schedule: key(line, '"@hourly"', `\`${volumeBackupDefaults.schedule}\``, 'When backups are made. With "none", only by hand.'),
  time_zone: key(line, '"Europe/Berlin"', "UTC", "Of the schedule."),
  method: key(
    is.optional(is.choice(["snapshot", "live"], "snapshot or live")),
    '"live"',
    volumeBackupDefaults.method,
    "Whether a backup freezes the instance for the last changes, or holds only the live files.",
  ),
  max_pause: key(line, '"1m"', volumeBackupDefaults.max_pause, "How long an instance may be frozen. Then the backup fails."),
  keep_hourly: key(count, "24", "0", "Keeps the last backup of so many hours that have one. 0 turns this rule off."),
  keep_daily: key(count, "30", String(volumeBackupDefaults.keep_daily), "The same for days."),
  keep_weekly: key(count, "8", String(volumeBackupDefaults.keep_weekly), "The same for weeks."),
  keep_monthly: key(count, "12", String(volumeBackupDefaults.keep_monthly), "The same for months."),
  keep_all: key(is.optional(is.truth), "true", "false", "Keeps every backup, whatever the other rules say."),
  verify_percent: key(
    is.optional(is.whole([0, 100])),
    "10",
    String(volumeBackupDefaults.verify_percent),
    "The share of each repository that is read back after its backups.",
  ),
  restore_window: key(
    is.optional({ type: "text", schema: Schema.Union([Schema.String, Schema.Literal(false)]), rule: "a time, or false" }),
    '"14d"',
    "7d",
    "How far back a database can return to any second. With `false` its log is not copied, and it is backed up as any folder.",
  ),
});
export type VolumeBackupSection = typeof volumeBackup.Type;

export const volumeBackupIn = (configuration: unknown): VolumeBackupSection | undefined =>
  (configuration as { readonly volume_backup?: VolumeBackupSection } | null | undefined)?.volume_backup;

/** Whether the section has what a member below feature level 9 would take for a fault, and so make no backups. */
export const usesMergedRetention = (section: VolumeBackupSection = {}): boolean =>
  Object.entries(section).some(([name, value]) => name === "keep_all" || (name.startsWith("keep_") && value === 0));
