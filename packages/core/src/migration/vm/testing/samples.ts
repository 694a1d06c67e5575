import * as events from "../events.ts";

const id = "7c1d09ab";
const resources = { cpuMillis: 1_000, memoryBytes: 2 ** 29, diskBytes: 2 ** 30 };
const stamp = { epoch: { generation: 1, index: 42 }, boot: "0b6f2c1e-7a54-4d0c-9e13-6c2f8a1d5b70", sequence: 81_250 };
const progress = {
  stage: "memory",
  totalBytes: 2 ** 29,
  remainingBytes: 2 ** 20,
  bytesPerSecond: 2 ** 27,
  throttlePercent: 20,
} as const;

export const samples = [
  events.MigrationBegun.of(id, {
    source: { node: "a1", incarnation: 7, key: "a1".repeat(32), placement: "db.0.5f3a9c1e" },
    target: { node: "a2", incarnation: 9, key: "a2".repeat(32), placement: "db.0.0d44e7b2" },
    auction: {
      n: 0,
      formula: 1,
      revision: 1,
      resources,
      asked: 1,
      others: [],
      placement: "db.0.0d44e7b2",
      bids: [["a2", 870, 0, null, 0, null]],
    },
    placement: {
      node: "a2",
      incarnation: 9,
      n: 0,
      serial: 2,
      revision: 1,
      run: 1,
      workloadType: "service",
      reservation: { ...resources, balloonBytes: 0, units: 1 },
      exclusive: true,
      level: 6,
      arrival: { migration: id, wasReady: true },
    },
    machine: {
      type: "pc-q35-7.2",
      accelerator: "kvm",
      cpuModel: "GenuineIntel",
      cpuFlags: ["aes", "sse4.2"],
      disks: [{ id: "root", bytes: 2 ** 30 }],
      blockers: [],
    },
    volumes: [{ id: "db.0.data", driver: "qcow2" }],
    volumeBytes: 2 ** 30,
    limits: { pauseMs: 100, bytesPerSecond: null },
  }),
  events.MigrationReported.of(id, { role: "source", stamp, state: { state: "working", progress, route: "direct" } }),
  events.MigrationTransferOrdered.of(id, {}),
  events.MigrationCommitted.of(id, {}),
  events.MigrationAborted.of(id, { why: "a2 cannot be reached" }),
  events.MigrationNodeLeft.of(id, { role: "target" }),
  events.MigrationForgotten.of(id, {}),
];
