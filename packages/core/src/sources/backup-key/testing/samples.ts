import { BackupKeyRecorded } from "../events.ts";

export const samples = [BackupKeyRecorded.of("shop/restic", {})];
