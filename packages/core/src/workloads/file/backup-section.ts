/** Converts `[backup]` to its stored policy and back. Only the schedules and the repository need more than the key table says. */
import type { Table } from "../../config/toml/file.ts";
import { defaultBackupPolicy, type BackupPolicy, type Repository, type Schedule } from "../spec/backup.ts";
import { normaliseSchedule } from "../spec/cron.ts";
import { backupSection } from "../spec/keys/backup.ts";
import { loadKeys, storeKeys } from "../spec/keys/convert.ts";
import type { Decoded } from "./schema.ts";

const { keys } = backupSection;

export function buildBackupPolicy(written: Decoded<typeof keys>, cronOf = (cron: string) => cron): BackupPolicy {
  const { schedule, snapshot_schedule: snapshotSchedule, drill_schedule: drillSchedule, time_zone: timeZone = "UTC" } = written;
  const policy = storeKeys(keys, written) as Partial<BackupPolicy>;
  const repository: Partial<Repository> | undefined = policy.repository;
  return {
    ...defaultBackupPolicy,
    ...policy,
    // Credentials without a location are a fault, which the rules find by the empty location.
    ...(repository !== undefined && { repository: { location: "", ...repository } }),
    ...(schedule !== undefined && { schedule: normaliseSchedule(cronOf(schedule), timeZone) }),
    ...(snapshotSchedule !== undefined && { snapshotSchedule: normaliseSchedule(cronOf(snapshotSchedule), timeZone) }),
    ...(drillSchedule !== undefined && { drillSchedule: normaliseSchedule(cronOf(drillSchedule), timeZone) }),
  };
}

/** A file has one `time_zone` for all schedules, so a schedule of another zone names that zone itself. */
export function loadBackupKeys(policy: BackupPolicy): Table {
  const zone = (policy.schedule ?? policy.snapshotSchedule ?? policy.drillSchedule)?.timeZone;
  const scheduleText = ({ cron, timeZone }: Schedule): string => (timeZone === zone ? cron : `CRON_TZ=${timeZone} ${cron}`);
  return {
    ...loadKeys(keys, policy),
    schedule: policy.schedule && scheduleText(policy.schedule),
    snapshot_schedule: policy.snapshotSchedule && scheduleText(policy.snapshotSchedule),
    drill_schedule: policy.drillSchedule && scheduleText(policy.drillSchedule),
    time_zone: zone,
  };
}
