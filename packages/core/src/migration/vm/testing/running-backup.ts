import { VolumeJobEnded, VolumeJobOrdered, VolumeJobRequested } from "../../../storage/job/events.ts";
import { defaultBackupPolicy } from "../../../workloads/spec/backup.ts";

const job = "db.0.data.0000000b";
const storage = { node: "a1", incarnation: 1, driver: "folder", sizeBytes: 2 ** 30, machine: true } as const;
const terms = { ...storage, policy: defaultBackupPolicy, cluster: "ab".repeat(16), mayInit: false, expired: [] };

/** The entries with which a backup of db.0.data begins on a1, and ends. */
export const backupBegun = [
  VolumeJobRequested.of(job, { task: { kind: "backup" }, tenant: null, dueAt: null }),
  VolumeJobOrdered.of(job, { terms }),
];
export const backupEnded = [VolumeJobEnded.of(job, { state: "succeeded", outcome: {} })];
