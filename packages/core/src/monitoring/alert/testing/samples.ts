import { post } from "../../../kernel/condition.ts";
import * as events from "../events.ts";

export const said: events.Statement = {
  severity: "warning",
  summary: "node a7 is lost",
  next: { when: "to see why", command: "aether node show a7" },
  needsPerson: false,
  action: post("Switch on", "/v1/nodes/a7/power", { action: "on" }),
};
const id = "node-lost:a7";

export const samples = [
  events.AlertRaised.of(id, { ...said, noun: "agent", silenced: false }),
  events.AlertChanged.of("node-lost:+more", { ...said, severity: "critical", action: null, added: ["a8"], removed: ["a9"] }),
  events.AlertResolved.of(id, { why: "well" }),
  events.AlertAcknowledged.of(id, { note: "on my way" }),
  events.AlertSilenced.of(id, {}),
  events.AlertUnsilenced.of(id, {}),
  events.AlertForgotten.of(id, {}),
  events.AlertExplained.of(id, {
    cause: {
      certainty: "proven",
      chain: [{ relation: "because", text: "a7 was switched off", thing: "agent/a7", at: 1_795_261_500_000, index: 7 }],
    },
  }),
  events.SilenceSet.of("*:a7", { until: 1_795_261_500_000, because: "new disks" }),
  events.SilenceEnded.of("*:a7", {}),
];
