import { HostsRecorded } from "../events.ts";

const alpha = { host: "alpha", peerAddress: "192.0.2.11:7400" };

export const samples = [
  HostsRecorded.of("production", {
    nodes: [{ ...alpha, name: "n1", member: 1, attempt: 2, replaces: 1 }],
    installations: [
      { ...alpha, id: "n1.0a1b2c3d4e5f6071", labels: { "aether-node": "n1" }, createdAt: 1_795_261_500_000, abandoned: true },
    ],
  }),
];
