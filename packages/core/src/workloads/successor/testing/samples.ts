import { SuccessorChosen, SuccessorReleased, SuccessorReported } from "../events.ts";

const stamp = { epoch: { generation: 1, index: 42 }, boot: "0b6f2c1e-7a54-4d0c-9e13-6c2f8a1d5b70", sequence: 81_250 };

export const samples = [
  SuccessorChosen.of("db.0", {
    replaces: "db.0.5f3a9c1e",
    node: "a1",
    incarnation: 7,
    revision: 2,
    reservation: { cpuMillis: 500, memoryBytes: 2 ** 28, diskBytes: 0, balloonBytes: 0, units: 1 },
    growingVolumes: [{ id: "shop._app.data", sizeBytes: 2 ** 33, storage: { driver: "zfs" }, hasSeveralUsers: true }],
    ports: ["5432/tcp"],
    tenant: "shop",
    inputs: {
      artifacts: [`sha256:${"a".repeat(64)}`],
      image: { reference: `registry.example/db@sha256:${"b".repeat(64)}` },
      secrets: ["tenants/shop/db#password"],
    },
  }),
  SuccessorReported.of("db.0", { stamp, fault: "no space left on device" }),
  SuccessorReleased.of("db.0", {}),
];
