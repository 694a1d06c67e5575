import * as events from "../events.ts";

const id = "3e8b51d4";
const digest = "9f".repeat(32);
const stamp = { epoch: { generation: 1, index: 42 }, boot: "0b6f2c1e-7a54-4d0c-9e13-6c2f8a1d5b70", sequence: 81_250 };
const progress = { stage: "copy", pass: 1, totalBytes: 2 ** 29, remainingBytes: 2 ** 20, bytesPerSecond: 2 ** 27 } as const;

export const samples = [
  events.VolumeMigrationBegun.of(id, {
    source: { node: "a1", incarnation: 7, key: "a1".repeat(32) },
    target: { node: "a2", incarnation: 9, key: "a2".repeat(32) },
    mode: "precopy",
    volumes: [
      { id: "db.0.data", from: { driver: "folder" }, to: { driver: "zfs" }, sizeBytes: 2 ** 30, tenant: null, isMachine: false },
    ],
    instance: { cpuMillis: 1_000, memoryBytes: 2 ** 29, diskBytes: 0 },
    bytesPerSecond: null,
    keepMs: 86_400_000,
  }),
  events.VolumeMigrationReported.of(id, { role: "source", stamp, state: { state: "working", progress } }),
  events.VolumeMigrationStopOrdered.of(id, {}),
  events.VolumeMigrationSealOrdered.of(id, {}),
  events.VolumeMigrationCommitted.of(id, { digest, generation: 1 }),
  events.VolumeMigrationVerified.of(id, {}),
  events.VolumeMigrationDisputed.of(id, { why: "a2 has read other data than it had sealed" }),
  events.VolumeMigrationDiscardOrdered.of(id, {}),
  events.VolumeMigrationAborted.of(id, { why: "a2 is lost" }),
  events.VolumeMigrationNodeLeft.of(id, { role: "target" }),
  events.VolumeMigrationForgotten.of(id, {}),
];
