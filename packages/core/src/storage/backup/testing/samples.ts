import * as events from "../events.ts";

const id = "db.0.data";
const at = 1_800_000_000_000;
const location = "/mnt/backups";
const backup = { id: "b359aec7", at, bytes: 4_096, consistency: "hook" } as const;

export const samples = [
  events.VolumeScheduleAdvanced.of(id, { kind: "backup", next: { schedule: { cron: "30 2 * * *", timeZone: "UTC" }, at } }),
  events.VolumeBackedUp.of(id, { location, backup }),
  events.VolumeBackupsListed.of(id, { location, backups: [backup] }),
  events.VolumeBackupsVerified.of(id, { percent: 10 }),
  events.VolumeSnapshotsListed.of(id, { node: "a1", snapshots: [{ name: "old", at, consistency: "frozen", scheduled: false }] }),
  events.VolumeBackupsForgotten.of(id, {}),
  events.VolumeRepositoryOpened.of(id, { location, secret: "backup/password" }),
  events.VolumeBackupsKeptFor.of(id, { application: "blog" }),
  events.VolumeSetsMissed.of(id, { sets: ["0000000c"] }),
];
