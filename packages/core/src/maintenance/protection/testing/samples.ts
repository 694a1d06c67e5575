import { ProtectionBegun, ProtectionEnded } from "../events.ts";

export const samples = [
  ProtectionBegun.of("box7", { operation: "5f0c1e7a", until: 1_798_000_000_000 }),
  ProtectionEnded.of("box7", {}),
];
