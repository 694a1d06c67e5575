import { SecretAnnounced, SecretForgotten, SecretRemoved, SecretResealed, SecretSet } from "../events.ts";

export const sealedSample = (fill: string, keyId = "0123456789abcdef") => ({ keyId, data: fill.repeat(124) });

export const samples = [
  SecretSet.of("db/password", { sealed: sealedSample("A") }),
  SecretResealed.of("db/password", { sealed: sealedSample("B", "fedcba9876543210") }),
  SecretAnnounced.of("db/password", { revision: 1, upTo: "web" }),
  SecretRemoved.of("db/password", {}),
  SecretForgotten.of("db/password", {}),
];
