import * as events from "../events.ts";

const keys = { direct: `${"A".repeat(43)}=`, relayed: `${"E".repeat(43)}=` };
const refusal = {
  caller: "web",
  callee: "db",
  protocol: "tcp",
  port: 5432,
  reason: "not-used",
  wasAllowed: true,
  count: 3,
} as const;

export const samples = [
  events.NetworkNodeAdded.of("a1", { incarnation: 17, block: "10.112.0.64", generation: 1 }),
  events.NetworkNodeGrouped.of("a1", { added: ["node:a1", "uses:shop/db"], removed: ["relayed:"] }),
  events.NetworkNodeReported.of("a1", {
    stamp: { epoch: { generation: 1, index: 40 }, boot: "5f3a9c1e", sequence: 2 },
    state: {
      state: "ready",
      engine: "kernel",
      keys,
      rotated: 0,
      endpoints: ["192.0.2.7:7401"],
      isBehindNat: false,
      blocks: ["10.112.0.64"],
      brokenPaths: [{ peer: "a2", cause: "silent" }],
      refusals: [refusal],
    },
  }),
  events.NetworkBlockGiven.of("a1", { block: "10.112.7.0", generation: 1 }),
  events.NetworkBlockReturned.of("a1", { block: "10.112.7.0" }),
  events.NetworkRelayChosen.of("a1", { slot: 1 }),
  events.NetworkDetourOpened.of("a1", { until: 1_795_261_500_000 }),
  events.NetworkDetourClosed.of("a1", {}),
  events.NetworkKeysOrdered.of("a1", {}),
  events.NetworkNodeRemoved.of("a1", {}),
];
