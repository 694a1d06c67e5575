/**
 * Converts the keys of `[backup]` to the stored policy and back. The way back gives just the keys that were written, because each of them
 * overrides the cluster's, and every other key is inherited.
 */
import { levelSupports } from "../../kernel/features.ts";
import { impliesKeepAll } from "../../old-data/backup-retention.ts";
import { defaultBackupPolicy, type BackupPolicy, type Repository, type Schedule } from "./backup.ts";
import { normaliseSchedule, splitZone } from "./cron.ts";
import { backupSection } from "./keys/backup.ts";
import { loadKeys, storeKeys } from "./keys/convert.ts";
import type { WorkloadSpec } from "./spec.ts";

const { keys } = backupSection;

/** As the reader of a file decodes them. */
export type BackupKeys = { readonly [Name in keyof typeof keys]?: (typeof keys)[Name]["schema"]["Type"] | undefined };

export function storeBackupKeys(written: BackupKeys): BackupPolicy {
  const policy = buildBackupPolicy(written);
  const overrides = findHiddenOverrides(written, policy);
  const { keepAll, ...others } = {
    ...policy,
    ...(written.schedule === "none" && { isUnscheduled: true as const }),
    ...(Object.keys(overrides).length > 0 && { overrides }),
  };
  if (keepAll === undefined) return impliesKeepAll(others) ? { ...others, inheritsRetention: true } : others;
  // The form without the field says the same, so writing the key into the file of such a policy changes nothing.
  return keepAll && impliesKeepAll(others) ? others : { ...others, keepAll };
}

/** The fields that the keys stand for. */
export function buildBackupPolicy(written: BackupKeys): BackupPolicy {
  const { schedule, snapshot_schedule: snapshotSchedule, drill_schedule: drillSchedule, time_zone: timeZone } = written;
  const policy = storeKeys(keys, written) as Partial<BackupPolicy>;
  const repository: Partial<Repository> | undefined = policy.repository;
  return {
    ...defaultBackupPolicy,
    ...policy,
    // Credentials without a location are a fault, which the rules find by the empty location.
    ...(repository !== undefined && { repository: { location: "", ...repository } }),
    ...(schedule !== undefined && schedule !== "none" && { schedule: normaliseSchedule(schedule, timeZone) }),
    ...(snapshotSchedule !== undefined && { snapshotSchedule: normaliseSchedule(snapshotSchedule, timeZone) }),
    ...(drillSchedule !== undefined && { drillSchedule: normaliseSchedule(drillSchedule, timeZone) }),
  };
}

/** The written values that the policy's other fields would not show, because they are also what a missing key is stored as. */
function findHiddenOverrides(written: BackupKeys, policy: BackupPolicy): NonNullable<BackupPolicy["overrides"]> {
  const { max_pause: maxPauseMs, verify_percent: verifyPercent } = written;
  const schedules = [written.schedule, written.snapshot_schedule, written.drill_schedule];
  const namesZoneInSchedule = schedules.some((text) => text !== undefined && splitZone(text)[0] !== undefined);
  const timeZone = written.time_zone ?? (namesZoneInSchedule ? firstScheduleOf(policy)?.timeZone : undefined);
  return {
    ...(maxPauseMs === defaultBackupPolicy.maxPauseMs && { maxPauseMs }),
    ...(verifyPercent === defaultBackupPolicy.verifyPercent && { verifyPercent }),
    ...(timeZone !== undefined && timeZone !== zoneOfSchedules(policy) && { timeZone }),
  };
}

/** A key that was not written is undefined. A file has one `time_zone` for all schedules, so a schedule of another zone names its own. */
export function loadBackupKeys(policy: BackupPolicy): BackupKeys {
  const { overrides = {}, schedule, snapshotSchedule, drillSchedule } = policy;
  const zone = overrides.timeZone ?? zoneOfSchedules(policy);
  const format = ({ cron, timeZone }: Schedule): string => (timeZone === (zone ?? "UTC") ? cron : `CRON_TZ=${timeZone} ${cron}`);
  const ifWritten = (name: "maxPauseMs" | "verifyPercent") =>
    policy[name] === defaultBackupPolicy[name] ? overrides[name] : policy[name];
  return {
    ...loadKeys(keys, policy),
    schedule: policy.isUnscheduled === true ? "none" : schedule && format(schedule),
    snapshot_schedule: snapshotSchedule && format(snapshotSchedule),
    drill_schedule: drillSchedule && format(drillSchedule),
    time_zone: zone,
    max_pause: ifWritten("maxPauseMs"),
    verify_percent: ifWritten("verifyPercent"),
    keep_all: impliesKeepAll(policy) ? true : policy.keepAll,
  };
}

const firstScheduleOf = ({ schedule, snapshotSchedule, drillSchedule }: BackupPolicy): Schedule | undefined =>
  schedule ?? snapshotSchedule ?? drillSchedule;

/** The schedules of a file without `time_zone` are stored in UTC. */
function zoneOfSchedules(policy: BackupPolicy): string | undefined {
  const zone = firstScheduleOf(policy)?.timeZone;
  return zone === "UTC" ? undefined : zone;
}

/** Files of earlier releases give these two fields, so a cluster that cannot store them gets the spec without. It then keeps more backups. */
export function fitBackupToLevel(spec: WorkloadSpec, level: number): WorkloadSpec {
  if (spec.backup === undefined || levelSupports(level, "oneBackupPolicy")) return spec;
  const { overrides: _overrides, inheritsRetention: _inheritsRetention, ...backup } = spec.backup;
  return { ...spec, backup };
}
