/** The section `[backup]` of a workload file, and the policy that it stands for. */
import { key } from "../../config/toml/keys.ts";
import { defaultBackupPolicy, HostKey, Location, Method, Region, SecretReference } from "../spec/backup.ts";
import type { BackupPolicy } from "../spec/backup.ts";
import { normaliseSchedule } from "../spec/cron.ts";
import { Name } from "../spec/spec.ts";
import * as is from "./values.ts";

const secret = (name: string, doc: string) => ({
  ...key(is.value(SecretReference, "a reference to a secret"), `"\${secrets:backup/${name}}"`, "none", doc),
  secret: true as const,
});
const keep = (example: number, doc: string) => key(is.whole(1, 10_000), String(example), "none", doc);

const keys = {
  repository: key(
    is.value(Location, "/FOLDER, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT//PATH or s3:https://HOST/BUCKET"),
    '"/mnt/backups/web"',
    "only snapshots",
    "Where restic keeps the backups.",
  ),
  password: secret("password", "It encrypts the repository. Keep a copy outside the cluster."),
  access_key: secret("access-key", "For S3."),
  secret_key: secret("secret-key", "For S3."),
  region: key(is.value(Region, "the name of a region"), '"eu-central-1"', "the server is asked", "For S3."),
  ssh_key: secret("ssh-key", "For SFTP: a private key without a passphrase."),
  host_key: key(
    is.value(HostKey, "a public key, as in /etc/ssh/ssh_host_ed25519_key.pub"),
    '"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA"',
    "none",
    "For SFTP: the server's public key.",
  ),
  schedule: key(is.schedule, '"30 2 * * *"', "only by hand", "When backups are made: see [schedules](#schedules)."),
  snapshot_schedule: key(is.schedule, '"@hourly"', "only by hand", "When snapshots are taken."),
  time_zone: key(is.textValue(64), '"Europe/Berlin"', "UTC", "Of both schedules."),
  volumes: key(is.names(Name, 8), '["data"]', "all", "The volumes that the schedules are for."),
  before: key(is.command, '"pg_dumpall -f data/dump.sql"', "none", "Runs inside the instance first. It must exit with 0."),
  after: key(is.command, '"rm -f data/dump.sql"', "none", "Runs inside the instance afterwards, also after a failure."),
  hook_timeout: key(is.duration(100), '"1h"', '`"10m"`', "Then a hook is killed, and has failed."),
  method: key(
    is.oneOf(Method),
    '"snapshot"',
    "live",
    "Whether the backup of a folder reads the live files, or a copy made while the instance is frozen. A machine's disk is never read live.",
  ),
  max_pause: key(is.duration(0, 600_000), '"20s"', '`"5s"`', "How long the instance may be frozen while a snapshot is copied."),
  keep_last: keep(3, "Keeps so many of the newest backups. Without any such rule, all are kept."),
  keep_hourly: keep(24, "Keeps the last backup of so many hours that have one."),
  keep_daily: keep(7, "The same for days."),
  keep_weekly: keep(4, "The same for weeks."),
  keep_monthly: keep(12, "The same for months."),
  keep_yearly: keep(3, "The same for years."),
  keep_snapshots: key(is.whole(1, 50), "24", "`3`", "So many scheduled snapshots are kept."),
  verify_percent: key(is.whole(0, 100), "100", "`10`", "The share of the repository that is read back after each backup."),
};

export const backupSection = {
  doc: "[Snapshots and backups](../guides/storage/volume-backups.md) of the volumes. A change restarts nothing.",
  keys,
};

type Written = { readonly [N in keyof typeof keys]?: (typeof keys)[N]["schema"]["Type"] };

export function buildBackupPolicy(written: Written, cronOf = (cron: string) => cron): BackupPolicy {
  const { repository: location, password, region, volumes, before, after, method, time_zone: timeZone = "UTC" } = written;
  const { access_key: accessKey, secret_key: secretKey, ssh_key: sshKey, host_key: hostKey } = written;
  const { keep_last: last, keep_hourly: hourly, keep_daily: daily } = written;
  const { keep_weekly: weekly, keep_monthly: monthly, keep_yearly: yearly } = written;
  const stored = (cron: string | undefined) => (cron === undefined ? undefined : normaliseSchedule(cronOf(cron), timeZone));
  const repository = { location: location ?? "", password, accessKey, secretKey, region, sshKey, hostKey };
  const policy = {
    // Keys without a location are a fault that the rules name.
    repository: Object.values(repository).some(Boolean) ? repository : undefined,
    schedule: stored(written.schedule),
    snapshotSchedule: stored(written.snapshot_schedule),
    volumes,
    before,
    after,
    method,
    hookTimeoutMs: written.hook_timeout,
    maxPauseMs: written.max_pause,
    keep: { last, hourly, daily, weekly, monthly, yearly },
    keepSnapshots: written.keep_snapshots,
    verifyPercent: written.verify_percent,
  };
  // JSON leaves out what is undefined.
  return { ...defaultBackupPolicy, ...(JSON.parse(JSON.stringify(policy)) as Partial<BackupPolicy>) };
}
