import { declarationEvents as events } from "../events.ts";

const by = "operator:ada";
const system = {
  driver: "image",
  artifact: "debian:12",
  digest: `sha256:${"5f3a9c1e".repeat(8)}`,
  contents: "aether",
} as const;
const assigning = {
  class: "worker",
  pool: "default",
  labels: { rack: "r1" },
  approval: "automatic",
  disksWithData: "ask",
} as const;
const range = { subnet: "10.0.0.0/24", first: "10.0.0.100", last: "10.0.0.199", gateway: "10.0.0.1" };

export const samples = [
  events.networks.declared.of("lab", {
    spec: {
      cards: { speed: ">= 1000" },
      bond: { mode: "802.3ad", minCards: 2 },
      vlan: 100,
      mtu: 9_000,
      static: range,
      dns: ["10.0.0.1"],
      search: [],
    },
    by,
  }),
  events.diskPolicies.declared.of("ssd", {
    spec: {
      root: { size: ">= 100", rotational: false },
      layout: { espBytes: 2 ** 28, rootBytes: 2 ** 35, partitions: [{ label: "data", filesystem: "ext4", mount: "/srv" }] },
      wipe: { root: "metadata", others: "keep", disks: [{ match: { rotational: true }, wipe: "erase" }] },
      protect: [{ serial: "ZA1" }],
    },
    by,
  }),
  events.profiles.declared.of("debian", { spec: { system, diskPolicy: "ssd", network: "lab", sshKeys: [] }, by }),
  events.classes.declared.of("worker", {
    spec: { profile: "debian", labels: {}, runsWorkloads: true, minimum: { cpus: 2 }, onHardwareChange: "reinspect" },
    by,
  }),
  events.rules.declared.of("lab", {
    spec: {
      priority: 10,
      match: { serial: "<glob> LAB-*", disks: [{ rotational: false, count: ">= 1" }] },
      name: "worker-{n}",
      ...assigning,
    },
    by,
  }),
  events.nodes.declared.of("gateway", { spec: { serial: "LAB-1", address: "10.0.0.2", ...assigning }, by }),
  events.hostDeployments.declared.of("workers", {
    spec: {
      system,
      classes: ["worker"],
      labels: {},
      activation: "reboot",
      maxUnavailable: 1,
      confirmWithinMs: 900_000,
      rollback: true,
    },
    by,
  }),
  events.servicePolicies.declared.of("databases", {
    spec: { workloads: { tier: "database" }, classes: [], labels: { disk: "ssd" }, notLabels: {}, spread: "rack" },
    by,
  }),
  ...Object.values(events).map(({ removed }) => removed.of("old", {})),
];
