import { BackupsKeptUnderName } from "../events.ts";

export const samples = [BackupsKeptUnderName.of("store/db.0.data", { backups: ["b359aec7"] })];
