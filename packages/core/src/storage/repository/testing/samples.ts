import { BackupRepositoryRecorded, BackupRepositoryRekeyBegun } from "../events.ts";

const volumes = ["db.0.data"];

export const samples = [
  BackupRepositoryRecorded.of("app.shop", {
    record: { address: "/mnt/backups", state: "open", password: "${secrets:backup/password}", volumes, heirs: volumes },
  }),
  BackupRepositoryRekeyBegun.of("app.shop", { retryAt: 1_800_000_000_000 }),
];
