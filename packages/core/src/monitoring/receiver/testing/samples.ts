import * as events from "../events.ts";
import type { ReceiverSpec } from "../target.ts";

export const spec: ReceiverSpec = {
  target: { type: "webhook", url: "https://hooks.example.org/aether", secret: "${secrets:alerts/hook}" },
  severity: "warning",
  only: [],
  groupMs: 30_000,
  repeatMs: 14_400_000,
};

const at = 1_795_261_500_000;
const none = { count: 0, subjects: [], alerts: [] };
const lost = { id: "node-lost:a7", summary: "node a7 is lost", since: at };

export const message: events.Message = {
  cluster: { name: "home", id: "ab".repeat(16) },
  at,
  groups: [
    {
      rule: "node-lost",
      severity: "warning",
      open: 1,
      firing: {
        count: 1,
        subjects: ["a7"],
        alerts: [{ ...lost, severity: "warning", next: { when: "to see it", command: "aether node show a7" } }],
      },
      unanswered: none,
      resolved: {
        count: 1,
        subjects: ["a8"],
        alerts: [{ id: "node-lost:a8", summary: "node a8 is lost", since: at - 60_000, until: at }],
      },
    },
  ],
};

export const samples = [
  events.ReceiverSet.of("ops", { spec }),
  events.ReceiverPaused.of("ops", { why: "restored" }),
  events.ReceiverResumed.of("ops", {}),
  events.ReceiverRemoved.of("ops", {}),
  events.ReceiverTestRequested.of("ops", {}),
  events.ReceiverTested.of("ops", { fault: "" }),
  events.ReceiverObserved.of("ops", { fault: "it answers with status 503" }),
  events.NotificationOrdered.of("ops", { message }),
  events.NotificationDelivered.of("ops", { fault: "" }),
  events.NotificationAbandoned.of("ops", {}),
];
