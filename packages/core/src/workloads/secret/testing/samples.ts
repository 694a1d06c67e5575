import {
  SecretAdopted,
  SecretAnnounced,
  SecretCameWithData,
  SecretForgotten,
  SecretOffered,
  SecretProposed,
  SecretRead,
  SecretReleased,
  SecretRemoved,
  SecretResealed,
  SecretReverted,
  SecretSet,
  SecretStaged,
  SecretValueKept,
} from "../events.ts";

export const sealedSample = (fill: string, keyId = "0123456789abcdef") => ({ keyId, data: fill.repeat(124) });

export const samples = [
  SecretSet.of("db/password", { sealed: sealedSample("A") }),
  SecretResealed.of("db/password", { sealed: sealedSample("B", "fedcba9876543210") }),
  SecretAnnounced.of("db/password", { revision: 1, upTo: "web" }),
  SecretStaged.of("db/password", { services: ["web"] }),
  SecretReverted.of("db/password", {}),
  SecretReleased.of("db/password", {}),
  SecretOffered.of("db/password", { fingerprint: "A".repeat(16) }),
  SecretValueKept.of("db/password", {}),
  SecretCameWithData.of("db/password", {}),
  SecretProposed.of("db/password", { sealed: sealedSample("C") }),
  SecretAdopted.of("db/password", { application: "db" }),
  SecretRead.of("db/password", { revision: 1 }),
  SecretRemoved.of("db/password", {}),
  SecretForgotten.of("db/password", {}),
];
