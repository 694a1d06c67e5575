/** One event of each type. Their golden bytes are in fixtures/events. */
import * as events from "../events.ts";

export const samples = [
  events.NodeExpected.of("n4", { member: 4 }),
  events.NodeJoined.of("n4", { member: 4, address: "127.0.0.1:7404" }),
  events.NodeMemberReplaced.of("n4", { old: 4, member: 6, address: "127.0.0.1:7404", why: "lost: belowFloor" }),
  events.NodeAdmitted.of("n4", { member: 6 }),
  events.NodeDrainStarted.of("n4", { reason: "kernel upgrade — Überwachung läuft" }),
  events.NodeDrained.of("n4", {}),
  events.NodeDrainCancelled.of("n4", {}),
  events.NodeShutdownStarted.of("n4", { forced: true, reason: "rack lost power" }),
  events.NodeLeft.of("n4", { member: 6 }),
  events.NodeForgotten.of("n4", {}),
  events.NodeRecovered.of("n4", { old: 6, member: 9, address: "127.0.0.1:7404" }),
  events.NodeSuspected.of("n3", {}),
  events.NodeLost.of("n3", {}),
  events.NodeReturned.of("n3", {}),
  events.NodeMoved.of("n2", { member: 2, address: "[2001:db8::2]:7401" }),
];
