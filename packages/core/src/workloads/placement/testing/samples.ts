import * as events from "../events.ts";

const id = "web.0.5f3a9c1e";
const reservation = { cpuMillis: 500, memoryBytes: 2 ** 28, diskBytes: 0, balloonBytes: 0, units: 1 };
const stamp = { epoch: { generation: 1, index: 42 }, boot: "0b6f2c1e-7a54-4d0c-9e13-6c2f8a1d5b70", sequence: 81_250 };
const exit = { code: null, signal: "SIGKILL", oom: true };
const ports = [{ name: "http", port: 80 }];

export const samples = [
  events.PlacementMade.of(id, {
    node: "a1",
    incarnation: 7,
    n: 0,
    serial: 1,
    revision: 1,
    run: 1,
    workloadType: "service",
    reservation,
    ports: ["80/tcp"],
    tenant: "shop",
  }),
  events.PlacementReported.of(id, {
    stamp,
    state: {
      phase: "running",
      health: "healthy",
      run: 1,
      restarts: 1,
      exit,
      message: "",
      host: "192.0.2.7",
      ports,
      unenforced: [],
    },
  }),
  events.PlacementStopOrdered.of(id, { reason: "preempted", by: "db" }),
  events.PlacementRestartOrdered.of(id, { run: 2 }),
  events.PlacementSecretsChanged.of(id, { at: 1_795_261_500_000, signal: "SIGHUP" }),
  events.PlacementAddressFound.of(id, { found: { address: "192.0.2.200", by: "dhcp", leaseSeconds: 3_600 } }),
  events.PlacementPreloadOrdered.of(id, {
    revision: 2,
    artifacts: [`sha256:${"a".repeat(64)}`],
    image: { reference: `registry.example/web@sha256:${"b".repeat(64)}` },
  }),
  events.PlacementMoveRequested.of(id, {}),
  events.PlacementCarriedOver.of(id, { revision: 3, run: 3 }),
  events.PlacementUpdateDeferred.of(id, { revisions: 1, run: 4 }),
  events.PlacementLinesKept.of(id, { lines: ["starting", "cannot log in with ***"] }),
  events.PlacementAdmitted.of(id, {
    admission: { slots: [0, 1, 2], isFounder: false, hook: { kind: "join", slot: 2, orderedAt: 1_795_261_500_000 } },
  }),
  events.PlacementVolumesLeft.of(id, {}),
  events.PlacementRetired.of(id, {}),
  events.PlacementAbandoned.of(id, {}),
  events.PlacementStopRequested.of(id, {}),
  events.PlacementFenced.of(id, {}),
  events.PlacementFilesReleased.of(id, {}),
  events.PlacementForgotten.of(id, {}),
  events.PlacementMigrated.of(id, { to: "a2" }),
  events.PlacementMigrationFailed.of(id, { why: "a2 cannot be reached", failures: 1 }),
  events.PlacementDiskOrdered.of(id, { volume: "scratch", slot: 1, generation: 1, unplug: "ask" }),
  events.PlacementDiskReleased.of(id, { volume: "scratch" }),
  events.PlacementVolumeRebound.of(id, { volume: "db.0.data", storage: { driver: "zfs" } }),
];
