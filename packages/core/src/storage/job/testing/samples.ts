import { defaultBackupPolicy } from "../../../workloads/spec/backup.ts";
import * as events from "../events.ts";

const id = "db.0.data.5f3a9c1e";
const policy = { ...defaultBackupPolicy, repository: { location: "/mnt/backups", password: "${secrets:backup/password}" } };
const terms = { node: "a1", incarnation: 7, driver: "folder", sizeBytes: 2 ** 30, machine: false } as const;

export const samples = [
  events.VolumeJobRequested.of(id, {
    task: { kind: "restore", from: "db.0.data", backup: "b359aec7" },
    tenant: null,
    dueAt: null,
  }),
  events.VolumeJobDelayed.of(id, { why: "a1: restic is not installed" }),
  events.VolumeJobOrdered.of(id, { terms: { ...terms, policy, cluster: "ab".repeat(16), mayInit: false, expired: [] } }),
  events.VolumeJobProgressed.of(id, {
    stamp: { epoch: { generation: 1, index: 9 }, boot: "boot", sequence: 1 },
    progress: { step: "restoring", doneBytes: 4_096 },
  }),
  events.VolumeJobStaged.of(id, {}),
  events.VolumeJobSwapOrdered.of(id, { generation: 1 }),
  events.VolumeJobCancelOrdered.of(id, {}),
  events.VolumeJobEnded.of(id, { state: "failed", outcome: { fault: "a1 is fenced" } }),
  events.VolumeJobForgotten.of(id, {}),
  events.VolumeJobReached.of(id, { step: "prepared" }),
  events.VolumeJobPassed.of(id, { step: "captured" }),
  events.VolumeJobDeadHostsNamed.of(id, { hosts: [{ name: "server-2", offAt: 1_795_261_400_000 }] }),
  events.VolumeJobChecksShared.of(id, { locations: ["/mnt/backups/app.shop"] }),
];
