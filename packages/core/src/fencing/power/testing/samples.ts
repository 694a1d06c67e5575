import * as events from "../events.ts";

export const samples = [
  events.PowerRequested.of("box7", { action: "on", incarnation: 41 }),
  events.PowerBootChosen.of("box7", { boot: { from: "image", image: "https://images.example.org/aether.iso" } }),
  events.PowerOrdered.of("box7", { level: "redfish", evidence: "PowerState is Off" }),
  events.PowerTrialStarted.of("box7", { device: "redfish https://bmc7.example.org", boot: "5d2c" }),
  events.PowerObserved.of("box7", { level: "redfish", evidence: "PowerState is On" }),
  events.PowerFailed.of("box7", { evidence: "redfish: the BMC does not answer" }),
  events.PowerSettled.of("box7", {}),
  events.PowerForgotten.of("box7", {}),
];
