/** How a workload's volumes are backed up. It is no part of the template, so a change restarts nothing (docs/guides/storage/volume-backups.md). */
import * as Schema from "effect/Schema";
import { between, listOf, matching, text } from "../../kernel/fields.ts";
import { referencesIn } from "./secrets.ts";

const optional = Schema.optionalKey;
const Hook = listOf(text(16_384), 256);
const Kept = optional(between(1, 10_000));

export const Schedule = Schema.Struct({ cron: text(200), timeZone: text(64) });
export type Schedule = typeof Schedule.Type;

/** None can hold a password, and no part can be taken for an option of ssh. */
const locationForms = [
  /\/\P{Cc}+/u,
  /s3:https?:\/\/(?:[\w.-]+|\[[\da-fA-F:]+\])(?::\d{1,5})?\/\w[\w./-]*/u,
  /sftp:\/\/\w[\w.-]*@(?:\w[\w.-]*|\[[\da-fA-F:]+\])(?::\d{1,5})?\/[\w./-]+/u,
  /sftp:\w[\w.-]*@\w[\w.-]*:[\w./-]+/u,
].map(({ source }) => source);

export const Location = matching(
  new RegExp(`^(?=.{2,512}$)(?:${locationForms.join("|")})$`, "u"),
  "/FOLDER, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT//PATH or s3:https://HOST/BUCKET",
);
export const SecretReference = matching(/^\$\{secrets:[^{}]{1,512}\}$/, "one reference, such as ${secrets:backup/password}");
export const HostKey = matching(/^(?:ssh|ecdsa)-[\w-]{1,40} [\w+/=]{20,2000}(?: \P{Cc}{0,200})?$/u, "a public key of ssh");
export const Region = matching(/^[\w-]{1,64}$/, "the name of a region");
export const Method = Schema.Literals(["snapshot", "live"]);

export const Repository = Schema.Struct({
  location: Location,
  password: optional(SecretReference),
  accessKey: optional(SecretReference),
  secretKey: optional(SecretReference),
  region: optional(Region),
  sshKey: optional(SecretReference),
  hostKey: optional(HostKey),
});
export type Repository = typeof Repository.Type;

export const BackupPolicy = Schema.Struct({
  /** Absent: only snapshots. */
  repository: optional(Repository),
  schedule: optional(Schedule),
  snapshotSchedule: optional(Schedule),
  /** The names of the volumes that the schedules are for. Absent: all. */
  volumes: optional(listOf(text(40), 8)),
  before: optional(Hook),
  after: optional(Hook),
  hookTimeoutMs: between(100, 86_400_000),
  /** For drivers that take a snapshot by copying. Absent: `live`. */
  method: optional(Method),
  maxPauseMs: between(0, 600_000),
  /** Options of `restic forget`. Empty: all backups are kept. */
  keep: Schema.Struct({ last: Kept, hourly: Kept, daily: Kept, weekly: Kept, monthly: Kept, yearly: Kept }),
  keepSnapshots: between(1, 50),
  verifyPercent: between(0, 100),
});
export type BackupPolicy = typeof BackupPolicy.Type;

export const defaultBackupPolicy: BackupPolicy = {
  hookTimeoutMs: 600_000,
  maxPauseMs: 5_000,
  keep: {},
  keepSnapshots: 3,
  verifyPercent: 10,
};

export const backendOf = ({ location }: Repository): "folder" | "sftp" | "s3" =>
  location.startsWith("/") ? "folder" : location.startsWith("s3:") ? "s3" : "sftp";

/** The paths of its secrets, as a node asks for them. */
export function repositorySecretsOf(policy: BackupPolicy | undefined, tenant: string | null | undefined): readonly string[] {
  const { password = "", accessKey = "", secretKey = "", sshKey = "" } = policy?.repository ?? {};
  return [...new Set(referencesIn([password, accessKey, secretKey, sshKey], tenant).map(({ path }) => path))];
}

export const passwordPathOf = (repository: Repository | undefined, tenant: string | null | undefined): string | null =>
  referencesIn([repository?.password ?? ""], tenant)[0]?.path ?? null;
