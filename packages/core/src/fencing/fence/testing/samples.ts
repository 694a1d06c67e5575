import * as events from "../events.ts";

const notBefore = 1_795_261_500_000;

export const samples = [
  events.FenceRequested.of("box7", { cause: "silence", because: "it is silent", incarnation: 41, notBefore }),
  events.FenceHeld.of("box7", { hold: "pool", evidence: "4 of 9 nodes of pool default are silent" }),
  events.FenceResumed.of("box7", { notBefore }),
  events.FenceLevelStarted.of("box7", { step: 1, position: 0, level: "redfish" }),
  events.FencePowerOffOrdered.of("box7", { evidence: "PowerState is On" }),
  events.FenceReadOff.of("box7", { evidence: "PowerState is Off" }),
  events.FenceLevelFailed.of("box7", { level: "redfish", evidence: "it is on again" }),
  events.FenceUnproven.of("box7", { notBefore }),
  events.FenceCancelled.of("box7", { because: "the switch is being replaced" }),
  events.FenceProven.of("box7", { by: "operator", evidence: "unplugged" }),
  events.FenceHostWiped.of("box7", { because: "its disk is shredded" }),
  events.FenceClosed.of("box7", { why: "returned" }),
  events.FenceForgotten.of("box7", {}),
];
