/** The section `[backup]` of a workload file, and the policy that it is stored as. */
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { volumeBackupDefaults as defaults } from "../../../config/volume-backup-section.ts";
import { between, listOf, text } from "../../../kernel/fields.ts";
import { machineDisksMax } from "../storage.ts";
import {
  convertedByCode,
  field,
  free,
  operatorsByRule,
  optional,
  partOf,
  storedFields,
  type WorkloadKeys,
  type WorkloadSection,
} from "./declaration.ts";
import { inOrder, storedOrder } from "./released-order.ts";
import { dayMs, HostKey, Location, Method, Name, Region, Schedule, SecretReference, Words } from "./stored-values.ts";
import * as is from "./values.ts";

const secret = (name: string, doc: string) => ({
  ...key(is.value(SecretReference, "a reference to a secret"), `"\${secrets:backup/${name}}"`, "none", doc),
  secret: true as const,
});
/** The default of a key that `[volume_backup]` has too. */
const inherited = (value: string | number | boolean): string => `the cluster's, or \`${JSON.stringify(value)}\``;
const keep = (example: number, otherwise: string, doc: string) => key(is.whole(0, 10_000), String(example), otherwise, doc);
const Kept = optional(between(0, 10_000));

const backupKeys = {
  repository: {
    ...key(
      is.value(Location, "/FOLDER, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT//PATH or s3:https://HOST/BUCKET"),
      '"/mnt/backups/web"',
      "the cluster's",
      "Where restic keeps the backups. It gets none of the cluster's credentials.",
    ),
    stored: field("repository.location", Location),
    tenants: operatorsByRule(),
  },
  password: {
    ...secret("password", "It encrypts the repository. Keep a copy outside the cluster."),
    stored: field("repository.password", optional(SecretReference)),
    tenants: operatorsByRule(),
  },
  access_key: {
    ...secret("access-key", "For S3."),
    stored: field("repository.accessKey", optional(SecretReference)),
    tenants: operatorsByRule(),
  },
  secret_key: {
    ...secret("secret-key", "For S3."),
    stored: field("repository.secretKey", optional(SecretReference)),
    tenants: operatorsByRule(),
  },
  region: {
    ...key(is.value(Region, "the name of a region"), '"eu-central-1"', "the server is asked", "For S3."),
    stored: field("repository.region", optional(Region)),
    tenants: operatorsByRule(),
  },
  ssh_key: {
    ...secret("ssh-key", "For SFTP: a private key without a passphrase."),
    stored: field("repository.sshKey", optional(SecretReference)),
    tenants: operatorsByRule(),
  },
  host_key: {
    ...key(
      is.value(HostKey, "a public key, as in /etc/ssh/ssh_host_ed25519_key.pub"),
      '"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA"',
      "none",
      "For SFTP: the server's public key.",
    ),
    stored: field("repository.hostKey", optional(HostKey)),
    tenants: operatorsByRule(),
  },
  schedule: {
    ...key(
      is.schedule,
      '"30 2 * * *"',
      inherited(defaults.schedule),
      'When backups are made: see [schedules](#schedules). With `"none"`, only by hand.',
    ),
    stored: convertedByCode("schedule", optional(Schedule)),
    tenants: free,
  },
  snapshot_schedule: {
    ...key(is.schedule, '"@hourly"', "only by hand", "When snapshots are taken."),
    stored: convertedByCode("snapshotSchedule", optional(Schedule)),
    tenants: free,
  },
  time_zone: {
    ...key(is.textValue(64), '"Europe/Berlin"', "the cluster's, or UTC", "Of all its schedules."),
    stored: partOf("schedule.timeZone"),
    tenants: free,
  },
  volumes: {
    ...key(is.names(Name, machineDisksMax), '["data"]', "all", "The volumes that the schedules are for."),
    stored: field("volumes", optional(listOf(text(40), machineDisksMax))),
    tenants: free,
  },
  exclude: {
    ...key(
      is.folders(32),
      '["data/cache"]',
      "none",
      "Folders that backups leave out, each as the volume's name and a path in it. A restore leaves them as they are.",
    ),
    stored: field("exclude", optional(listOf(text(255), 32))),
    tenants: free,
  },
  before: {
    ...key(is.command, '"pg_dumpall -f data/dump.sql"', "none", "Runs inside the instance first. It must exit with 0."),
    stored: field("before", optional(Words)),
    tenants: free,
  },
  after: {
    ...key(is.command, '"rm -f data/dump.sql"', "none", "Runs inside the instance afterwards, also after a failure."),
    stored: field("after", optional(Words)),
    tenants: free,
  },
  hook_timeout: {
    ...key(is.duration(100), '"1h"', '`"10m"`', "Then a hook is killed, and has failed."),
    stored: field("hookTimeoutMs", between(100, dayMs), { default: 600_000 }),
    tenants: free,
  },
  method: {
    ...key(
      is.oneOf(Method),
      '"live"',
      inherited(defaults.method),
      "Whether the backup of a folder freezes the instance for the last changes, or holds only the live files. A machine's disk is never read live.",
    ),
    stored: field("method", optional(Method)),
    tenants: free,
  },
  max_pause: {
    ...key(
      is.duration(0, 600_000),
      '"20s"',
      inherited(defaults.max_pause),
      "How long the instance may be frozen while the last changes are copied.",
    ),
    // This value, and that of `verify_percent`, stand for a key that is not written. See `overrides`.
    stored: field("maxPauseMs", between(0, 600_000), { default: 5_000 }),
    tenants: free,
  },
  keep_last: {
    ...keep(3, "up to 10 of the last 24 hours", "Keeps so many of the newest backups."),
    stored: field("keep.last", Kept),
    tenants: free,
  },
  keep_hourly: {
    ...keep(24, inherited(0), "Keeps the last backup of so many hours that have one. 0 turns this rule off."),
    stored: field("keep.hourly", Kept),
    tenants: free,
  },
  keep_daily: {
    ...keep(30, inherited(defaults.keep_daily), "The same for days."),
    stored: field("keep.daily", Kept),
    tenants: free,
  },
  keep_weekly: {
    ...keep(8, inherited(defaults.keep_weekly), "The same for weeks."),
    stored: field("keep.weekly", Kept),
    tenants: free,
  },
  keep_monthly: {
    ...keep(12, inherited(defaults.keep_monthly), "The same for months."),
    stored: field("keep.monthly", Kept),
    tenants: free,
  },
  keep_yearly: {
    ...keep(3, "0", "The same for years."),
    stored: field("keep.yearly", Kept),
    tenants: free,
  },
  keep_all: {
    ...key(is.truth, "true", inherited(false), "Keeps every backup, whatever the other rules say."),
    stored: field("keepAll", optional(Schema.Boolean)),
    tenants: free,
    feature: "oneBackupPolicy",
  },
  keep_snapshots: {
    ...key(is.whole(1, 50), "24", "`3`", "So many scheduled snapshots are kept."),
    stored: field("keepSnapshots", between(1, 50), { default: 3 }),
    tenants: free,
  },
  verify_percent: {
    ...key(
      is.whole(0, 100),
      "100",
      inherited(defaults.verify_percent),
      "The share of the repository that is read back after each backup.",
    ),
    stored: field("verifyPercent", between(0, 100), { default: 10 }),
    tenants: free,
  },
  drill_schedule: {
    ...key(is.schedule, '"0 5 * * 0"', "only by hand", "When a machine's newest backup is booted on trial, without a network."),
    stored: convertedByCode("drillSchedule", optional(Schedule)),
    tenants: free,
  },
  drill_check: {
    ...key(
      is.commandWithoutSecrets,
      '"pg_isready"',
      "the guest agent answers",
      "Runs in the guest of a drill, until it exits with 0.",
    ),
    stored: field("drillCheck", optional(Words)),
    tenants: free,
  },
  drill_console: {
    ...key(is.textValue(200), '"login:"', "none", "A drill waits for this text on the serial console, and needs no guest agent."),
    stored: field("drillConsole", optional(text(200))),
    tenants: free,
  },
  drill_timeout: {
    ...key(is.duration(1_000), '"30m"', "10 minutes", "From the start of the guest. Then the drill has failed."),
    stored: field("drillTimeoutMs", optional(between(1_000, dayMs))),
    tenants: free,
  },
  restore_window: {
    ...key(
      is.orFalse(is.duration(3_600_000, 365 * dayMs)),
      '"14d"',
      inherited("7d"),
      "How far back a database can return to any second. With `false` its log is not copied, and it is backed up as any folder.",
    ),
    stored: field("restoreWindowMs", optional(between(0, 365 * dayMs))),
    tenants: free,
    feature: "databases",
  },
} satisfies WorkloadKeys;

export const Repository = Schema.Struct(storedFields(backupKeys, "repository."));
export type Repository = typeof Repository.Type;

export const BackupPolicy = Schema.Struct(
  inOrder(storedOrder.backup, {
    ...storedFields(backupKeys),
    repository: optional(Repository),
    /** Options of `restic forget`. A spec has those that were written. In a job's order, none means that all backups are kept. */
    keep: Schema.Struct(storedFields(backupKeys, "keep.")),
    /** `schedule = "none"`. This field and the next two are only in a spec. Feature level 9. */
    isUnscheduled: optional(Schema.Literal(true)),
    /** Written values that the other fields would pass off as not written. */
    overrides: optional(
      Schema.Struct({
        maxPauseMs: optional(between(0, 600_000)),
        verifyPercent: optional(between(0, 100)),
        timeZone: optional(text(64)),
      }),
    ),
    /** Without it, the policy would be read as one that keeps all backups (old-data/backup-retention.ts). */
    inheritsRetention: optional(Schema.Literal(true)),
  }),
);
export type BackupPolicy = typeof BackupPolicy.Type;

export const backupSection = {
  doc:
    "[Snapshots and backups](../guides/storage/volume-backups.md) of the volumes. " +
    "Each key that you write replaces that of the cluster's `[volume_backup]`. A change restarts nothing.",
  keys: backupKeys,
  stored: convertedByCode("backup", optional(BackupPolicy)),
} satisfies WorkloadSection;
