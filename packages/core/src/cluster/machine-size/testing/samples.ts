import { MachineSizeRecorded } from "../events.ts";

export const samples = [MachineSizeRecorded.of("m7i.large", { cpus: 2, memoryMiB: 8192, disksMax: 31, diskKind: "gp3" })];
