import * as events from "../events.ts";

const id = "5f0c1e7a";
const until = 1_798_000_000_000;

export const samples = [
  events.RebootRequested.of(id, { atOnce: 2, drainMs: 3_600_000, bootMs: 900_000, healthyMs: 15_000, reason: "new kernel" }),
  events.RebootStopped.of(id, { as: "failed", why: "box7: it is not back 900 s after the order" }),
  events.RebootEnded.of(id, { total: 6, done: 4 }),
  events.RebootForgotten.of(id, {}),
  events.NodeRebootPlanned.of("box7", { reboot: id, incarnation: 41, until }),
  events.NodeRebootAccepted.of("box7", {}),
  events.NodeRebootBegun.of("box7", { undrains: true, until }),
  events.NodeRebootOrdered.of("box7", { boot: "0b5e8c1d-6f0a-4c57-9d43-2a7e1f6b8c90", until }),
  events.NodeRebootObserved.of("box7", { boot: "7c2d9a40-13be-4e6f-8a15-d04b6c3e9f72", healthyAt: until }),
  events.NodeRebootResumed.of("box7", { until }),
  events.NodeRebootCompleted.of("box7", {}),
  events.NodeRebootFailed.of("box7", { why: "it is not back 900 s after the order" }),
  events.NodeRebootSkipped.of("box7", {}),
  events.NodeRebootForgotten.of("box7", {}),
  events.RebootPaused.of(id, { reason: "the sale begins" }),
  events.RebootUnpaused.of(id, {}),
];
