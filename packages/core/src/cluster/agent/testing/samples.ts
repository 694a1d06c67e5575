/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

const key = "5d".repeat(32);
const profile = { class: "gpu", pool: "default", labels: { rack: "r7" }, limits: { cpuMillis: 8_000 } };
const stamp = { epoch: { generation: 1, index: 42 }, boot: "0b6f2c1e-7a54-4d0c-9e13-6c2f8a1d5b70", sequence: 81_250 };
const state = { version: "0.3.0", level: 3, running: 1, strays: ["workload/web"], refused: [], obeys: null };

export const samples = [
  events.AgentExpected.of("a1", {}),
  events.AgentJoined.of("a1", { key, token: "9c".repeat(6), profile, address: "192.0.2.7" }),
  events.AgentRestored.of("a1", { key, profile, duty: "drained", reason: "new disk", revoked: false }),
  events.AgentReported.of("a1", { stamp, state }),
  events.AgentHandedOver.of("a1", {}),
  events.AgentAdmitted.of("a1", {}),
  events.AgentLabelled.of("a1", { profile }),
  events.AgentDrainStarted.of("a1", { reason: "new disk" }),
  events.HostFixOrdered.of("a1", { steps: [{ action: "install", target: "podman" }] }),
  events.AgentDrainLimited.of("a1", { deadline: 1_798_200_000_000 }),
  events.AgentVolumeMovesOrdered.of("a1", {}),
  events.AgentVolumeMovesCancelled.of("a1", {}),
  events.AgentEvacuated.of("a1", {}),
  events.AgentDrained.of("a1", {}),
  events.AgentDrainCancelled.of("a1", {}),
  events.AgentShutdownStarted.of("a1", { forced: true, reason: "burnt" }),
  events.AgentLeft.of("a1", { confirmed: false }),
  events.AgentRevoked.of("a1", { reason: "stolen" }),
  events.AgentForgotten.of("a1", {}),
  events.AgentSuspected.of("a1", {}),
  events.AgentLost.of("a1", {}),
  events.AgentFailoverAllowed.of("a1", {}),
  events.AgentReturned.of("a1", {}),
  events.AgentLimitedToObserving.of("a1", {}),
];
