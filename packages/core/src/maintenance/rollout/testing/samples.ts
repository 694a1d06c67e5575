import * as events from "../events.ts";

const revision = "5f3a9c1e5f3a9c1e";
const operation = "0000abcd";
const system = `sha256:${"b".repeat(64)}`;
const stamp = { epoch: { generation: 1, index: 40 }, boot: "boot-1", sequence: 3 };

export const samples = [
  events.RolloutRequested.of("workers", { revision }),
  events.RolloutStarted.of("workers", {
    revision,
    operation,
    direction: "forward",
    system,
    label: "debian:13",
    total: 9,
    by: "ada",
  }),
  events.RolloutRecorded.of("workers", { operation, end: "rolled-back", done: 1, why: "box2: it is not in contact" }),
  events.RolloutSatisfied.of("workers", { revision }),
  events.RolloutForgotten.of("workers", {}),
  events.NodeSystemAssigned.of("box1", { deployment: "workers", incarnation: 12 }),
  events.NodeSystemReported.of("box1", {
    stamp,
    report: {
      driver: "image",
      running: { id: system, label: "debian:13" },
      previous: { id: "installed", label: "as installed" },
      drift: ["/etc/hosts"],
      driftCount: 1,
      refusal: null,
    },
  }),
  events.NodeTrialBegun.of("box1", { system, until: 1_795_261_500_000 }),
  events.NodeSystemSettled.of("box1", { system, operation, outcome: "done" }),
  events.NodeSystemReleased.of("box1", {}),
  events.NodePinned.of("box1", { pin: { artifact: system, by: "ada", reason: "the RAID driver" } }),
  events.NodeUnpinned.of("box1", {}),
];
