import { NodeFactsDropped, NodeFactsReported, NodeFactsRequested, type Bond, type DrbdDevice, type DrbdPeer } from "../events.ts";

export const healthyBond: Bond = {
  name: "bond0",
  mode: "802.3ad",
  up: true,
  mtu: 1500,
  primary: null,
  active: null,
  ports: [
    { name: "eth0", up: true },
    { name: "eth1", up: true },
  ],
  lacp: { partner: "02:00:00:00:00:09", ports: 2 },
};

export const deviceWith = (peer: Partial<DrbdPeer> = {}): DrbdDevice => ({
  resource: "r0",
  volume: 0,
  minor: 0,
  role: "Primary",
  suspended: false,
  disk: "UpToDate",
  client: false,
  peers: [
    {
      name: "peer",
      connection: "Connected",
      role: "Secondary",
      replication: "Established",
      disk: "UpToDate",
      client: false,
      protocol: "C",
      outOfSync: false,
      splitBrain: false,
      ...peer,
    },
  ],
});

export const samples = [
  NodeFactsRequested.of("box1", { contact: 12 }),
  NodeFactsReported.of("box1", {
    stamp: { epoch: { generation: 1, index: 14 }, boot: "b1", sequence: 3 },
    contact: 12,
    facts: { bonds: [healthyBond], drbd: [deviceWith()], tools: { unknown: "the folder adapters cannot be read" } },
  }),
  NodeFactsDropped.of("box1", {}),
];
