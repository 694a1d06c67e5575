import { DisruptionBegun, DisruptionEnded } from "../events.ts";

export const samples = [
  DisruptionBegun.of("members", {
    purpose: "restart",
    node: "n2",
    by: "admin",
    until: 1_798_278_120_000,
    process: 1_798_270_000_000,
  }),
  DisruptionEnded.of("members", {}),
];
