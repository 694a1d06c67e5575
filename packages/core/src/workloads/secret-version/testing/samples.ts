import { SecretVersionAnnounced, SecretVersionForgotten, SecretVersionSeen } from "../events.ts";

export const samples = [
  SecretVersionSeen.of("apps/db", { version: "7" }),
  SecretVersionAnnounced.of("apps/db", { upTo: "web" }),
  SecretVersionForgotten.of("apps/db", {}),
];
